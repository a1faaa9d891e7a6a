/**
 * Reads from a partition's local replica: the primary's state, a follower's copy, and linearizable
 * reads under a confirmed term.
 */
import { majority } from "../model/acks.ts";
import type { EntityName } from "../model/ids.ts";
import type { LogPosition } from "../model/log-position.ts";
import { compareTerms } from "../model/term.ts";
import type { PartitionState } from "./partition-state.ts";
import type { ReplicatedEntity } from "./replicated-entity.ts";
import type { Slot } from "./keys/slot.ts";
import type { Waiter } from "./primary/waiters.ts";

/**
 * Whether the state that this replica serves includes the given log position. A follower serves
 * only what it knows to be committed. A later term includes everything committed in earlier ones.
 */
function hasSeen({ copy, leadership }: PartitionState, { term, position }: LogPosition): boolean {
  if (copy === undefined) return false;
  const order = compareTerms(copy.synced, term);
  if (leadership !== undefined) return order > 0 || (order === 0 && copy.position >= position);
  return order > 0 ? copy.committed > 0 : order === 0 && copy.committed > position;
}

/** The log position to report to a caller that reads the entity's newest state. */
function logPositionOf({ copy }: PartitionState, name: EntityName): LogPosition | undefined {
  const slot = copy?.keys.load(name);
  if (slot !== undefined) return { term: slot.touchedIn, position: slot.touchedAt };
  return copy && { term: copy.synced, position: Math.max(0, copy.committed - 1) };
}

/**
 * Returns an existing entity's slot (its record in this replica), if this process serves as the
 * primary. Callers may cache the slot while its `isServed` is true.
 */
export function servedSlot<E extends ReplicatedEntity<E>>(
  { leadership, copy }: PartitionState<E>,
  name: EntityName,
): Slot<E> | undefined {
  if (leadership?.isServing !== true) return undefined;
  const slot = copy?.keys.load(name);
  if (slot?.newest === undefined) return undefined;
  slot.serveBy(leadership);
  return slot;
}

/**
 * How many owners are known to hold a follower's committed state; 0 if this process is not a
 * readable follower.
 */
function readableCopies(s: PartitionState): number {
  const { copy, role } = s;
  if (copy === undefined || role !== "follower" || copy.committed === 0) return 0;
  return majority(copy.owners.processes.length);
}

/** Tells whether this process's copy may be read, and how recent it is. */
export class Reads {
  readonly #state: PartitionState;

  constructor(state: PartitionState) {
    this.#state = state;
  }

  /**
   * How many owners are known to hold this follower's committed state; 0 if this process is not a
   * readable follower.
   */
  get readableCopies(): number {
    return readableCopies(this.#state);
  }

  /** Whether the state that can be read here is at least as new as `seen`. */
  hasSeen(seen: LogPosition): boolean {
    return hasSeen(this.#state, seen);
  }

  /** Whether this process is a follower with a readable copy that is at least as new as `seen`. */
  canRead(seen: LogPosition | undefined): boolean {
    return this.readableCopies > 0 && (seen === undefined || this.hasSeen(seen));
  }

  /** The log position to report to a caller that reads the entity's newest state. */
  logPositionOf(name: EntityName): LogPosition | undefined {
    return logPositionOf(this.#state, name);
  }

  /** The position of the last entry in the uncommitted log; `undefined` if the log is empty. */
  get held(): LogPosition | undefined {
    const { copy } = this.#state;
    const last = copy?.log().at(-1);
    return copy && last && { term: copy.synced, position: last.position };
  }

  /** The last log position that is visible to a query on this replica. */
  get shown(): LogPosition | undefined {
    const { copy, leadership } = this.#state;
    if (copy === undefined) return undefined;
    if (leadership !== undefined) return { term: copy.synced, position: copy.position };
    return { term: copy.synced, position: Math.max(0, copy.committed - 1) };
  }

  /**
   * The stream position of the newest owner set. Copies that report the same position have the same
   * owners.
   */
  get ownersSetAt(): LogPosition | undefined {
    const { copy } = this.#state;
    return copy && { term: copy.synced, position: copy.owners.position };
  }
}

/** Confirms `waiter` once a majority has shown, after this call, that no higher term exists. */
export function confirmTerm(s: PartitionState, waiter: Waiter, now: number): void {
  const { leadership, effects, handover } = s;
  if (leadership !== undefined && s.degraded === undefined && handover?.isUnderWay !== true) {
    leadership.waitForTerm(waiter, effects, now);
    return;
  }
  effects.emit({ type: "confirmation", token: waiter.token, outcome: { type: "indeterminate" } });
}
