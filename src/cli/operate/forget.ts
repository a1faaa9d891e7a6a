/**
 * `latticework forget 127.0.0.1:7401`: the cluster stops waiting for a node that is permanently
 * lost.
 */
import { lostDecisionsWarning } from "../../views/lost-decisions.ts";
import { givenNode } from "../given-node.ts";
import { UsageError } from "../usage-error.ts";
import type { RunVerb } from "../verb.ts";
import { memberOf } from "./member-of.ts";
import { Operator } from "./operator.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const operator = await Operator.reach(invocation);
  const { id } = await memberOf(operator, invocation.words[0]);
  const { mayLoseDecisions } = await operator.status();
  if (mayLoseDecisions) terminal.caveat({ warning: lostDecisionsWarning }, lostDecisionsWarning);
  const question = `Data that only ${id} held will be lost, and the node can only rejoin after a restart.`;
  if (invocation.options["yes"] !== true && !(await terminal.confirm(question))) {
    throw new UsageError(`${question} To confirm, add --yes`);
  }
  await operator.post(`forget/${encodeURIComponent(id)}`);
  terminal.result({ forgotten: id }, () => `the cluster continues without ${id}`);
  terminal.next(["status", ...givenNode(invocation)]);
};
