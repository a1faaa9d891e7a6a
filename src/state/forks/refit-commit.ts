/**
 * Adapts a commit that was made without a majority to the entity that it is merged into: its
 * migration, its edits of the document, its calendar timers, and its code version. Followers apply
 * the result as it is.
 */
import type { WriterId } from "../../model/ids.ts";
import { hybridTimeToMs } from "../../model/time.ts";
import type { Value } from "../../model/value.ts";
import type { CommitLike } from "../commit-like.ts";
import { StateCommit } from "../commit.ts";
import { refittedEdits, renamingDocument } from "../documents/refit.ts";
import { timersField } from "../crdt/field-tag.ts";
import type { Seen } from "../crdt/seen.ts";
import { removalAt } from "../crdt/removal.ts";
import { writeDelta } from "../encoding/delta-bytes.ts";
import {
  exactStamp,
  exactVersionIn,
  hasExactStamp,
  isStamping,
  oldestVersion,
  pastIn,
  pastOf,
  stamping,
  versionOf,
  writesState,
  writtenFieldsOf,
  type Past,
} from "../envelope/code-version.ts";
import { readTimer, timerIn, timerValue, withTimeOf } from "../envelope/timers.ts";
import {
  commitOf,
  holds,
  isMigrationWriter,
  isSuperseded,
  migrated,
  migrationIn,
  versionWith,
  type Migratable,
} from "../migrations.ts";
import type {
  MigrationOperation,
  Operation,
  RemoveOperation,
  WriteOperation,
} from "../operation.ts";

interface Target extends Migratable<Target> {
  readonly isBlank: boolean;
  hasExpired(now: number): boolean;
}

/** Returns the commit's new delta, or `undefined` if it is to be applied unchanged. */
export function refitted(entity: Target, commit: CommitLike): Uint8Array | undefined {
  const decoded = StateCommit.decode(commit);
  const { writer, sequence, incarnation, hybridTime, begins } = decoded;
  if (incarnation !== entity.incarnation) return undefined;
  const offered = migrationIn(decoded.operations);
  const migration = offered && refittedMigration(entity, offered);
  const base = migrated(entity, migration);
  let operations = refittedEdits(base, decoded);
  if (operations.some(removesMigrated))
    operations = operations.map((each) =>
      removesMigrated(each) ? widened(base, each, writer) : each,
    );
  if (operations.some(setsTimer))
    operations = operations.map((each) => (setsTimer(each) ? caughtUp(entity, each) : each));
  if (migration !== undefined) operations = operations.with(0, migration);
  const stamp = mergedStamp(entity, decoded);
  if (stamp !== undefined) {
    const others = operations.filter((operation) => !isStamping(operation));
    operations = [...others, stamping(stamp, writer, entity)];
  }
  if (operations === decoded.operations) return undefined;
  return writeDelta({ incarnation, hybridTime, begins, operations, sequence });
}

/** Empties a migration if the entity has had it, or another in its place. */
function refittedMigration(entity: Target, migration: MigrationOperation): MigrationOperation {
  if (holds(entity, migration)) return { ...migration, operations: [] };
  if (!isSuperseded(entity, migration))
    return { ...migration, operations: refittedEdits(entity, commitOf(migration, entity)) };
  // The fork's later edits refer to items that will never arrive, so they must be redone by content.
  const hasEdited = migration.operations.some(({ type }) => type === "text");
  return { ...migration, operations: hasEdited ? renamingDocument(entity, migration.writer) : [] };
}

function setsTimer(operation: Operation): operation is WriteOperation {
  return operation.type === "write" && operation.path[0] === timersField;
}

/** Moves a calendar timer past the times for which the majority has fired it meanwhile. */
function caughtUp(entity: Target, write: WriteOperation): WriteOperation {
  const id = write.path[1]!;
  const theirs = readTimer(id, write.value);
  const ours = timerIn(entity.contents.getHidden(timersField), id);
  const moved = theirs && ours && ours.at > theirs.at ? withTimeOf(theirs, ours) : undefined;
  return moved === undefined ? write : { ...write, value: timerValue(moved) };
}

function removesMigrated(operation: Operation): operation is RemoveOperation {
  return operation.type === "remove" && dotsIn(operation.seen, true).length > 0;
}

/** Makes the removal of what the fork's migration wrote apply to the migrations that count. */
function widened(entity: Target, removal: RemoveOperation, writer: WriterId): RemoveOperation {
  const { path } = removal;
  const whole = removalAt({ entity, writer }, path, entity.contents.at(path));
  if (whole === undefined) return removal;
  const dots = [...dotsIn(removal.seen, false), ...dotsIn(whole.seen, true)];
  const floors = [
    ...removal.floors.filter((floor) => !isMigrationWriter(floor.writer)),
    ...whole.floors.filter((floor) => isMigrationWriter(floor.writer)),
  ];
  return { ...removal, seen: dots.sort(([a], [b]) => a - b).flat(), floors };
}

function dotsIn(seen: Seen, isOfMigration: boolean): (readonly [WriterId, number])[] {
  return seen.flatMap((writer, at) =>
    at % 2 === 0 && isMigrationWriter(writer) === isOfMigration
      ? [[writer, seen[at + 1]!] as const]
      : [],
  );
}

/** The entity's stamp after the merge, or `undefined` if the commit can keep its own. */
function mergedStamp(entity: Target, commit: StateCommit): Value | undefined {
  const { operations, hybridTime } = commit;
  const stamp = operations.find(isStamping) as WriteOperation | undefined;
  const carried = exactVersionIn(stamp?.value);
  if (carried === undefined && !hasExactStamp(entity)) return undefined;
  const theirs = carried ?? oldestVersion;
  const writes = operations.some(writesState);
  const theirPast = pastIn(stamp?.value);
  if (entity.isBlank || (writes && entity.hasExpired(hybridTimeToMs(hybridTime))))
    return exactStamp(theirs, theirPast);
  return joinedStamp(entity, operations, [theirs, theirPast]);
}

/** The stamp of state that has both the entity's writes and those of a fork's commit. */
function joinedStamp(
  entity: Target,
  operations: readonly Operation[],
  [theirs, theirPast]: readonly [number, Past],
): Value {
  const migration = migrationIn(operations);
  const ours = migration === undefined ? versionOf(entity) : versionWith(entity, migration);
  const writes = operations.some(writesState);
  const isApplied = migration !== undefined && !isSuperseded(entity, migration);
  const pasts = [pastOf(entity), { reached: ours }];
  if (isApplied || (writes && carriesOver(theirPast, operations))) pasts.push(theirPast);
  return exactStamp(writes ? Math.min(ours, theirs) : ours, ...pasts);
}

/**
 * Whether a fork's writes bring its past along, although its migration is not applied. If that could not
 * be repeated, they do so only by writing a field that it has converted.
 */
function carriesOver({ unrepeatable = {} }: Past, operations: readonly Operation[]): boolean {
  const converted = Object.keys(unrepeatable);
  return (
    converted.length === 0 || writtenFieldsOf(operations).some((name) => converted.includes(name))
  );
}
