/** Words the errors of searches that cannot give the whole answer. */
import type { LeftOut, LeftOutKey } from "../../definition/search.ts";
import { LatticeError } from "../../model/error.ts";
import type { Condition } from "./query/conditions.ts";
import { otherBoundType } from "./query/value-types.ts";

/** How long a caller waits for an import to end, or for a quarantine. */
const retryAfterMs = 500;

function causeOf({ reason, name }: LeftOutKey) {
  return {
    migrate: {
      code: "failed_precondition",
      text: "migrate fails. Deploy a fix, roll back, or delete the key",
    },
    index: {
      code: "failed_precondition",
      text: `index.${name} throws, or returns what cannot be indexed. Deploy a fix, or change or delete the key`,
    },
    type: {
      code: "invalid_argument",
      text: `${name} is indexed with another type than this search needs. Convert the value in the search, or in the index`,
    },
    quarantine: {
      code: "unavailable",
      text: "migrate or the index is quarantined. Deploy a fix, or release the quarantine",
    },
    import: {
      code: "unavailable",
      text: "an import or a restore is unfinished. Wait for it, or repeat it",
    },
  }[reason] as { readonly code: LatticeError["code"]; readonly text: string };
}

/**
 * The error of a search that would have to leave out keys.
 * @param mayName whether the caller may learn those keys. A function passes errors on to its users
 */
export function incomplete(functionName: string, leftOut: LeftOut, mayName: boolean): LatticeError {
  const { count, examples } = leftOut;
  // Waiting helps only if all causes pass.
  const example = examples.find((one) => causeOf(one).code !== "unavailable") ?? examples[0]!;
  const { code, text } = causeOf(example);
  const keys = `${count.toLocaleString("en-US")} ${count === 1 ? "key" : "keys"} of ${functionName}`;
  const which = mayName ? JSON.stringify(example.key) : count === 1 ? "it" : "one of them";
  const message = `${keys} may match, but cannot be searched: for ${which}, ${text}. To leave such keys out, use the option partial`;
  return new LatticeError(code, message, {
    function: functionName,
    data: { leftOut: mayName ? leftOut : { count, examples: [] } },
    ...(code === "unavailable" && { retryAfterMs }),
  });
}

export function wrongBound(functionName: string, { name, boundType }: Condition): LatticeError {
  const held = otherBoundType[boundType!];
  const problem = `the condition on ${name} is for ${boundType}s, but the index of ${functionName} holds only ${held}s there`;
  const message = `${problem}. Convert the value in the search, or in the index`;
  return new LatticeError("invalid_argument", message, { function: functionName });
}
