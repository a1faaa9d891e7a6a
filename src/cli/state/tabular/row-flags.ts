/** The flags that say how the rows of a table are read. */
import { UsageError } from "../../usage-error.ts";

export interface RowFlags {
  readonly function: string;
  readonly key?: string;
  readonly column?: readonly string[];
  readonly nullable?: readonly string[];
  readonly decimal?: "." | ",";
  readonly null?: string;
  readonly apostrophes?: "keep" | "remove";
  readonly backslashes?: "single" | "doubled";
  readonly encoding?: string;
}

const choices = [
  ["decimal", [".", ","]],
  ["apostrophes", ["keep", "remove"]],
  ["backslashes", ["single", "doubled"]],
] as const;

/** @throws UsageError if a flag has a value that is not among its choices */
export function checkChoices(flags: RowFlags): void {
  for (const [name, values] of choices)
    if (![undefined, ...values].includes(flags[name]))
      throw new UsageError(`--${name} takes ${values.join(" or ")}`);
}
