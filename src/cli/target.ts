/** Parses a `function/key` argument such as `cart/alice`. The key may contain slashes. */
import { UsageError } from "./usage-error.ts";

export interface Target {
  readonly functionName: string;
  readonly key: string;
}

/** Splits `function/key` at its first slash. @throws UsageError if either part is missing */
export function targetOf(word = ""): Target {
  const slash = word.indexOf("/");
  const key = word.slice(slash + 1);
  if (slash > 0 && key !== "") return { functionName: word.slice(0, slash), key };
  throw new UsageError(`'${word}' is not a key: write function/key, such as cart/alice`);
}
