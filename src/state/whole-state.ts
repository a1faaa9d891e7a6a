/**
 * An entity's whole state as plain data that can be written elsewhere. The causal metadata by which
 * copies merge means nothing in another cluster, and is left out.
 *
 *     { "mc/lines": { tea: 2 }, "r/note": "…", "v/": { "<id of a timer>": … } }
 *
 * Field keys include their type, so the function's definition is not needed. For each entity the
 * last write wins: a later change is never overwritten. Writing the same state repeatedly takes
 * effect only once.
 */
import { sameValue } from "../codec/same-value.ts";
import type { MapKind } from "../definition/kinds.ts";
import { hybridTimeToMs, type HybridTime } from "../model/time.ts";
import { setProperty, type Value } from "../model/value.ts";
import { exactStamp, exactVersionIn, pastOf, versionIn } from "./envelope/code-version.ts";
import { counterValue } from "./crdt/counter-run.ts";
import { asCell, isPresent, nodeBytes, type StateNode } from "./crdt/dict-node.ts";
import { DocumentSection } from "./documents/document-section.ts";
import type { AnyKind } from "./any-kind.ts";
import type { Entity } from "./entity.ts";
import type { EndedCall } from "./envelope/call-record.ts";
import type { Sends } from "./encoding/send-bytes.ts";
import type { ParkedSends } from "./envelope/parked-sends.ts";
import { storedExpiryIn } from "./envelope/expiry.ts";
import {
  documentField,
  expiryField,
  failedTasksField,
  isTableField,
  kindOf,
  leafOf,
  pathLengthOf,
  reservedField,
  sharedFieldKey,
  taskRecordsField,
  versionField,
} from "./crdt/field-tag.ts";
import type { OperationList } from "./operation-list.ts";
import { partSize } from "./load-parts.ts";
import type { Path } from "./operation.ts";
import { plainOfCell, recordOf } from "./crdt/plain-node.ts";
import { nothingSeen } from "./crdt/seen.ts";
import type { FieldShape } from "./other-kinds.ts";
import { loadMarkIn, rowsOf, tablesOf, type Load } from "./whole-tables.ts";
import { loadedYjs } from "./yjs.ts";

/**
 * An entity's values by field key, which joins a type tag and the field's name, as in `mc/lines`. A
 * set is an object keyed by the canonical form of each element, and a table one keyed by its
 * encoded row keys.
 */
export type Fields = Readonly<Record<string, Value>>;

export interface WholeState {
  readonly fields: Fields;
  /**
   * The Yjs updates of the entity's document. Unlike plain text fields, they preserve its history.
   */
  readonly document?: readonly Uint8Array[];
  /** The timestamp of the state's newest change, or 0 if it is unknown. */
  readonly changedAt: HybridTime;
  /**
   * The keys of the fields that this state replaces. Other fields keep their values, except
   * the code version. If that is not listed, it is unknown: a state that differs gets version 1.
   * @default all
   */
  readonly about?: readonly string[];
  /**
   * Whether the entity still exists after the write even if the state has no fields, so that it
   * keeps its deduplication records and pending sends.
   * @default false
   */
  readonly isAlive?: boolean;
  /** Set if the tables are not among the fields, but are loaded apart from them. */
  readonly load?: Load;
  /**
   * The keys of the kept fields that are too large to be written again, as `adoptionOf` finds them.
   * If there are any, the other fields are removed one by one, instead of by deleting the entity.
   */
  readonly spared?: readonly string[];
}

/**
 * The bookkeeping stored alongside an entity's state: its deduplication records, outgoing calls and
 * event feed. These keep their ids when restored into another cluster.
 */
export interface WholeEnvelope extends Sends {
  readonly records: readonly EndedCall[];
  readonly parked: ParkedSends;
  /** The fields that are stored apart from the state: the event feed and the ledger, if any. */
  readonly apart: Fields;
}

/**
 * The result of importing a state. It was either `written`, or skipped because the entity already
 * has the `same` state or a `later` one.
 */
export type Adoption = "written" | "same" | "later";

/**
 * Exports an entity's state.
 * @param known the fields of the function's definition, if available; other fields' kinds are
 *   inferred
 */
export function wholeStateOf(entity: Entity, known: readonly FieldShape[]): WholeState {
  const document = entity.documentsIfAny?.updates ?? [];
  return { fields: fieldsOf(entity, known), document, changedAt: entity.hybridTime };
}

export function wholeEnvelopeOf({
  dedupe,
  outbox,
  feedIfAny,
  ledgerIfAny,
  context,
}: Entity): WholeEnvelope {
  const [feed, ledger] = [feedIfAny, ledgerIfAny].map(
    (contents) => contents && fieldsOf({ contents, context }, []),
  );
  const { entries, oldRefusals, parked } = outbox;
  return {
    records: dedupe.records(),
    entries,
    failed: oldRefusals.shown,
    parked,
    apart: { ...feed, ...ledger },
  };
}

/**
 * Decides how to import `state` into `entity`. Returns the state to write, `same` if the entity
 * already holds it, or `later` if the entity has a later change.
 * @param before an entity last changed before this time may always be overwritten
 */
export function adoptionOf(
  entity: Entity,
  state: WholeState,
  { known, before }: { readonly known: readonly FieldShape[]; readonly before: HybridTime },
): WholeState | Exclude<Adoption, "written"> {
  const { about, changedAt, load, fields } = state;
  if (entity.hybridTime === 0) return isEmpty(state) ? "same" : state;
  const sparing = { ...state, ...sparedIn(entity, state) };
  const all = { ...comparedFields(entity, sparing, known), ...sharedOf(entity.documents) };
  const present = isKept(versionField, state) ? without(all, [versionField]) : all;
  const others = about === undefined ? {} : without(present, about);
  const wanted = { ...others, ...state.fields, ...sizesOf(load), ...sharedOf(documentOf(state)) };
  const mark = loadMarkIn(entity.contents);
  const isWhole = !entity.dead && mark === undefined;
  if (isWhole && sameValue(versioned(present), versioned(wanted))) return "same";
  const until = hybridTimeToMs(Math.max(changedAt, before));
  if (hybridTimeToMs(mark?.changedAt ?? entity.hybridTime) > until) return "later";
  return { ...sparing, fields: { ...others, ...fields } };
}

function isEmpty({ fields, document = [], load }: WholeState): boolean {
  return Object.keys(fields).length + document.length === 0 && load === undefined;
}

function isKept(field: string, { about }: WholeState): boolean {
  return about?.includes(field) === false;
}

const rewrittenBytesMax = 1024 * 1024;

function sparedIn({ contents }: Entity, state: WholeState): Pick<WholeState, "spared"> {
  const kept = contents.entries(false).filter(([field]) => isKept(field, state));
  const bytes = kept.reduce((sum, [, node]) => sum + nodeBytes(node), 0);
  if (bytes <= rewrittenBytesMax) return {};
  const mayBeLarge = (field: string): boolean =>
    isTableField(field) || field === failedTasksField || field === taskRecordsField;
  return { spared: kept.map(([field]) => field).filter(mayBeLarge) };
}

/** Spells the version as a number, also version 1, which is stored only where older code has lowered it. */
function versioned(fields: Fields): Fields {
  const version = fields[versionField] ?? 1;
  return { ...fields, [versionField]: exactVersionIn(version) ?? version };
}

/**
 * An entity's fields, for comparison with `state`. A table that the state replaces is represented by
 * its size, unless the state has as many rows for it, so that a large table is not read.
 */
function comparedFields(entity: Entity, state: WholeState, known: readonly FieldShape[]): Fields {
  const contents = entity.contents.clone();
  if (loadMarkIn(contents) !== undefined) contents.forget(reservedField);
  for (const field of state.spared ?? []) contents.forget(field);
  const sizes: Record<string, number> = {};
  for (const part of Object.keys(state.load?.sizes ?? {}).filter((each) => !isTableField(each))) {
    sizes[part] = partSize(entity, part);
    contents.forget(failedTasksField);
  }
  for (const [field, { size }] of tablesOf(contents)) {
    if (isKept(field, state) || size === Object.keys(state.fields[field] ?? {}).length) continue;
    sizes[field] = size;
    contents.forget(field);
  }
  return { ...fieldsOf({ contents, context: entity.context }, known), ...sizes };
}

/** The tables of a load, for comparison. They match only if the entity holds their rows. */
function sizesOf(load: Load | undefined): Fields {
  if (load === undefined) return {};
  return load.hasRows ? load.sizes : { [reservedField]: load.id };
}

/** Appends the operations that write `fields` into an empty entity, except for its document. */
export function collectFields(fields: Fields, operations: OperationList, sequence: number): void {
  for (const [field, value] of Object.entries(fields)) {
    const steps = pathLengthOf(field);
    if (steps > 0)
      collect(
        { operations, sequence, isCounter: leafOf(field) === "counter" },
        steps,
        [field],
        value,
      );
  }
}

/** The names and values of the text, list and document fields among `fields`. */
export function sharedIn(fields: Fields): readonly (readonly [name: string, plain: Value])[] {
  return Object.entries(fields).flatMap(([field, plain]) => {
    const name = field.slice(field.indexOf("/") + 1);
    return field === sharedFieldKey(name, plain) ? [[name, plain] as const] : [];
  });
}

interface Collecting {
  readonly operations: OperationList;
  readonly sequence: number;
  readonly isCounter: boolean;
}

function collect(collecting: Collecting, steps: number, path: Path, value: Value): void {
  const { operations, sequence, isCounter } = collecting;
  if (steps > 1) {
    for (const [key, child] of Object.entries(value as Fields))
      collect(collecting, steps - 1, [...path, key], child);
  } else if (isCounter)
    operations.push({ type: "add", path, first: sequence, by: value as number });
  else operations.push({ type: "write", path, seen: nothingSeen, value });
}

function fieldsOf(
  { contents, context }: Pick<Entity, "contents" | "context">,
  known: readonly FieldShape[],
): Fields {
  const fields: Record<string, Value> = {};
  for (const [field, node] of contents.entries(false)) {
    const value =
      hiddenValue(field, node, { contents, context }) ?? valueOf(node, kindFor(field, known));
    if (value !== undefined && field !== documentField) setProperty(fields, field, value);
  }
  return fields;
}

/**
 * Returns the value of the internal expiry or version field, resolving concurrent writes. Returns
 * `undefined` for other fields.
 */
function hiddenValue(
  field: string,
  node: StateNode,
  entity: Pick<Entity, "contents" | "context">,
): Value | undefined {
  if (field === expiryField) return storedExpiryIn(asCell(node)!);
  if (field !== versionField) return undefined;
  const version = versionIn(asCell(node), entity.context, 0);
  const stamp = exactStamp(version, pastOf(entity));
  return Array.isArray(stamp) ? version : stamp;
}

function kindFor(field: string, known: readonly FieldShape[]): AnyKind {
  const declared = known.find(({ path }) => path[0] === field);
  return declared?.kind ?? kindOf(field.slice(0, field.indexOf("/")));
}

function valueOf(node: StateNode, kind: AnyKind): Value | undefined {
  if (!isPresent(node)) return undefined;
  if (node.type === "table") return Object.fromEntries(rowsOf(node));
  if (node.type === "counter") return counterValue(node);
  if (node.type === "cell") return plainOfCell(kind, node);
  const inner = kind.kind === "map" ? (kind as MapKind<unknown, unknown>).of : kind;
  return recordOf([...node.children].map(([key, child]) => [key, valueOf(child, inner)]));
}

function without(fields: Fields, names: readonly string[]): Fields {
  return Object.fromEntries(Object.entries(fields).filter(([field]) => !names.includes(field)));
}

function documentOf({ document = [] }: WholeState): DocumentSection {
  return DocumentSection.of("", document);
}

/** A document's fields as plain values for comparison, or its raw updates if Yjs is not loaded. */
function sharedOf(section: Pick<DocumentSection, "fields" | "updates">): Fields {
  if (section.updates.length === 0) return {};
  if (loadedYjs() === undefined) return { "t/": section.updates };
  return Object.fromEntries(
    section.fields().map(([name, plain]) => [sharedFieldKey(name, plain), plain]),
  );
}
