/** `latticework resume`: lets a paused cluster do its background work. */
import { heldWork } from "../../views/bucket-views.ts";
import { givenNode } from "../given-node.ts";
import type { RunVerb } from "../verb.ts";
import { Operator } from "./operator.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const operator = await Operator.reach(invocation);
  const answer = await operator.send<{ readonly wasHeld: boolean }>("resume", "");
  terminal.result(answer, () =>
    answer.wasHeld
      ? `the cluster now runs its ${heldWork}, beginning with all that is overdue`
      : "the cluster is not paused: nothing has changed",
  );
  terminal.next(["status", ...givenNode(invocation)]);
};
