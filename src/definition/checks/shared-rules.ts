/** The rules for the options that both functions and calls have. Clients need no others. */
import type { Acks, WhenSplit } from "../../model/acks.ts";
import { shownForNumber } from "../../model/shown.ts";
import { integer } from "./options.ts";

/** The highest numeric `acks`. It is sent as one byte, in which 0 and 255 are reserved. */
export const acksMax = 254;

/** The validation rule for the `acks` option. */
export const acksRule = {
  wanted: `"durable", "all" or an integer 1 … ${acksMax}`,
  accepts: (value: unknown): value is Acks =>
    value === "all" || value === "durable" || integer(1, acksMax).accepts(value),
  got: shownForNumber,
};

export const whenSplitRule = {
  wanted: '"serve" or "refuse"',
  accepts: (value: unknown): value is WhenSplit => value === "serve" || value === "refuse",
};
