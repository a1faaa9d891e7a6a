/** `latticework explain unavailable`: what an error code means, and what to do. */
import { didYouMean } from "../../definition/checks/known-names.ts";
import { UsageError } from "../usage-error.ts";
import type { RunVerb } from "../verb.ts";
import { explanations } from "./explanations.ts";

export const run: RunVerb = ({ words: [code = ""] }, terminal) => {
  const explanation = Object.entries(explanations).find(([known]) => known === code)?.[1];
  if (explanation === undefined) {
    const codes = Object.keys(explanations);
    throw new UsageError(`no error has the code '${code}'${didYouMean(code, codes)}`);
  }
  const { effect, retried, advice } = explanation;
  terminal.result({ code, ...explanation }, () =>
    [
      code,
      `  the call may have taken effect: ${effect}`,
      `  retried: ${retried}`,
      `  ${advice}`,
    ].join("\n"),
  );
  return Promise.resolve();
};
