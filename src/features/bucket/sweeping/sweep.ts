/**
 * Deletes the instants that are too old, and the data that only they need. Each instant keeps or
 * drops the objects of its parent and adds new ones. So an object that a committed instant does not
 * list, and that is no newer than it, is needed by no later instant, whoever writes that. Likewise, a
 * later instant has no older basis than it and its own bases.
 */
import { assert } from "../../../model/assert.ts";
import type { Archive } from "../archive.ts";
import { withBases, type StoredInstant } from "../format/instant-delta.ts";
import { dataFolder, dataNumberOf, instantNameOf } from "../format/instant.ts";

const deletesAtOnce = 8;
/** The search for the first instant after a time looks this far ahead, before it lists them all. */
const nearMs = 3_600_000;

/**
 * Finds the key of the oldest instant to keep: one that was committed at or before `time`.
 * @param newest the key of the instant that the head names
 */
export async function oldestToKeep(
  archive: Archive,
  newest: string,
  time: number,
): Promise<string | undefined> {
  if (instantNameOf(newest)!.at <= time) return newest;
  for (const until of [time + nearMs, Infinity]) {
    let next: string | undefined;
    for await (const names of archive.instantsBetween(time + 1, until)) next = names.at(-1)!.key;
    // An instant may have been written without being committed, but its parent was committed.
    if (next !== undefined) return (await archive.readAsStored(next)).parent;
  }
  return undefined;
}

/** Deletes everything that only instants before the `kept` one need, or none at all. */
export async function sweepBefore(archive: Archive, kept: StoredInstant): Promise<void> {
  const oldest = kept.instant;
  const needed = new Set([...withBases(kept), ...oldest.objects].map(({ key }) => key));
  assert(
    oldest.objects.every(({ number }) => number <= oldest.number),
    "an instant lists no later object, so newer data belongs to later instants",
  );
  const remove = async (keys: readonly string[]): Promise<void> => {
    for (let at = 0; at < keys.length; at += deletesAtOnce)
      await Promise.all(keys.slice(at, at + deletesAtOnce).map((key) => archive.delete(key)));
  };
  for await (const names of archive.instantsBetween(-Infinity, oldest.at - 1))
    await remove(names.map(({ key }) => key).filter((key) => !needed.has(key)));
  for await (const keys of archive.list(dataFolder)) {
    const old = keys.filter((key) => (dataNumberOf(key) ?? Infinity) <= oldest.number);
    await remove(old.filter((key) => !needed.has(key)));
    if ((dataNumberOf(keys.at(-1)!) ?? 0) > oldest.number) return;
  }
}
