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

/** The kind of node that the innermost letter of a tag stands for. */
export type LeafType = "counter" | "cell";

/** Internal field for the time of expiry: fields of users never have an empty name. */
export const expiryField = "r/";
/** Internal field for the timers, by id. */
export const timersField = "v/";
/** Internal field for the journal of tasks (`../envelope/task-records.ts`). */
export const taskRecordsField = "mmr/";
/** Internal field for the version of the code that wrote last. */
export const versionField = "n/";
/** Internal field for the entities that it follows: a token by name. */
export const followedField = "mr/";
/** The one field of the feed, which is kept apart from the contents (`../envelope/feed.ts`). */
export const feedField = "mv/";
/** A write to this internal field starts a fresh document, which is named after the commit. */
export const documentField = "f/";
/** Internal field for the Yjs client ids of editors, each with the principal who may write under it. */
export const authorsField = "mf/";
/** Internal field of a key that a restore has yet to fill (`features/backup/README.md`). */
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
  text: "t",
  list: "l",
  document: "d",
};

const innermost = kindNames.filter((kind) => kind !== "map" && !isSharedKind(kind));
const tagPattern = new RegExp(
  `^m{0,${kindDepthMax}}[${innermost.map((kind) => letters[kind]).join("")}]$`,
);

/** The tag of a kind. @throws LatticeError `invalid_argument` */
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

/** For people, such as "a map of counter". */
export function describedTag(tag: string): string {
  const kinds = Object.entries(letters);
  const names = Array.from(tag, (letter) => kinds.find(([, own]) => own === letter)?.[0] ?? letter);
  return `a ${names.join(" of ")}`;
}

/**
 * The kind that a tag stands for, as far as it tells: what a register holds by default, and which of two
 * concurrent changes of a flag wins, only the definition knows.
 */
export function kindOf(tag: string): Kind<unknown, unknown, unknown> {
  const kind = kindNames.find((name) => letters[name] === tag.charAt(0)) ?? "register";
  if (kind === "map") return { kind, of: kindOf(tag.slice(1)) } as MapKind<unknown, unknown>;
  return { kind, wins: "enable", default: null } as RegisterKind<null>;
}

/** The key of a field in the entity. */
export function fieldKey(tag: string, name: string): string {
  return `${tag}/${name}`;
}

/** The same of a root of its document, by its plain value. */
export function sharedFieldKey(name: string, plain: Value): string {
  if (typeof plain === "string") return fieldKey(letters.text, name);
  return fieldKey(Array.isArray(plain) ? letters.list : letters.document, name);
}

/**
 * The length of a full path in this field, including the field itself; 0: not a field of scalars.
 */
export function pathLengthOf(field: string): number {
  const tag = field.slice(0, Math.max(0, field.indexOf("/")));
  if (!tagPattern.test(tag)) return 0;
  const leaf = tag.charCodeAt(tag.length - 1);
  return tag.length + (leaf === 0x73 || leaf === 0x76 ? 1 : 0);
}

/** The type of node at the end of a full path. */
export function leafOf(field: string): LeafType {
  return field.charCodeAt(field.indexOf("/") - 1) === 0x63 ? "counter" : "cell";
}
