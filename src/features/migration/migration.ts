/**
 * Runs a function's `migrate` on state that older code wrote last: before every turn that finds
 * such state, and for watchers. `state/envelope/code-version.ts` records which code wrote last.
 *
 * Old and new nodes both serve during a deploy, so `migrate` may run repeatedly and must be
 * idempotent. It is therefore run twice each time, and refused if the second run adds anything. Its
 * author sees that immediately, instead of finding wrong sums after a deploy.
 */
import type { MapKind, Shape } from "../../definition/kinds.ts";
import { notAtOnce } from "../../definition/migration.ts";
import { noop } from "../../model/empty.ts";
import { isThenable } from "../../model/any-realm.ts";
import { DataError } from "../../model/data-error.ts";
import { isSharedKind } from "../../model/documents.ts";
import type { Value } from "../../model/value.ts";
import { canonicalKey } from "../../state/crdt/canonical-key.ts";
import { Draft } from "../../state/draft.ts";
import type { AnyKind } from "../../state/drafts/draft-node.ts";
import type { Entity } from "../../state/entity.ts";
import { describedTag, fieldKey, sharedFieldKey, tagOf } from "../../state/crdt/field-tag.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import type { CodeSite } from "../../runtime/registry/user-code.ts";

type Migrated = Pick<RegisteredFunction, "shape" | "code" | "definition" | "userCode">;

/**
 * Two sums count as equal if their relative difference is at most this, which allows for rounding.
 */
const roundingMax = 1e-9;

/**
 * Migrates the state in a draft to its function's current version.
 * @param entity the entity that the draft was made from
 * @throws whatever `migrate` throws; DataError for a change that would lose or duplicate data
 */
export function migrate(
  draft: Draft,
  entity: Entity,
  { shape, definition, userCode }: Migrated,
): void {
  const { migrate: run } = definition;
  const from = draft.outdatedSince;
  if (from === undefined || run === undefined) return;
  checkKinds(entity, shape);
  draft.broughtUp();
  const state = withoutDelete(draft.live);
  const runOnce = (): ReadonlyMap<string, Value | undefined> => {
    const result = run(state as never, from);
    if (!isThenable(result)) return draft.plainOfUsed();
    result.then(undefined, noop);
    throw refused("state", notAtOnce);
  };
  const [once, twice] = userCode.run(migrationSite(entity), () => [runOnce(), runOnce()] as const);
  for (const [field, value] of once) {
    if (!isAddedTo(shape[field]!, value, twice.get(field))) continue;
    const advice =
      shape[field]!.kind === "table"
        ? "give each row the same key in every run, such as its index in the list"
        : "let it add only what is missing, such as state.total.add(wanted - state.total.value)";
    throw refused(field, `migrate adds the same again when it runs again: ${advice}`);
  }
}

export function migrationSite({ name }: Entity): CodeSite {
  return { entity: name, operation: "[migrate]" };
}

/**
 * Returns an entity's migrated state as plain values, without storing it, or `undefined` if it
 * needs no migration.
 * @throws as `migrate` does
 */
export function plainBroughtUp(
  entity: Entity,
  registered: Migrated,
): Readonly<Record<string, Value>> | undefined {
  const { shape, code } = registered;
  if (!code.migrates) return undefined;
  const draft = new Draft({ entity, shape, writer: 0, hybridTime: entity.hybridTime, code });
  if (draft.outdatedSince === undefined) return undefined;
  migrate(draft, entity, registered);
  return draft.plain() as Readonly<Record<string, Value>>;
}

/**
 * Refuses a field whose kind differs from the stored one, because its data would be unreachable,
 * even for `migrate`.
 */
function checkKinds(entity: Entity, shape: Shape): void {
  const held = entity.contents.entries(false).map(([field]) => field);
  for (const [name, kind] of Object.entries(shape)) {
    const tag = tagOf(kind, name);
    if (isSharedKind(kind.kind) || held.includes(fieldKey(tag, name))) continue;
    const candidates = kind.kind === "table" ? [...held, ...sharedFieldsOf(entity, name)] : held;
    const other = candidates.find((field) => field.slice(field.indexOf("/") + 1) === name);
    if (other === undefined) continue;
    const before = describedTag(other.slice(0, other.indexOf("/")));
    throw refused(
      name,
      `a field has become ${describedTag(tag)}, but holds ${before}: kinds never change; declare the old ` +
        "one again, and let migrate fill a new field with another name from it",
    );
  }
}

/** The keys of an entity's texts, lists and documents, or none unless one of them is `wanted`. */
function sharedFieldsOf({ documentsIfAny }: Entity, wanted: string): readonly string[] {
  if (documentsIfAny?.read()?.share.has(wanted) !== true) return [];
  return documentsIfAny.fields().map(([name, plain]) => sharedFieldKey(name, plain));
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

/**
 * Whether a field that accumulates changes (a counter, text, list or document, also inside a map)
 * differs between two values, or a table has gained rows.
 */
function isAddedTo(kind: AnyKind, before: Value | undefined, after: Value | undefined): boolean {
  switch (kind.kind) {
    case "counter": {
      const [one, two] = [Number(before ?? 0), Number(after ?? 0)];
      return Math.abs(two - one) > roundingMax * Math.max(Math.abs(one), Math.abs(two));
    }
    case "text":
      return before !== after;
    case "list":
    case "document":
      return canonicalKey(before!) !== canonicalKey(after!);
    case "table":
      return (after as { size: number }).size > (before as { size: number }).size;
    case "map": {
      const { of } = kind as MapKind<unknown, unknown>;
      const [was, is] = [before, after] as readonly Readonly<Record<string, Value>>[];
      return Object.keys(was!).some((key) => isAddedTo(of, was![key], is![key]));
    }
    default:
      return false;
  }
}

function refused(place: string, problem: string): DataError {
  return new DataError("invalid_argument", place, problem);
}
