/**
 * `latticework forget 127.0.0.1:7401`: the cluster stops waiting for a node that is permanently
 * lost, and begins the partitions anew that have no owner left.
 */
import { lostDecisionsWarning } from "../../views/lost-decisions.ts";
import { recoveryText, type Recovery } from "../../views/recovery.ts";
import { printable } from "../../views/wording.ts";
import { givenNode } from "../given-node.ts";
import { UsageError } from "../usage-error.ts";
import type { RunVerb } from "../verb.ts";
import { memberOf } from "./member-of.ts";
import { Operator } from "./operator.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const operator = await Operator.reach(invocation);
  const startsEmpty = invocation.options["startEmpty"] === true;
  const { mayLoseDecisions, unheard } = await operator.status();
  const id = await idOf(operator, invocation.words[0], unheard);
  if (mayLoseDecisions) terminal.caveat({ warning: lostDecisionsWarning }, lostDecisionsWarning);
  const question = questionOf(id, startsEmpty);
  if (invocation.options["yes"] !== true && !(await terminal.confirm(question))) {
    throw new UsageError(`${question} To confirm, add --yes`);
  }
  if (id !== undefined) await operator.post(`forget/${encodeURIComponent(id)}`);
  const isAskedFor = id === undefined || startsEmpty;
  const recovery = await recover(operator, startsEmpty, isAskedFor);
  const { lines, hasFailed } = outcomeOf(id, recovery);
  terminal.result({ forgotten: id, recovery }, () => lines.join("\n"));
  terminal.next(["status", ...givenNode(invocation)]);
  return isAskedFor && hasFailed ? 1 : undefined;
};

async function idOf(operator: Operator, word?: string, unheard: readonly string[] = []) {
  return word === undefined || unheard.includes(word) ? word : (await memberOf(operator, word)).id;
}

function outcomeOf(id: string | undefined, recovery: Recovery | undefined) {
  const lines = [
    ...(id === undefined ? [] : [`the cluster continues without ${id}`]),
    ...(recovery === undefined ? [] : recoveryText(recovery).map(printable)),
  ];
  // Nodes are forgotten one by one, so waiting for the next is no failure.
  const isWaiting = id === undefined && (recovery?.lostCount ?? 0) > 0;
  return {
    lines: lines.length > 0 ? lines : ["every partition has an owner"],
    hasFailed: isWaiting || recovery?.problem !== undefined,
  };
}

function questionOf(id: string | undefined, startsEmpty: boolean): string {
  const ofNode = `Data that only ${id} held will be lost, and the node can only rejoin after a restart.`;
  const fate = `be loaded from the bucket, ${startsEmpty ? "or else begin empty" : "if there is one"}`;
  const ofPartitions = `Partitions that have lost all their owners will ${fate}.`;
  if (id === undefined) return ofPartitions;
  return startsEmpty ? `${ofNode} ${ofPartitions}` : ofNode;
}

/** @param isAskedFor whether the operator wants to hear the outcome even if no partition is lost */
async function recover(
  operator: Operator,
  startsEmpty: boolean,
  isAskedFor: boolean,
): Promise<Recovery | undefined> {
  const page = startsEmpty ? "forget?start-empty" : "forget";
  const recovery = await operator.send<Recovery>(page, "", new AbortController().signal);
  return isAskedFor || recovery.lostCount + recovery.refoundedCount > 0 ? recovery : undefined;
}
