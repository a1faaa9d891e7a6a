/** Rules 17 and 33: what a fork keeps of the log, and when it is merged. */
import { hasEntry, isCommitted, type RunEntry } from "./copies.ts";
import { tell, type Place } from "./messages.ts";
import { copyAt, selfOf } from "./owner-sets.ts";
import { merge } from "./stream.ts";
import type { Copy } from "./world.ts";

export function hasFork({ fork, kept }: Copy): boolean {
  return fork.length + kept.length > 0;
}

export function uncommittedRuns({ log, committed }: Copy): RunEntry[] {
  return log.slice(committed).filter((entry) => entry.type === "run");
}

export function keep(copy: Copy, entry: RunEntry): void {
  if (!copy.kept.some(({ id }) => id === entry.id)) copy.kept.push(entry);
}

/**
 * Forgets the kept entries that are committed, and makes those that a takeover left out the fork's
 * own. A process that gives up waiting treats all others as left out.
 */
export function rebase(place: Place, givesUp = false): void {
  const copy = copyAt(place);
  const open = copy.kept.filter(({ id }) => !isCommitted(copy, id));
  copy.kept = givesUp ? [] : open.filter(({ id }) => hasEntry(copy, id));
  for (const entry of open) {
    if (copy.kept.includes(entry)) continue;
    copy.fork.push({ ...entry, id: `${entry.id}@${selfOf(place)}` });
  }
}

/** Merges the fork, or sends it to the primary. Returns false if it has to wait. */
export function flush(place: Place): boolean {
  const copy = copyAt(place);
  if (!hasFork(copy)) return false;
  const leads = copy.role === "primary";
  rebase(place, !leads && !copy.table.includes(place.node));
  if (leads) merge(place, copy.fork, selfOf(place));
  else if (copy.kept.length > 0) return false;
  else tell(place, copy.primary, { type: "forked", entries: [...copy.fork] });
  return true;
}
