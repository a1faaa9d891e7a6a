/**
 * The type of a field as a short string that is stored with the state, so that it can be applied,
 * merged and encoded without the function's definition: one letter per kind, from the outside in.
 * `mmc` is a map of maps of counters. A field is identified by tag and name (`mmc/lines`), so that
 * after a change of its kind, commits of the old and the new definition do not mix.
 */
import {
  kindNames,
  type Kind,
  type KindName,
  type MapKind,
  type RegisterKind,
} from "../../definition/kinds.ts";
import { kindDepthMax, notInMaps } from "../../definition/checks/shape.ts";
import { isSharedKind } from "../../model/documents.ts";
import { LatticeError } from "../../model/error.ts";
import type { Value } from "../../model/value.ts";

/** The type of the leaves in a field's state tree. */
export type LeafType = "counter" | "cell";

/** The key of the hidden field for the expiry time. Users' fields never have an empty name. */
export const expiryField = "r/";
/** The key of the hidden field that holds an entity's timers, by id. */
export const timersField = "v/";
/** The key of the hidden field that holds task records (`../envelope/task-records.ts`). */
export const taskRecordsField = "mmr/";
/** The key of the hidden field that holds failed tasks (`../envelope/failed-task-records.ts`). */
export const failedTasksField = "mmv/";
/** The key of the hidden field that holds the version of the code that last wrote the state. */
export const versionField = "n/";
/**
 * The key of the hidden field that holds an entity's event subscriptions. It maps the name of each
 * followed entity to the subscription's unique token.
 */
export const followedField = "mr/";
/** The key of the hidden field that holds an entity's unique values (`features/unique`). */
export const claimsField = "s/";
/** The key of the field that holds an entity's event feed, which is stored apart from its state. */
export const feedField = "mv/";
/** The key of the field that holds an entity's ledger, which is also stored apart. */
export const ledgerField = "mx/";
/**
 * The key of the hidden field that identifies an entity's current Yjs document. A commit that
 * writes this field starts a new document, and serves as that document's identity.
 */
export const documentField = "f/";
/** The key of the hidden field that records which principal owns each editor's Yjs client id. */
export const authorsField = "mf/";
/**
 * The key of the hidden field that marks an entity as a placeholder whose state has yet to be
 * restored from a backup.
 */
export const reservedField = "x/";

const letters: Readonly<Record<KindName, string>> = {
  counter: "c",
  max: "x",
  min: "n",
  register: "r",
  flag: "f",
  set: "s",
  map: "m",
  "value-map": "v",
  // A record is stored as a map of the fields that have been written.
  record: "v",
  table: "o",
  text: "t",
  list: "l",
  document: "d",
};

const innermost = kindNames.filter(
  (kind) => kind !== "map" && kind !== "table" && !isSharedKind(kind),
);
const tagPattern = new RegExp(
  `^m{0,${kindDepthMax}}[${innermost.map((kind) => letters[kind]).join("")}]$`,
);

/**
 * The type tag of a kind of state, such as `mc` for a map of counters.
 * @throws LatticeError `invalid_argument` for an unsupported kind
 */
export function tagOf(kind: Kind<unknown, unknown, unknown>, path: string): string {
  const letter = (letters as Readonly<Record<string, string | undefined>>)[kind.kind];
  if (letter === undefined) {
    throw new LatticeError("invalid_argument", `${path}: '${kind.kind}' is not a kind of state`);
  }
  if (kind.kind !== "map") return letter;
  const inner = (kind as MapKind<unknown, unknown>).of;
  if (isSharedKind(inner.kind))
    throw new LatticeError("invalid_argument", `${path}: ${notInMaps(inner.kind)}`);
  return letter + tagOf(inner, path);
}

/** Describes a type tag for messages, such as "a map of counter". */
export function describedTag(tag: string): string {
  const kinds = Object.entries(letters);
  const names = Array.from(tag, (letter) => kinds.find(([, own]) => own === letter)?.[0] ?? letter);
  return `a ${names.join(" of ")}`;
}

/** Describes a declared kind in the same way. Unlike its tag, it tells a record from a map. */
export function describedKind(kind: Kind<unknown, unknown, unknown>): string {
  if (kind.kind !== "map") return `a ${kind.kind}`;
  return describedKind((kind as MapKind<unknown, unknown>).of).replace("a ", "a map of ");
}

/**
 * Reconstructs a kind of state from its type tag. Tags do not record options, so registers default
 * to `null` and flags are enable-wins.
 */
export function kindOf(tag: string): Kind<unknown, unknown, unknown> {
  const kind = kindNames.find((name) => letters[name] === tag.charAt(0)) ?? "register";
  if (kind === "map") return { kind, of: kindOf(tag.slice(1)) } as MapKind<unknown, unknown>;
  return { kind, wins: "enable", default: null } as RegisterKind<null>;
}

/** Builds the key under which an entity stores a field, from the field's type tag and name. */
export function fieldKey(tag: string, name: string): string {
  return layoutOf(`${tag}/${name}`).field;
}

/** What a field's key says about its paths. */
export interface FieldLayout {
  /** The key as V8's one string of that text, which it compares by address. */
  readonly field: string;
  readonly pathLength: number;
  readonly leaf: LeafType;
}

const layouts = new Map<string, FieldLayout>();
const layoutsMax = 4_096;

/** Parses a field's key once, instead of for each operation that names it. */
export function layoutOf(key: string): FieldLayout {
  const known = layouts.get(key);
  if (known !== undefined) return known;
  const field = Object.keys({ [key]: true })[0]!;
  const layout = { field, pathLength: pathLengthOf(field), leaf: leafOf(field) };
  if (layouts.size === layoutsMax) layouts.clear();
  if (layout.pathLength > 0) layouts.set(field, layout);
  return layout;
}

/** The key of a text, list or document field, whose kind is inferred from its plain value. */
export function sharedFieldKey(name: string, plain: Value): string {
  if (typeof plain === "string") return fieldKey(letters.text, name);
  return fieldKey(Array.isArray(plain) ? letters.list : letters.document, name);
}

/**
 * The number of segments in a path from `field` to one of its leaf values, including the field
 * itself. Returns 0 for fields without such leaves, such as Yjs documents.
 */
export function pathLengthOf(field: string): number {
  if (isTableField(field)) return 2;
  const tag = field.slice(0, Math.max(0, field.indexOf("/")));
  if (!tagPattern.test(tag)) return 0;
  const leaf = tag.charCodeAt(tag.length - 1);
  return tag.length + (leaf === 0x73 || leaf === 0x76 ? 1 : 0);
}

/** Whether the field with this key has this name. */
export function hasName(field: string, name: string): boolean {
  return field.indexOf("/") === field.length - name.length - 1 && field.endsWith(name);
}

/** Whether the field with this key is one of the runtime's, which have no name. */
export function isHiddenField(field: string): boolean {
  return field.indexOf("/") === field.length - 1;
}

/** Whether the field with this key is a table, whose tag is `o` for "ordered". */
export function isTableField(field: string): boolean {
  return field.charCodeAt(0) === 0x6f && field.charCodeAt(1) === 0x2f;
}

/** The type of the leaves in the field with this key. */
export function leafOf(field: string): LeafType {
  return field.charCodeAt(field.indexOf("/") - 1) === 0x63 ? "counter" : "cell";
}
