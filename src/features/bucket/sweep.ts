/**
 * Deletes the instants that are too old, and the data that only they need. Each instant keeps or
 * drops the objects of its parent and adds new ones. So an object that a committed instant does not
 * list, and that is no newer than it, is needed by no later instant, whoever writes that.
 */
import type { Archive } from "./archive.ts";
import { dataFolder, dataNumberOf, type Instant } from "./format/instant.ts";

const deletesAtOnce = 8;

/**
 * Finds the oldest instant to keep: one that was committed at or before `time`.
 * @param newest the key of the instant that the head names
 */
export async function oldestToKeep(
  archive: Archive,
  newest: string,
  time: number,
): Promise<Instant | undefined> {
  const [found, older] = (await archive.instantsUpTo(time).next()).value ?? [];
  if (found === undefined || older === undefined) return undefined;
  const instant = await archive.readInstant(found.key);
  // An instant may have been written without being committed, but its parent was committed.
  const key = found.key === newest ? newest : instant.parent;
  return key === undefined ? undefined : archive.readInstant(key);
}

/** Deletes everything that only instants before `oldest` need, or none at all. */
export async function sweepBefore(archive: Archive, oldest: Instant): Promise<void> {
  const remove = async (keys: readonly string[]): Promise<void> => {
    for (let at = 0; at < keys.length; at += deletesAtOnce)
      await Promise.all(keys.slice(at, at + deletesAtOnce).map((key) => archive.delete(key)));
  };
  for await (const names of archive.instantsUpTo(oldest.at - 1))
    await remove(names.map(({ key }) => key));
  const needed = new Set(oldest.objects.map(({ key }) => key));
  for await (const keys of archive.list(dataFolder)) {
    const old = keys.filter((key) => (dataNumberOf(key) ?? Infinity) <= oldest.number);
    await remove(old.filter((key) => !needed.has(key)));
    if ((dataNumberOf(keys.at(-1)!) ?? 0) > oldest.number) return;
  }
}
