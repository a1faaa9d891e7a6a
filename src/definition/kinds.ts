/**
 * The kinds of replicated state that a function can declare. These are only descriptors, so that
 * clients can import them without any CRDT code. `state/` implements them.
 */
import type { Value } from "../model/value.ts";
import { checkFlagOptions, refuseArgument, refuseOtherSchema } from "./checks/kind-arguments.ts";
import type { StandardSchema } from "./checks/standard-schema.ts";
import { checkSynchronous, initialOfRecord, initialOfRegister } from "./checks/value-schema.ts";
import { isStandardSchema } from "./handler.ts";
import type { RowKey, Table, TableView } from "./table.ts";
import type { IfUntyped } from "./untyped.ts";

/**
 * Describes a state field. `Live` is the type in handlers, `View` in queries, `Plain` in watches.
 */
export interface Kind<Live, View, Plain> {
  readonly kind: KindName;
  /** Checks each value that is written to the field, and completes each value that is read. */
  readonly "~schema"?: StandardSchema | undefined;
  readonly "~live"?: Live;
  readonly "~view"?: View;
  readonly "~plain"?: Plain;
}

export const kindNames = [
  "counter",
  "max",
  "min",
  "register",
  "flag",
  "set",
  "map",
  "value-map",
  "record",
  "table",
  "text",
  "list",
  "document",
] as const;
/**
 * The name of a kind of state field.
 * @useDeclaredType
 */
export type KindName = (typeof kindNames)[number];

export interface CounterView {
  readonly value: number;
}
/** A replicated sum, in which all concurrent additions count. */
export interface Counter extends CounterView {
  /**
   * Adds `by`, which may be negative.
   * @throws LatticeError `invalid_argument` unless it is a finite number
   */
  add(by: number): void;
}

export interface ExtremeView {
  /**
   * The highest (`crdt.max`) or lowest (`crdt.min`) number observed; `undefined` before the first.
   */
  readonly value: number | undefined;
}
export interface Extreme extends ExtremeView {
  /** Keeps `value` if it is a new maximum (`crdt.max`) or minimum (`crdt.min`). */
  observe(value: number): void;
}

export interface RegisterView<T> {
  readonly value: T;
}
/** A single replicated value. The last write wins, ordered by hybrid time and then by writer. */
export interface Register<T, In = T> extends RegisterView<T> {
  /** @throws LatticeError `invalid_argument` if the register's schema rejects the value */
  set(value: In): void;
}

export interface RecordView<T> {
  /** A copy of all fields. Those that have never been written have their initial values. */
  readonly value: Readonly<T>;
  /** Returns a copy of one field. */
  get<K extends keyof T & string>(field: K): T[K];
}
/** An object whose fields merge one by one: in each field, the last write wins. */
export interface RecordOf<T> extends RecordView<T> {
  /**
   * Replaces the given fields. Those that are left out or `undefined` stay as they are.
   * @throws LatticeError `invalid_argument` for a field that the initial value lacks, or if the
   *   record's schema rejects the record as it would become
   */
  update(changes: { readonly [K in keyof T]?: T[K] | undefined }): void;
}

export interface FlagView {
  readonly value: boolean;
}
export interface Flag extends FlagView {
  enable(): void;
  disable(): void;
}

export interface SetView<T> {
  has(value: T): boolean;
  values(): IterableIterator<T>;
  readonly size: number;
}
/** A replicated set. An element that is concurrently removed and added stays. */
export interface SetOf<T> extends SetView<T> {
  add(value: T): void;
  delete(value: T): void;
  clear(): void;
}

export interface MapView<P> {
  get(key: string): P | undefined;
  has(key: string): boolean;
  keys(): IterableIterator<string>;
  values(): IterableIterator<P>;
  entries(): IterableIterator<[string, P]>;
  readonly size: number;
}
/** A map whose entries are CRDTs themselves. An entry is created by its first change. */
export interface MapOf<Live, Plain> extends MapView<Plain> {
  /** Returns the entry at `key` for changing it, whether or not it exists yet. */
  at(key: string): Live;
  delete(key: string): void;
  clear(): void;
}
/** A map of plain values, in which the last write to each key wins. */
export interface ValueMap<V, In = V> extends MapView<V> {
  /** @throws LatticeError `invalid_argument` if the map's schema rejects the value */
  set(key: string, value: In): void;
  delete(key: string): void;
  clear(): void;
}

export interface TextView {
  readonly length: number;
  toString(): string;
}
/** A `Y.Text`: concurrent edits merge character by character. */
export interface Text extends TextView {
  /** Inserts text at `index`, which counts UTF-16 units from 0 to `length`. */
  insert(index: number, text: string): void;
  delete(index: number, length: number): void;
}

export interface ListView<T> {
  readonly length: number;
  get(index: number): T | undefined;
  toArray(): T[];
}
/**
 * A replicated list, backed by a `Y.Array`. Items keep their order, and concurrent insertions are
 * all preserved.
 */
export interface List<T> extends ListView<T> {
  insert(index: number, ...items: T[]): void;
  push(...items: T[]): void;
  /** Removes `count` items (by default 1), starting at `index`. */
  delete(index: number, count?: number): void;
}

/**
 * A location in a document: a top-level key, or a path of keys and array indexes to a nested value.
 */
export type DocumentPath = string | readonly (string | number)[];

export interface DocumentView<T> {
  /** The whole document as plain data; initially empty. */
  readonly value: Partial<T>;
  get<K extends keyof T & string>(key: K): T[K] | undefined;
  get(path: Exclude<DocumentPath, string>): Value | undefined;
}
/**
 * A replicated document, backed by a `Y.Map`. Nested objects and arrays are Yjs shared types too,
 * so concurrent changes to different parts are all preserved.
 */
export interface Document<T> extends DocumentView<T> {
  set<K extends keyof T & string>(key: K, value: T[K]): void;
  /** Sets the value at a path, creating any missing parent objects. */
  set(path: Exclude<DocumentPath, string>, value: Value): void;
  delete(path: DocumentPath): void;
  /**
   * Returns the collaborative text at a path. If the path holds a plain string or nothing, the
   * first edit converts it to a collaborative text.
   */
  text(path: DocumentPath): Text;
  /**
   * Returns the collaborative list at a path. If the path holds a plain array or nothing, the first
   * edit converts it to a collaborative list.
   */
  list<I = Value>(path: DocumentPath): List<I>;
}

export type CounterKind = Kind<Counter, CounterView, number>;
export type ExtremeKind = Kind<Extreme, ExtremeView, number | undefined>;
export type RegisterKind<T, In = T> = Kind<Register<T, In>, RegisterView<T>, T> & {
  readonly default: T;
};
export type RecordKind<T> = Kind<RecordOf<T>, RecordView<T>, T> & { readonly default: T };
export type FlagKind = Kind<Flag, FlagView, boolean> & {
  readonly wins: "enable" | "disable";
};
export type SetKind<T> = Kind<SetOf<T>, SetView<T>, readonly T[]>;
export type MapKind<L, P> = Kind<MapOf<L, P>, MapView<P>, Readonly<Record<string, P>>> & {
  readonly of: Kind<L, unknown, P>;
};
export type ValueMapKind<V, In = V> = Kind<
  ValueMap<V, In>,
  MapView<V>,
  Readonly<Record<string, V>>
>;
/** The descriptor that `crdt.table()` returns. A watch of the whole state sees only its size. */
export type TableKind<V, K = RowKey, In = V> = Kind<
  Table<V, K, In>,
  TableView<V, K>,
  { readonly size: number }
> & { readonly kind: "table" };
/**
 * The descriptor that `crdt.text()` returns. Texts, lists and documents cannot be nested in
 * `crdt.map`.
 */
export type TextKind = Kind<Text, TextView, string> & { readonly kind: "text" };
export type ListKind<T> = Kind<List<T>, ListView<T>, readonly T[]> & { readonly kind: "list" };
export type DocumentKind<T> = Kind<Document<T>, DocumentView<T>, Partial<T>> & {
  readonly kind: "document";
};

/** A schema with the output `Out`. Its input `In` is inferred, unless the caller states `Out`. */
type SchemaOf<Out, In> = StandardSchema<In, Out> | StandardSchema<unknown, Out>;

/** Refuses the schema of a record with an optional field, which its output for `{}` would lack. */
type WithDefaults<T> =
  T extends Required<T>
    ? unknown
    : {
        readonly error: "each field of a record needs a default, such as .nullable().default(null)";
      };

/** The descriptors that `crdt` has made. Users' own data may look the same, such as `{ kind: "text" }`. */
export const declaredKinds = new WeakSet<object>();

function declared<K extends { readonly kind: KindName }>(descriptor: K): K {
  declaredKinds.add(descriptor);
  return descriptor;
}

function withoutArgument<K extends KindName>(kind: K, given: unknown): { readonly kind: K } {
  refuseArgument(kind, given);
  return declared({ kind });
}

/** Declares a sum that starts at 0. All concurrent additions count. */
function counter(): CounterKind;
function counter(given?: unknown): CounterKind {
  return withoutArgument("counter", given);
}
/** Declares a field that keeps the highest number observed. */
function max(): ExtremeKind;
function max(given?: unknown): ExtremeKind {
  return withoutArgument("max", given);
}
/** Declares a field that keeps the lowest number observed. */
function min(): ExtremeKind;
function min(given?: unknown): ExtremeKind {
  return withoutArgument("min", given);
}
// Declares a single value whose last write wins. A literal is widened to its base type, so pass a
// union as a type argument: `crdt.register<"open" | "closed">("open")`.
function register(initial: string): RegisterKind<string>;
function register(initial: number): RegisterKind<number>;
function register(initial: boolean): RegisterKind<boolean>;
/**
 * Declares a single value that must fit a Standard Schema.
 * @param initial the value until the first write; by default, the schema's output for `undefined`
 * @throws LatticeError `invalid_argument` if there is no initial value, or the schema rejects it
 */
function register<T, In = T>(
  schema: SchemaOf<T, In>,
  initial?: NoInfer<T | In>,
): RegisterKind<T, T | Exclude<In, undefined>>;
function register<T>(initial: T): RegisterKind<T>;
function register(first: unknown, initial?: unknown): RegisterKind<unknown> {
  if (isStandardSchema(first))
    return declared({
      kind: "register",
      "~schema": first,
      default: initialOfRegister(first, initial),
    });
  refuseOtherSchema("register", first, initial);
  return declared({ kind: "register", default: first });
}
/**
 * Declares an object that must fit a Standard Schema, and whose fields are written and merged one by
 * one. Its fields and initial value are the schema's output for `{}`.
 * @throws LatticeError `invalid_argument` unless each field has a default
 */
function record<T extends object>(
  schema: StandardSchema<unknown, T> & NoInfer<WithDefaults<T>>,
): RecordKind<T>;
/**
 * Declares an object whose fields are written and merged one by one.
 * @param initial every field, with the value that it has until it is written; `null` if it has none
 * @example
 * ```ts
 * import { crdt, defineFunction } from "latticework";
 *
 * const user = defineFunction({
 *   state: { profile: crdt.record({ name: "", bio: "" }) },
 *   handlers: { describe: (ctx, bio: string) => ctx.state.profile.update({ bio }) },
 *   queries: { profile: (ctx) => ctx.state.profile.value },
 * });
 * ```
 */
// eslint-disable-next-line @typescript-eslint/unified-signatures -- a union would infer `T` from both
function record<T extends object>(initial: T & NoInfer<Required<T>>): RecordKind<T>;
function record(first: object, second?: unknown): RecordKind<unknown> {
  if (isStandardSchema(first))
    return declared({ kind: "record", "~schema": first, default: initialOfRecord(first) });
  refuseOtherSchema("record", first, second);
  return declared({ kind: "record", default: first });
}
/** Declares a boolean. `wins` decides between concurrent changes; by default enabling wins. */
function flag(options: { readonly wins?: "enable" | "disable" | undefined } = {}): FlagKind {
  checkFlagOptions(options);
  return declared({ kind: "flag", wins: options.wins ?? "enable" });
}
/** Declares a set. An element that is concurrently removed and added stays. */
function set<T>(): SetKind<T>;
function set<T>(given?: unknown): SetKind<T> {
  return withoutArgument("set", given);
}
/** Declares a map of plain values, in which the last write to each key wins. */
function map<V>(): ValueMapKind<V>;
/** Declares a map of plain values, each of which must fit a Standard Schema. */
function map<V, In = V>(schema: SchemaOf<V, In>): ValueMapKind<V, V | Exclude<In, undefined>>;
// Maps cannot hold texts. This overload makes such a state fail to compile.
function map(of: TextKind): {
  readonly error: "a map cannot hold texts: use one key of the function per text";
};
function map(of: { readonly kind: "list" | "document" }): {
  readonly error: "a map cannot hold lists or documents: use crdt.document()";
};
function map(of: { readonly kind: "table" }): {
  readonly error: "a map cannot hold tables: use one table with row keys such as [group, id]";
};
/** Declares a map whose entries have the kind `of`, as in `crdt.map(crdt.counter())`. */
function map<L, V, P>(of: Kind<L, V, P>): MapKind<L, P>;
function map(of?: object, second?: unknown): unknown {
  if (isStandardSchema(of))
    return declared({ kind: "value-map", "~schema": checkSynchronous("map", of) });
  refuseOtherSchema("map", of, second);
  return declared(of === undefined ? { kind: "value-map" } : { kind: "map", of });
}
/**
 * Declares rows that must fit a Standard Schema. Rows that were stored without a column are read
 * with its default.
 * @example
 * ```ts
 * import { crdt } from "latticework";
 * import { z } from "zod";
 *
 * const Day = z.object({ up: z.int(), pingMin: z.number().default(0) });
 * const state = { days: crdt.table<z.output<typeof Day>, number>(Day) };
 * ```
 */
function table<V, K extends RowKey = RowKey, In = V>(
  schema: SchemaOf<V, In>,
): TableKind<V, K, V | Exclude<In, undefined>>;
/**
 * Declares rows with values of type `V`, sorted by keys of type `K`. A table merges like a map, but
 * is read by ranges, and the tables of one key hold up to 64 MiB.
 */
function table<V = Value, K extends RowKey = RowKey>(): TableKind<V, K>;
function table(schema?: unknown): TableKind<unknown> {
  if (isStandardSchema(schema))
    return declared({ kind: "table", "~schema": checkSynchronous("table", schema) });
  refuseOtherSchema("table", schema, undefined);
  return declared({ kind: "table" });
}
/** Declares a text whose concurrent edits merge character by character. */
function text(): TextKind;
function text(given?: unknown): TextKind {
  return withoutArgument("text", given);
}
/** Declares an ordered list that keeps all concurrent insertions. */
function list<T = Value>(): ListKind<T>;
function list<T>(given?: unknown): ListKind<T> {
  return withoutArgument("list", given);
}
/** Declares a nested object in which concurrent changes to different places all stay. */
function document<T extends object = Record<string, Value>>(): DocumentKind<T>;
function document<T>(given?: unknown): DocumentKind<T> {
  return withoutArgument("document", given);
}

/** The kinds of replicated fields that the `state` of a function can declare. */
export const crdt = {
  counter,
  max,
  min,
  register,
  record,
  flag,
  set,
  map,
  table,
  text,
  list,
  document,
} as const;

/** The fields of a function's state. */
export type Shape = Readonly<Record<string, Kind<unknown, unknown, unknown>>>;
export type Live<S> = {
  readonly [K in keyof S]: S[K] extends Kind<infer L, unknown, unknown> ? L : IfUntyped<S[K]>;
};
export type View<S> = {
  readonly [K in keyof S]: S[K] extends Kind<unknown, infer V, unknown> ? V : never;
};
export type Plain<S> = {
  readonly [K in keyof S]: S[K] extends Kind<unknown, unknown, infer P> ? P : never;
};
