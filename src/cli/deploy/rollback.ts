/** `latticework rollback`: back to earlier code. State stays as it is. */
import type { RunVerb } from "../verb.ts";
import { orderRelease } from "./order-release.ts";

export const run: RunVerb = (invocation, terminal) => {
  const [to = ""] = invocation.words;
  return orderRelease({ page: "rollback", query: { to }, body: "" }, invocation, terminal);
};
