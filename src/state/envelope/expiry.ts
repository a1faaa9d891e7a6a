/**
 * An entity's expiry time is a number in a hidden field, so it is replicated, merged and deleted
 * with the other fields.
 *
 *     at > 0   expires at that time, in milliseconds since the epoch
 *     0        never expires, whatever its function says
 *     -at      expired at that time, and has *lapsed*: a commit has noted it (`Draft.take`)
 *
 * A time that ends in half a millisecond is *provisional*: the node has given it to a key that was
 * written before its function had a `ttlMs`, and takes it back if the function loses that again.
 *
 * An expired entity reads as empty, based on the clock alone. Its contents stay until it is written
 * again, or deleted long after it has lapsed, so a wrong clock destroys nothing.
 *
 * Among concurrent entries the latest time wins, so one side of a network partition cannot expire
 * what another side keeps.
 */
import type { HybridTime } from "../../model/time.ts";
import type { CellEntry } from "../crdt/cell-entry.ts";
import type { EntityTimer } from "./timers.ts";

/** The id of the timer that fires when an entity expires. Users' timers never have an empty id. */
export const expiryTimerId = "";

/** Converts an expiry time to its stored form, in which `Infinity` (never) is 0. */
export function expiryValue(at: number): number {
  return at === Infinity ? 0 : at;
}

export function provisionalExpiry(at: number): number {
  return Math.ceil(at) - 0.5;
}

/**
 * The expiry of a key that is written anew without a majority, and should have none. It wins over the
 * majority's note that the old state has expired, and is taken back after the merge.
 */
export const outlastingExpiry = provisionalExpiry(2 ** 47);

export function isProvisional(expiry: unknown): boolean {
  return typeof expiry === "number" && expiry % 1 === 0.5;
}

/** The latest of a cell's concurrently written expiry times, in its stored form. */
export function storedExpiryIn(cell: CellEntry): number {
  return latest(cell).value as number;
}

/** The entity's expiry time in milliseconds since the epoch, or `Infinity` if it never expires. */
export function expireAtIn(cell: CellEntry): number {
  return timeOf(latest(cell));
}

/** When a commit marked the entity as expired, or 0 if none has. */
export function lapsedAtIn(cell: CellEntry): HybridTime {
  const { value, hybridTime } = latest(cell);
  return (value as number) < 0 ? hybridTime : 0;
}

/**
 * A timer that is due when the entity expires; `undefined` if it never expires or is already marked
 * as expired.
 */
export function expiryTimerIn(cell: CellEntry, operation: string): EntityTimer | undefined {
  const { value, writer, sequence } = latest(cell);
  const at = Math.ceil(value as number);
  if (at <= 0) return undefined;
  const setting = { id: expiryTimerId, operation, at, every: undefined, input: noInput };
  return { ...setting, writer, sequence };
}

const noInput = new Uint8Array(0);

function latest(cell: CellEntry): CellEntry {
  let best = cell;
  for (let entry = cell.next; entry !== undefined; entry = entry.next) {
    const order = timeOf(entry) - timeOf(best);
    if (order > 0 || (order === 0 && (entry.value as number) < 0)) best = entry;
  }
  return best;
}

function timeOf({ value }: CellEntry): number {
  return value === 0 ? Infinity : Math.abs(value as number);
}
