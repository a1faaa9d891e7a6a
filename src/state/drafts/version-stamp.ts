/** Decides which code version a commit records in its entity's state (`envelope/code-version.ts`). */
import type { Value } from "../../model/value.ts";
import { isTermWriter } from "../../model/writer.ts";
import type { Entity } from "../entity.ts";
import {
  exactStamp,
  hasExactStamp,
  oldestVersion,
  pastOf,
  stamping,
  versionOf,
  writesState,
} from "../envelope/code-version.ts";
import type { Operation } from "../operation.ts";
import type { MigrationDraft } from "./migration-draft.ts";
import type { OperationList } from "../operation-list.ts";
import type { Scope } from "./scope.ts";

interface FinishedTurn {
  readonly scope: Scope;
  /** The entity without the turn's changes or its migration. */
  readonly entity: Entity;
  readonly migration: MigrationDraft | undefined;
  /** The version of the user code that has run, if any has. */
  readonly code: number | undefined;
  readonly storesVersion: boolean;
  /** Whether the commit changes any field, hidden or not. */
  readonly hasContent: boolean;
}

/** Code that creates or migrates the state sets its own version, and older code lowers it when it changes a field. */
export function collectVersion(operations: OperationList, turn: FinishedTurn): void {
  const { scope, entity, migration, code } = turn;
  if (scope.isBlank || entity.isBlank) {
    if (turn.hasContent && code !== undefined && code > oldestVersion)
      operations.push(stampingIn(scope, entity, exactStamp(code)));
    return;
  }
  const before = migration?.version ?? versionOf(entity, scope.writer);
  const version = versionAfter(operations, turn, before);
  if (version === undefined) return;
  // State that exists already keeps its past.
  const stamp = exactStamp(version, pastOf(entity), migration?.past ?? { reached: before });
  operations.push(stampingIn(scope, entity, stamp));
}

/** Returns the version with which existing state is stamped anew, if it is. */
function versionAfter(
  operations: OperationList,
  { scope, entity, migration, code = Infinity, storesVersion }: FinishedTurn,
  before: number,
): number | undefined {
  if (code < before && operations.some(writesState)) return code;
  if (migration !== undefined) return before;
  if (before <= oldestVersion || !storesVersion) return undefined;
  // A fork's commits state their version for the merge, which would also void an older stamp.
  return isTermWriter(scope.writer) && hasExactStamp(entity) ? undefined : before;
}

export function stampingIn(scope: Scope, entity: Entity, stamp: Value): Operation {
  return stamping(stamp, scope.writer, scope.isDeleted ? undefined : entity);
}
