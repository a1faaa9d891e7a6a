/** The rules for the options that both functions and calls have. Clients need no others. */
import type { Acks, WhenSplit } from "../../model/acks.ts";
import { shownForNumber } from "../../model/shown.ts";
import { integer } from "./options.ts";

/** The highest numeric `acks`. It is sent as one byte, in which 0 and 255 are reserved. */
export const acksMax = 254;

export const acksNames: readonly unknown[] = ["durable", "all", "majority"];

/** The validation rule for the `acks` option. */
export const acksRule = {
  wanted: `"durable", "all", "majority" or an integer 1 … ${acksMax}`,
  accepts: (value: unknown): value is Acks =>
    acksNames.includes(value) || integer(1, acksMax).accepts(value),
  got: shownForNumber,
};

export const whenSplitRule = {
  wanted: '"serve" or "refuse"',
  accepts: (value: unknown): value is WhenSplit => value === "serve" || value === "refuse",
};
