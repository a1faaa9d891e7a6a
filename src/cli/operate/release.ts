/** `latticework release report/june`: ends the quarantine of a key or a function. */
import { counted, printable } from "../../views/wording.ts";
import { givenNode } from "../given-node.ts";
import type { RunVerb } from "../verb.ts";
import { Operator } from "./operator.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const [target = ""] = invocation.words;
  const operator = await Operator.reach(invocation);
  const answer = await operator.post<{ released: number }>(`release/${encodeURIComponent(target)}`);
  terminal.result(
    answer,
    () => `released ${counted(answer.released, "quarantined call")} of ${printable(target)}`,
  );
  terminal.next(["status", ...givenNode(invocation)]);
};
