/**
 * When an entity expires: a number in a hidden field of its contents, so that it travels, merges and
 * ends with them.
 *
 *     at > 0   expires at that time, in milliseconds since the epoch
 *     0        is kept for ever, whatever its function says
 *     -at      has expired then, and *lapsed*: a commit has noted it (`Draft.take`)
 *
 * Whoever reads an expired entity sees nothing, by the clock alone. What it held stays until it is
 * written again, or deleted long after it has lapsed, so a wrong clock destroys nothing.
 *
 * Of concurrent entries the latest time counts: no side of a split ends what another side keeps.
 */
import type { HybridTime } from "../../model/time.ts";
import type { CellEntry } from "../crdt/cell-entry.ts";
import type { EntityTimer } from "./timers.ts";

/** Timers of users never have an empty id. */
export const expiryTimerId = "";

/** The stored form of a time; `Infinity`: never. */
export function expiryValue(at: number): number {
  return at === Infinity ? 0 : at;
}

/** The entry that counts, as it is stored. */
export function storedExpiryIn(cell: CellEntry): number {
  return latest(cell).value as number;
}

/** When the entity expires; `Infinity`: never. */
export function expireAtIn(cell: CellEntry): number {
  return timeOf(latest(cell));
}

/** When its expiry was noted; 0: it was not. */
export function lapsedAtIn(cell: CellEntry): HybridTime {
  const { value, hybridTime } = latest(cell);
  return (value as number) < 0 ? hybridTime : 0;
}

/** A timer that is due when the entity expires; `undefined` if it never does, or has lapsed. */
export function expiryTimerIn(cell: CellEntry, operation: string): EntityTimer | undefined {
  const { value, writer, sequence } = latest(cell);
  const at = value as number;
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
