/** `latticework upgrade finish`: the cluster switches to the newest format, and refuses older nodes. */
import { LatticeError } from "latticework";
import { givenNode } from "../given-node.ts";
import type { RunVerb } from "../verb.ts";
import { Operator } from "./operator.ts";

interface Finished {
  readonly format: number;
  readonly changed: boolean;
  readonly unconfirmed: readonly string[];
}

export const run: RunVerb = async (invocation, terminal) => {
  const operator = await Operator.reach(invocation);
  const { node, format, newestFormat } = await operator.status();
  // A node of version 0.2.0 can take the step from format 8 to 9, but no other.
  if (newestFormat === undefined && format !== 8) {
    const message = `cannot finish the upgrade yet: ${node} runs an older version: upgrade it`;
    throw new LatticeError("failed_precondition", message);
  }
  terminal.progress("waiting for all nodes …");
  const finished = await operator.send<Finished>("upgrade/finish", "");
  terminal.result(finished, () =>
    finished.changed
      ? `the upgrade is finished: the cluster uses format ${finished.format} and refuses older nodes`
      : `the cluster already uses format ${finished.format}`,
  );
  for (const id of finished.unconfirmed) {
    terminal.comment(
      `${terminal.paint("yellow", "●")} ${id} did not confirm; it switches when it is back`,
    );
  }
  terminal.next(["status", ...givenNode(invocation)]);
};
