/**
 * The nodes of a draft: one per field or map entry that a turn has touched. A node reads through to
 * the committed state, which is never modified, and keeps the turn's changes separately. Each
 * operation's causal context (`Seen`) is captured when the change is made.
 */
import { DataError } from "../../model/data-error.ts";
import { limits } from "../../model/limits.ts";
import { unpairedSurrogateAt } from "../../model/names.ts";
import { typeOf } from "../../model/shown.ts";
import type { Value } from "../../model/value.ts";
import type { AnyKind } from "../any-kind.ts";
import { fitsUtf8 } from "../../codec/utf8.ts";
import {
  hasSchema,
  readWithSchema,
  withSchemas,
  writtenWithSchema,
  type Site,
} from "../schemas.ts";
import { Copies } from "./copies.ts";
import { handedOut } from "./field-handle.ts";
import { HiddenColumns } from "./hidden-columns.ts";
import type { StateNode } from "../crdt/dict-node.ts";
import type { Path } from "../operation.ts";
import type { OperationList } from "../operation-list.ts";
import type { Scope } from "./scope.ts";

export interface DraftNode {
  readonly place: Place;
  /** Whether this field or map entry holds anything visible to readers. */
  readonly isPresent: boolean;
  /** Discards this turn's changes to this node and its children. */
  reset(): void;
  /** Appends this node's changes to `operations`. `sequence` is the number of the new commit. */
  collect(operations: OperationList, sequence: number): void;
  /** Writes each changed value again, now through the field's schema. */
  rewrite?(): void;
  /** The plain value, this turn's changes included. */
  plain(): Value | undefined;
  /** Makes an object through which user code accesses this node, such as a `Counter`. */
  handle(isWritable: boolean): unknown;
}

/** Returns the handle of a node for user code. It is the same object throughout a turn. */
export function handleOf(node: DraftNode, isWritable: boolean): unknown {
  const { place } = node;
  const known = isWritable ? place.writableHandle : place.readOnlyHandle;
  if (known !== undefined) return known;
  const handle = node.handle(isWritable);
  if (isWritable) place.writableHandle = handle;
  else place.readOnlyHandle = handle;
  // The guard is slow, and needless for a number or a flag, whose value would spread to nothing too.
  const { kind } = place.kind;
  const isScalar = kind === "counter" || kind === "max" || kind === "min" || kind === "flag";
  return isScalar ? handle : handedOut(handle);
}

/** A container of nodes: a map, or the fields of the entity. */
export interface Container {
  committedChild(key: string): StateNode | undefined;
}

/** The location of a field or map entry in a turn's draft of the state. */
export class Place {
  readonly scope: Scope;
  readonly kind: AnyKind;
  readonly path: Path;
  writableHandle: unknown = undefined;
  readOnlyHandle: unknown = undefined;
  readonly #container: Container | undefined;
  /** The schema's output for the value that a handler has last read here, or at each key. */
  #outputs: Map<string | undefined, readonly [stored: Value, output: Value]> | undefined;

  /**
   * Creates a location inside the map `container`, or of a top-level field if that is `undefined`.
   */
  constructor(scope: Scope, kind: AnyKind, path: Path, container: Container | undefined) {
    this.scope = scope;
    this.kind = kind;
    this.path = path;
    this.#container = container;
  }

  /**
   * Returns the committed state at this location, or `undefined` if there is none or this turn has
   * deleted the enclosing map or entity.
   */
  committed(): StateNode | undefined {
    const key = this.path[this.path.length - 1]!;
    if (this.#container === undefined) return this.scope.committed(key);
    return this.#container.committedChild(key);
  }

  /**
   * Returns a stored value as user code sees it, with the defaults of the field's schema. Copy the
   * result before passing it on.
   * @param key of the entry or row that holds the value
   * @throws DataError `handler_error` if the schema rejects the value
   */
  read(stored: Value, key?: string): Value {
    const { kind, scope } = this;
    if (kind["~schema"] === undefined || scope.schemas === "stored") return stored;
    const output = readWithSchema(this, stored, key, scope.schemas === "migrating");
    return this.#noteRead(this, key, stored, output);
  }

  /** Returns a value that this turn has written as user code sees it, without the columns that it has kept. */
  readOwn<T extends Value | undefined>(written: T): T {
    const { hiddenColumns } = this.scope;
    return written === undefined || hiddenColumns === undefined
      ? written
      : (hiddenColumns.visible(written) as T);
  }

  /** Like `read`, but returns the same object while the value stays, as `Copies` requires. */
  readAgain(stored: Value, key?: string): Value {
    if (this.kind["~schema"] === undefined) return stored;
    const known = this.#outputs?.get(key);
    if (known?.[0] === stored) return known[1];
    const output = this.read(stored, key);
    (this.#outputs ??= new Map()).set(key, [stored, output]);
    return output;
  }

  /** Like `read`, for the plain value of all that is here, or of the map's entry at `key`. */
  readAll<T extends Value | undefined>(plain: T, key?: string): T {
    const { schemas } = this.scope;
    if (plain === undefined || schemas === "stored") return plain;
    if (!hasSchema(this.kind)) return plain;
    const onRead = this.#noteRead.bind(this);
    return withSchemas(this, plain, { key, isMigrating: schemas === "migrating", onRead }) as T;
  }

  #noteRead(site: Site, key: string | undefined, stored: Value, read: Value): Value {
    const { scope } = this;
    if (read === stored || !scope.mayWrite || scope.schemas !== "checked") return read;
    return (scope.hiddenColumns ??= new HiddenColumns()).noteRead(site, key, { stored, read });
  }

  /**
   * Returns what to store for a value that user code writes. If that has read the value, the
   * columns that the schema has hidden from it stay.
   * @param given the code's own object, if `value` is a copy of that
   * @throws DataError `invalid_argument` if the field's schema rejects the value, or they cannot stay
   */
  written(value: Value, key?: string, given = value): Value {
    const { schemas, hiddenColumns } = this.scope;
    if (schemas === "migrating") return value;
    const output = writtenWithSchema(this, value, key);
    return hiddenColumns === undefined ? output : hiddenColumns.restore(this, key, output, given);
  }

  /** The name of the entity, for error messages. */
  get entityName(): string {
    return this.scope.entity.name;
  }

  /** Tracks the copies of state values that the handler has read in this turn. */
  get copies(): Copies {
    return (this.scope.copies ??= new Copies());
  }

  /** The field's name and the map keys, joined by dots, for error messages. */
  get label(): string {
    const path = this.path.length === 1 ? this.path[0]! : this.path.join(".");
    return path.slice(path.indexOf("/") + 1);
  }

  /**
   * Creates the error for a handler's invalid use of this field. The message `problem` must not
   * contain values from the state.
   */
  refusal(problem: string): DataError {
    return new DataError("invalid_argument", this.label, problem);
  }

  /**
   * Checks that a map key is a well-formed string within the size limit. It may be empty.
   * @throws DataError `invalid_argument`
   */
  checkKey(key: unknown): asserts key is string {
    if (typeof key !== "string") throw this.refusal(`a key must be a string, not ${typeOf(key)}`);
    const half = unpairedSurrogateAt(key);
    if (half >= 0) throw this.refusal(`a key has an unpaired surrogate at index ${half}`);
    if (fitsUtf8(key, limits.keyBytesMax)) return;
    const most = `${limits.keyBytesMax} bytes of UTF-8`;
    throw this.refusal(`a key must not be longer than ${most}`);
  }
}
