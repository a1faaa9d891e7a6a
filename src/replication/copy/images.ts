/** Takes images of a copy that are read gradually, and decides whether an image fits a copy. */
import { sameTerm } from "../../model/term.ts";
import type {
  Commit,
  CopyImage,
  ImageEntity,
  LogEntry,
  StreamPosition,
} from "../../wire/replication-messages.ts";
import type { FrozenCopy } from "../keys/frozen-copy.ts";
import type { ReplicatedEntity } from "../replicated-entity.ts";
import type { Copy } from "./copy.ts";

/** A part of the state with which a new partition begins. */
export interface SavedPart {
  /** These replace any entities of the same names. */
  readonly entities?: readonly ImageEntity[];
  /** Commits of the kind `missed`, for entities that were loaded earlier. */
  readonly commits?: readonly Commit[];
  readonly watermark?: number;
  readonly newIncarnation?: number;
}

/**
 * Takes a point-in-time view of a primary's newest state, including the log, which lasts until it
 * is released. Notes are put into their entities (rule 39). It costs a pass over the log and the notes.
 * @param grew called with the bytes that the view retains as the copy changes
 */
export function freeze<E extends ReplicatedEntity<E>>(
  copy: Copy<E>,
  grew: (bytes: number) => void,
): FrozenCopy<E> {
  const { history, store } = copy;
  const { latest } = history;
  const touchedAt = latest?.touchedAt;
  const isCurrent = (): boolean => history.latest === latest && latest?.touchedAt === touchedAt;
  const frozen = store.loadCatalog().freeze({ grew, isCurrent });
  const ahead = new Map(copy.log().map(({ commit, slot }) => [commit.entity, slot]));
  for (const [name, slot] of ahead) frozen.set(name, slot.newest);
  for (const [name, notes] of copy.notes.bySubject)
    frozen.set(
      name,
      copy.withNotes(name, ahead.get(name)?.newest ?? store.loadBriefly(name), notes),
    );
  return frozen;
}

/** Adds saved state to the copy of a partition that has not begun to serve (rule 19). */
export function installSaved(
  copy: Copy,
  { entities = [], commits = [], ...counters }: SavedPart,
): void {
  const image = copy.imageWith(entities, { ...copy.at, committed: 0 });
  const { watermark: time = image.watermark.time, newIncarnation = image.newIncarnation } =
    counters;
  const log = commits.map((commit) => ({ position: 0, commit }));
  copy.install({ ...image, log, newIncarnation, watermark: { ...image.watermark, time } });
}

/** Whether the image can be applied on top of the copy. */
export function canInstall(copy: Copy | undefined, { from, synced, log }: CopyImage): boolean {
  if (from === undefined) return true;
  if (copy === undefined) return false;
  if (!sameTerm(copy.synced, from.synced) || copy.position < from.position) return false;
  return (sameTerm(synced, from.synced) || !isPast(copy, from)) && fitsMissed(copy, log);
}

/** Whether the copy holds the entities that an image's missed commits continue, without a gap. */
function fitsMissed(copy: Copy, log: readonly LogEntry[]): boolean {
  return log.every(({ commit: { kind, entity, writer, sequence } }, index) => {
    if (kind !== "missed" || log[index - 1]?.commit.entity === entity) return true;
    const slot = copy.keys.load(entity);
    if (slot === undefined) return false;
    const known = slot.committed?.sequenceOf(writer) ?? 0;
    return known === 0 || sequence <= known + slot.pending + 1;
  });
}

/**
 * After an image could not be installed, returns the position from which to request a new
 * incremental image, or `undefined` if a full image is needed.
 */
export function basisFor(copy: Copy, { from, log }: CopyImage): StreamPosition | undefined {
  if (!fitsMissed(copy, log)) return undefined;
  // Positions of different terms say nothing of each other. An image may arrive again after it has
  // taken the copy into the next term.
  const isOfSameTerm = from !== undefined && sameTerm(copy.synced, from.synced);
  return isOfSameTerm && isPast(copy, from) ? undefined : copy.at;
}

/**
 * Whether the copy has applied commits beyond `position`, which it cannot undo. This happens
 * when it comes from a disk and the other owners continued without its last commits (rule 24).
 */
function isPast(copy: Copy, { position }: StreamPosition): boolean {
  return copy.committed > position + 1;
}
