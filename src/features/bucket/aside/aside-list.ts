/** Finds what was saved aside. Stores list no folders, so a note lies beside each. */
import { textEncoder } from "../../../codec/utf8.ts";
import { LatticeError } from "../../../model/error.ts";
import { isoTime } from "../../../platform/iso-time.ts";
import { pause } from "../../../platform/pause.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import { isTransient, type Archive } from "../archive.ts";
import { dateOf } from "../format/dating.ts";
import { headKey, keptRangeOf, type Head } from "../format/head.ts";
import { dataFolder, instantFolder, instantNameOf } from "../format/instant.ts";
import { HeadKeeper } from "../head-keeper.ts";
import { glanceMs } from "../requests.ts";

const folder = "aside/";
const suffix = ".txt";
const note = "The folder of this name holds state that was saved aside. Delete both, or neither.\n";
/** A listing is used again for this long, because the console asks every few seconds. */
const freshMs = 10_000;

interface SavedAside {
  readonly archive: Archive;
  readonly head: Head;
  /** The key and the time of its newest instant. */
  readonly key: string;
  readonly at: number;
}

export class AsideList {
  readonly #runtime: Runtime;
  readonly #archive: Archive;
  #found: readonly SavedAside[] = [];
  #reading: Promise<unknown> | undefined;
  #staleAt = -Infinity;

  constructor(runtime: Runtime, archive: Archive) {
    this.#runtime = runtime;
    this.#archive = archive;
  }

  /** Lists what was saved aside, newest first. If the store is slow or fails, the last listing stands. */
  async read(): Promise<readonly SavedAside[]> {
    const { clock, timers } = this.#runtime.platform;
    if (clock.now() >= this.#staleAt) {
      this.#staleAt = Infinity;
      const listed = new AbortController();
      this.#reading = pause(timers, glanceMs, listed.signal);
      void listAsides(this.#archive)
        .catch(() => this.#found)
        .then((found) => {
          this.#found = found;
          this.#staleAt = clock.now() + freshMs;
          listed.abort();
        });
    }
    await this.#reading;
    return this.#found;
  }
}

/** Says what a cluster that starts from an archive passes over. It never rejects. */
export async function warnOfAsides({ platform }: Runtime, archive: Archive): Promise<void> {
  try {
    for (const { archive: aside, head, at } of await listAsides(archive)) {
      if (head.isLoaded === true) continue;
      platform.logger.warn(
        `this cluster starts without the changes that were saved aside at ${isoTime(at)}; to go on ` +
          `with those instead, start the nodes with another --bucket and --from ${aside.url}`,
      );
    }
  } catch (error) {
    platform.logger.warn(`newer state may have been saved aside: ${(error as Error).message}`);
  }
}

/** Finds the state that continues an instant. Of two, as after an even split, the user must choose. */
export async function findSequel(
  archive: Archive,
  instant: string | undefined,
): Promise<SavedAside | undefined> {
  if (instant === undefined) return undefined;
  return sequelIn(await readableAsides(archive), instant);
}

/**
 * Checks that a start from the prefix leaves out nothing that its last cluster has saved aside later.
 * @throws LatticeError `failed_precondition` with both ways to go on
 */
export async function checkNoneIsNewer(archive: Archive, head: Head): Promise<void> {
  // A cluster that has closed the head had a majority to its end.
  if (head.isClosed) return;
  const asides = await readableAsides(archive);
  if (head.instant !== undefined && sequelIn(asides, head.instant) !== undefined) return;
  const { newestAt } = keptRangeOf(head);
  const newer = asides.filter(
    (aside) => aside.head.genesis === head.genesis && aside.at > newestAt,
  );
  if (newer.length === 0) return;
  const ways = newer.map(({ archive: { url }, at }) => `--from ${url} (${isoTime(at)})`);
  throw new LatticeError(
    "failed_precondition",
    `${archive.url} lacks the newer state that its nodes saved aside when they lost their majority. ` +
      `To go on with that state, start with another --bucket and ${ways.join(" or ")}. ` +
      "To go on without it, start once with --bucket-force",
  );
}

function sequelIn(asides: readonly SavedAside[], instant: string): SavedAside | undefined {
  const sequels = asides.filter(({ head }) => head.follows === instant);
  return sequels.length === 1 ? sequels[0] : undefined;
}

function readableAsides(archive: Archive): Promise<readonly SavedAside[]> {
  return listAsides(archive).catch((error: unknown) => {
    if (isTransient(error)) throw error;
    // A damaged folder must not prevent a start. `warnOfAsides` reports it.
    return [];
  });
}

/** The folder stays, because its nodes may only be cut off. If they save more, that removes the mark. */
export async function markLoaded(
  { platform }: Runtime,
  { archive, key }: SavedAside,
): Promise<void> {
  await new HeadKeeper(archive, platform).change((head) =>
    head?.instant === key ? { ...head, isLoaded: true } : undefined,
  );
}

export function markAside(archive: Archive, name: string): Promise<void> {
  return archive.put(folder + name + suffix, textEncoder.encode(note));
}

export async function removeAside(archive: Archive, name: string): Promise<void> {
  const aside = archive.aside(name);
  // The head goes last, so that an unfinished removal is still listed.
  for (const inner of [instantFolder, dataFolder])
    for await (const keys of aside.list(inner)) for (const key of keys) await aside.delete(key);
  await aside.delete(headKey);
  await archive.delete(folder + name + suffix);
}

export async function listAsides(archive: Archive): Promise<readonly SavedAside[]> {
  const found: SavedAside[] = [];
  for await (const keys of archive.list(folder)) {
    for (const key of keys.filter((each) => /^aside\/[\w-][\w.-]*\.txt$/.test(each))) {
      const aside = archive.aside(key.slice(folder.length, -suffix.length));
      const head = (await aside.readHead())?.head;
      const newest = instantNameOf(head?.instant ?? "");
      if (head && newest) found.push({ archive: aside, head, key: newest.key, at: dateOf(newest) });
    }
  }
  return found.sort((a, b) => b.at - a.at);
}
