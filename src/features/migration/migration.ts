/**
 * Runs a function's `migrate` on state that older code wrote last: before every turn that finds
 * such state, and for watchers. `state/envelope/code-version.ts` records which code wrote last.
 *
 * Old and new nodes both serve during a deploy, so `migrate` may have to run again. To see what
 * that would do, each run is followed by a trial run, whose changes are discarded.
 */
import { notAtOnce } from "../../definition/migration.ts";
import { noop } from "../../model/empty.ts";
import { isThenable } from "../../model/any-realm.ts";
import { DataError } from "../../model/data-error.ts";
import { Draft } from "../../state/draft.ts";
import type { Entity } from "../../state/entity.ts";
import { pastOf } from "../../state/envelope/code-version.ts";
import { stateShape } from "../../state/drafts/state-shape.ts";
import { migrationIn } from "../../state/migrations.ts";
import { checkKind } from "../../state/other-kinds.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import type { CodeSite } from "../../runtime/registry/user-code.ts";
import { checkUnsaved } from "../../runtime/turns/unsaved-changes.ts";
import { checkSecondRun, refuseRepetition, type Run } from "./second-run.ts";

type Migrated = Pick<RegisteredFunction, "shape" | "code" | "definition" | "userCode">;

/**
 * Migrates the state in a draft to its function's current version. Returns the names of the fields
 * that a second run would change again.
 * @param entity the entity that the draft was made from
 * @throws whatever `migrate` throws; DataError for a change that would lose or duplicate data, or
 *   that the state has had before
 */
export function migrate(
  draft: Draft,
  entity: Entity,
  { shape, code: { version }, definition, userCode }: Migrated,
): readonly string[] {
  const { migrate: run } = definition;
  const from = draft.outdatedSince;
  if (from === undefined || run === undefined) return [];
  // Otherwise the key would count as migrated once the old kind is declared again.
  for (const field of stateShape(shape).fields) checkKind(entity, field);
  const runApart = (base: Draft): Run => {
    const apart = base.beginMigration(shape, version);
    try {
      const result = run(withoutDelete(apart.live) as never, from);
      if (isThenable(result)) {
        result.then(undefined, noop);
        throw refused("state", notAtOnce);
      }
      apart.checkMigrated();
      return { values: apart.plainOfUsed(), migration: apart.endMigration(version) };
    } finally {
      apart.revoke();
    }
  };
  return userCode.run(migrationSite(entity), () => {
    const first = runApart(draft);
    const again = new Draft({ entity: first.migration.result, shape, writer: 0, hybridTime: 0 });
    const unsettled = checkSecondRun(shape, first, () => runApart(again));
    first.migration.unrepeatable = unsettled;
    refuseRepetition(first.migration, from, pastOf(entity));
    draft.buildOn(first.migration);
    return unsettled;
  });
}

/** Stands for a primary's term. Its commits are applied only to copies. */
export const trialWriter = 2 ** 52;

/**
 * Migrates a copy of an entity as a handler would, or returns `undefined` if it needs no migration.
 * @throws as `migrate` does; DataError `too_large` if the result could not be stored
 */
export function tryMigration(entity: Entity, registered: Migrated) {
  const { shape, code } = registered;
  const hybridTime = entity.hybridTime + 1;
  const draft = new Draft({ entity, shape, code, writer: trialWriter, hybridTime });
  const from = draft.outdatedSince;
  if (from === undefined) return undefined;
  const repeated = migrate(draft, entity, registered);
  checkUnsaved(draft);
  const migrated = entity.clone();
  const commit = draft.finish()!;
  migrated.apply(commit);
  return { from, migrated, repeated, operations: migrationIn(commit.operations)?.operations ?? [] };
}

export function migrationSite({ name }: Entity): CodeSite {
  return { entity: name, operation: "[migrate]" };
}

/**
 * Returns a draft with an entity's migrated state, which is not stored, or `undefined` if the entity
 * needs no migration.
 * @throws as `migrate` does
 */
export function broughtUp(entity: Entity, registered: Migrated): Draft | undefined {
  const { shape, code } = registered;
  if (!code.migrates) return undefined;
  const draft = new Draft({ entity, shape, writer: 0, hybridTime: entity.hybridTime, code });
  if (draft.outdatedSince === undefined) return undefined;
  migrate(draft, entity, registered);
  return draft;
}

/**
 * Makes `delete state.field` throw. TypeScript rejects it, but in JavaScript it would silently do
 * nothing.
 */
function withoutDelete(state: object): object {
  return new Proxy(state, {
    get: (target, name): unknown => Reflect.get(target, name, target),
    deleteProperty(_, name) {
      const advice = "leave them out of the definition's state once no older code runs";
      throw refused(String(name), `migrate cannot delete fields: ${advice}`);
    },
  });
}

function refused(place: string, problem: string): DataError {
  return new DataError("invalid_argument", place, problem);
}
