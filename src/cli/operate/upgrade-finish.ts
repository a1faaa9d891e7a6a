/** `latticework upgrade finish`: the cluster switches to the newest format, and refuses older nodes. */
import { LatticeError } from "latticework";
import { newestFormat } from "../../model/version.ts";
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
  // Version 0.2.0 does not say that its newest format is 9, and earlier ones report no format.
  const { node, format = Infinity, newestFormat: known = 9 } = await operator.status();
  // An older node can finish the upgrade to its own format, but no later one.
  if (known < newestFormat && format >= known) {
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
