/**
 * Turns an intent into ordinary commits. It may have been stored by another primary, or in another
 * cluster, so its commits get new numbers. No handler runs again.
 */
import { StateCommit } from "./commit.ts";
import { feedField, ledgerField } from "./crdt/field-tag.ts";
import type { Entity } from "./entity.ts";
import { endOfIntent, type Intent } from "./envelope/ledger.ts";
import { sendsPerCommitMax } from "./envelope/outbox.ts";
import type { Target } from "./ledger-commit.ts";
import { migrated, migrationIn } from "./migrations.ts";
import type { Operation } from "./operation.ts";
import { retarget } from "./retarget.ts";

/** Returns the commits that make an intent's changes. They also remove the intent from a ledger. */
export function commitsOfIntent(
  { entity, writer, usedUp }: Target<Entity>,
  intent: Intent,
): StateCommit[] {
  const state = intent.commits.length > 1 ? entity.clone() : entity;
  let madeOn = intent.incarnation;
  return intent.commits.map((stored, index) => {
    const original = StateCommit.decode(stored);
    const last = state.sequenceOf(writer);
    const id = { entity: entity.name, writer, sequence: (last || usedUp) + 1 };
    const incarnation = incarnationAfter(state.incarnation, madeOn, original.incarnation);
    const operations = operationsOf(original, id, state, incarnation === state.incarnation);
    operations.push(endOfIntent);
    const { hybridTime } = original;
    const begins = last === 0 && usedUp > 0;
    const commit = new StateCommit(id, { incarnation, hybridTime, operations, begins });
    if (index < intent.commits.length - 1) state.apply(commit);
    madeOn = original.incarnation;
    return commit;
  });
}

/** Repeats on the incarnation `present` the creation or deletion that led from `from` to `to`. */
function incarnationAfter(present: number, from: number, to: number): number {
  const isAlike = present % 2 === to % 2;
  if (from !== to) return present + (isAlike ? 2 : 1);
  return isAlike || to % 2 === 1 ? present : present + 1;
}

function retargeted(stored: ReturnType<typeof migrationIn>, entity: Entity): typeof stored {
  return stored && { ...stored, operations: retarget(stored.operations, stored, entity) };
}

function operationsOf(
  original: StateCommit,
  dot: Pick<StateCommit, "writer" | "sequence">,
  entity: Entity,
  keepsContents: boolean,
): Operation[] {
  const stored = migrationIn(original.operations);
  const migration = retargeted(stored, entity);
  const ofFeed: Operation[] = [];
  const others: Operation[] = [];
  for (const operation of original.operations) {
    const field = "path" in operation ? operation.path[0] : undefined;
    if (field === ledgerField) continue;
    if (operation.type === "park") {
      // The parked send belongs to this same commit, so its number moves with the commit's sequence.
      const number = operation.number + (dot.sequence - original.sequence) * sendsPerCommitMax;
      others.push({ ...operation, writer: dot.writer, number });
    } else if (field === feedField) ofFeed.push(operation);
    else if (operation !== stored && operation.type !== "retire") others.push(operation);
  }
  const { feedIfAny: contents, context } = entity;
  const operations = retarget(others, dot, keepsContents ? migrated(entity, migration) : undefined);
  if (migration !== undefined) operations.unshift(migration);
  if (ofFeed.length === 0) return operations;
  return operations.concat(retarget(ofFeed, dot, contents && { contents, context }));
}
