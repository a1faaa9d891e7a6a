/**
 * Says what a stored key holds once its ledger is settled. An intent is a second place for data, so
 * code that reads a key outside a turn must ask here. `features/transactions/README.md` lists the readers.
 */
import type { Entity } from "./entity.ts";
import { attemptOfIntent, decisionsOf, intentOf } from "./envelope/ledger.ts";
import { commitsOfIntent } from "./intent-commits.ts";

/** Returns the key as it is if its intent commits. A key without an intent is returned itself. */
export function ifCommitted(entity: Entity): Entity {
  const intent = intentOf(entity);
  if (intent === undefined) return entity;
  const after = entity.clone();
  // The commits are never stored, so they can keep the writer that made them.
  const target = { entity, writer: intent.commits[0]?.writer ?? 0, usedUp: 0 };
  for (const commit of commitsOfIntent(target, intent)) after.apply(commit);
  return after;
}

/**
 * Returns what a key held at an instant of the whole cluster. Its intent counts if it was
 * decided by then. A decider keeps its decision until no key has the intent (rule T6), so none is missed.
 * @param decider the key that its intent names, at the same instant
 */
export function settled(entity: Entity, decider: Entity | undefined): Entity {
  const attempt = attemptOfIntent(entity);
  const isDecided =
    attempt !== undefined && decider !== undefined && decisionsOf(decider).has(attempt);
  return isDecided ? ifCommitted(entity) : entity;
}
