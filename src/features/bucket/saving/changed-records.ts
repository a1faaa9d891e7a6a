/** Chooses the shortest form in which a key of a cut can be saved: commits, patches or its image. */
import { lengthOf } from "../../../model/chunked.ts";
import { bytesOf } from "../../../model/cold-image.ts";
import type { EntityName } from "../../../model/ids.ts";
import type { StreamPosition } from "../../../wire/replication-messages.ts";
import type { FrozenPartition } from "../../backup/held-cuts.ts";
import type { RecordBody } from "../format/data-object.ts";
import { patchesOf } from "../format/patch.ts";
import { RowLog, type History } from "./row-log.ts";

/** What has changed in a partition since a position that the bucket holds. */
export interface Changes {
  readonly history: History;
  readonly since: StreamPosition;
  readonly names: readonly EntityName[];
}

/** What a live copy knows to have changed, unless it has been replaced by one without the cut's `mark`. */
export function* changesOf(
  history: History | undefined,
  mark: StreamPosition,
  since: StreamPosition | null | undefined,
): Generator<void, Changes | undefined> {
  if (!since || history?.includes(mark) !== true) return undefined;
  const names = yield* history.changedSinceInSteps(since);
  return names && { history, since, names };
}

/** The records that bring a key from what the bucket holds to the cut. They may be read gradually. */
export function recordsOf(
  { copy }: FrozenPartition,
  name: EntityName,
  changes: Changes | undefined,
): Iterable<RecordBody> {
  return (
    (changes && differenceOf(copy, name, changes)) ??
    Array.from(copy.takeImages([name]), ({ image, summary }) => ({
      image: bytesOf(image),
      summary,
    }))
  );
}

/** Commits are shorter if a key holds much beside its tables, and patches if rows change often. */
function differenceOf(
  copy: FrozenPartition["copy"],
  name: EntityName,
  { history, since }: Changes,
): Iterable<RecordBody> | undefined {
  const recent = history.commitsSince(name, since);
  const rows = RowLog.of(history).after(name, since);
  const entity = (recent ?? rows) && copy.glance(name);
  if (entity === undefined) return undefined;
  const patches = rows && patchesOf(entity.clone(), rows);
  if (recent === undefined) return asRecords(patches!);
  const commits = recent.filter(({ writer, sequence }) => entity.includes(writer, sequence));
  const few = patches && [...patches];
  if (few && lengthOf(few) < lengthOf(commits.map(({ delta }) => delta))) return asRecords(few);
  return commits.map((commit) => ({ commit }));
}

function* asRecords(patches: Iterable<Uint8Array>): Generator<RecordBody> {
  for (const patch of patches) yield { patch };
}
