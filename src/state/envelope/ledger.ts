/**
 * The ledger of an entity: what it stores about transactions that are being committed (`commitment`).
 * Most intents and decisions are notes of the partition instead, and appear here only in backups and
 * buckets. Like the feed, the ledger survives a deletion, and only primaries write it.
 *
 *     ""         the intent: [attempt, decider, incarnation, [writer, sequence, delta]…]
 *     <attempt>  a decision to commit: the names of the entities that have its intents
 */
import type { EntityName, WriterId } from "../../model/ids.ts";
import type { Value } from "../../model/value.ts";
import type { CommitLike } from "../commit-like.ts";
import { seenInCell, winner } from "../crdt/cell-entry.ts";
import { asCell, asDict } from "../crdt/dict-node.ts";
import { ledgerField } from "../crdt/field-tag.ts";
import type { EntityParts } from "../entity-parts.ts";
import type { Operation } from "../operation.ts";

type Holder = Pick<EntityParts, "name" | "ledgerIfAny">;

/** The changes that an entity has promised to make if a transaction commits. */
export interface Intent {
  readonly attempt: string;
  /** The entity that decides the transaction. */
  readonly decider: EntityName;
  /** The incarnation of the state on which the first commit was made. */
  readonly incarnation: number;
  readonly commits: readonly CommitLike[];
}

type IntentTuple = [string, string, number, ...[WriterId, number, Uint8Array][]];

/** The id of the intent among the entries of a ledger. */
export const intentId = "";
const intentPath = [ledgerField, intentId];

export function hasIntent({ ledgerIfAny }: Holder): boolean {
  return ledgerIfAny?.at(intentPath) !== undefined;
}

/** The attempt whose intent an entity has, if it has one. */
export function attemptOfIntent({ ledgerIfAny }: Holder): string | undefined {
  const cell = asCell(ledgerIfAny?.at(intentPath));
  return cell && (winner(cell).value as IntentTuple)[0];
}

export function intentOf({ name: entity, ledgerIfAny }: Holder): Intent | undefined {
  const cell = asCell(ledgerIfAny?.at(intentPath));
  if (cell === undefined) return undefined;
  const [attempt, decider, incarnation, ...stored] = winner(cell).value as IntentTuple;
  const commits = stored.map(([writer, sequence, delta]) => ({ entity, writer, sequence, delta }));
  return { attempt, decider, incarnation, commits };
}

export function intentValue({ attempt, decider, incarnation, commits }: Intent): Value {
  const stored = commits.map(({ writer, sequence, delta }) => [writer, sequence, delta]);
  return [attempt, decider, incarnation, ...stored];
}

/** The committed attempts that an entity still has to tell of, with the entities to tell. */
export function decisionsOf({ ledgerIfAny }: Holder): Map<string, readonly EntityName[]> {
  const decisions = new Map<string, readonly EntityName[]>();
  for (const [id, cell] of asDict(ledgerIfAny?.get(ledgerField))?.children ?? [])
    if (id !== intentId) decisions.set(id, winner(asCell(cell)!).value as EntityName[]);
  return decisions;
}

/** The operation that writes an entry of the ledger, or removes it if there is no value. */
export function ledgerChange(of: Holder, writer: WriterId, id: string, value?: Value): Operation {
  const path = [ledgerField, id];
  const seen = seenInCell(asCell(of.ledgerIfAny?.at(path)), writer);
  if (value === undefined) return { type: "remove", path, seen, floors: [] };
  return { type: "write", path, seen, value };
}

/**
 * Marks a commit that may be stored as an intent. It removes that intent from a ledger, and keeps a fork
 * from building on the commit while that is uncommitted.
 */
export const endOfIntent: Operation = { type: "remove", path: intentPath, seen: [], floors: [] };
