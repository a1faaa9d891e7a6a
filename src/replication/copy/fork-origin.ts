/**
 * Matches the incarnations of an entity that a fork has created with those of the entity that the
 * majority has created under the same name. They differ if only one side knew of a reaping.
 */
import type { Commit } from "../../wire/replication-messages.ts";
import { withDelta } from "../../wire/transaction.ts";
import type { ForkRules, ReplicatedEntity } from "../replicated-entity.ts";

/** The incarnation in which an entity was last alive. */
export function lastAlive(incarnation: number): number {
  return incarnation - (incarnation % 2);
}

/**
 * Moves a fork's commit to the life that `entity` is in. An entity does not record the incarnation
 * with which it began, but that lies between 0 and `newIncarnation`. Any further rise was a real
 * delete, which still wins. Nothing is remembered between commits, so any primary can go on.
 */
export function aligned<E extends ReplicatedEntity<E>>(
  rules: ForkRules<E>,
  entity: E | undefined,
  commit: Commit,
  newIncarnation: number,
): Commit {
  const { origin } = commit;
  if (entity === undefined || origin === undefined || origin.first > newIncarnation) return commit;
  const gap = 2 * Math.floor((entity.incarnation - origin.previous) / 2);
  const shift = Math.max(-origin.first, Math.min(gap, newIncarnation - origin.first));
  return shift === 0 ? commit : withDelta(commit, rules.shifted(commit, shift));
}
