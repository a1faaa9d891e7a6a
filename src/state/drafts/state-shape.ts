/**
 * Compiles a function's `state` definition for fast access, into field keys and a factory for
 * `ctx.state`. A turn creates drafts only for the fields it uses.
 */
import type { Shape } from "../../definition/kinds.ts";
import { didYouMean } from "../../definition/checks/known-names.ts";
import { DataError } from "../../model/data-error.ts";
import type { Value } from "../../model/value.ts";
import { CellDraft } from "./cell-draft.ts";
import { CounterDraft } from "./counter-draft.ts";
import { handleOf, Place, type DraftNode } from "./draft-node.ts";
import { ElementsDraft } from "./elements-draft.ts";
import { printing } from "./field-handle.ts";
import { fieldKey, tagOf } from "../crdt/field-tag.ts";
import { MapDraft } from "./map-draft.ts";
import { removalAt } from "../crdt/removal.ts";
import { checkKind, otherKeysOf, storedOtherwise, type FieldShape } from "../other-kinds.ts";
import type { OperationList } from "../operation-list.ts";
import { recordOf } from "../crdt/plain-node.ts";
import type { Scope } from "./scope.ts";
import { SharedDraft } from "./shared-draft.ts";
import { TableDraft } from "./table-draft.ts";

export interface StateShape {
  readonly fields: readonly FieldShape[];
  /** Creates the `ctx.state` object, backed by the given field drafts. */
  stateOf(nodes: FieldDrafts, isWritable: boolean): object;
}

/** Caches compiled state definitions, so that each is compiled only once. */
const compiled = new WeakMap<Shape, StateShape>();

/**
 * Compiles a function's `state` definition, and caches the result.
 * @throws LatticeError `invalid_argument` for an unsupported kind
 */
export function stateShape(shape: Shape): StateShape {
  let ready = compiled.get(shape);
  if (ready === undefined) {
    ready = compile(shape);
    compiled.set(shape, ready);
  }
  return ready;
}

/** The field drafts of one turn, made when first used. Many turns use only one field. */
export class FieldDrafts {
  readonly scope: Scope;
  readonly #shape: StateShape;
  #only: DraftNode | undefined = undefined;
  #onlyIndex = 0;
  /** The drafts by field index, allocated once the turn uses a second field. */
  #nodes: (DraftNode | undefined)[] | undefined = undefined;

  constructor(scope: Scope, shape: StateShape) {
    this.scope = scope;
    this.#shape = shape;
  }

  at(index: number): DraftNode {
    if (this.#nodes !== undefined) return (this.#nodes[index] ??= this.#make(index));
    if (this.#only === undefined) {
      this.#onlyIndex = index;
      this.#only = this.#make(index);
    } else if (this.#onlyIndex !== index) {
      this.#nodes = new Array<DraftNode | undefined>(this.#shape.fields.length);
      this.#nodes[this.#onlyIndex] = this.#only;
      return (this.#nodes[index] = this.#make(index));
    }
    return this.#only;
  }

  /** The plain values of all fields, with the turn's changes. */
  plain(): Value {
    return recordOf(this.#shape.fields.map(({ name }, index) => [name, this.at(index).plain()]));
  }

  /** Whether any field holds something, be it of another kind. */
  get isAnyPresent(): boolean {
    const { isBlank, entity } = this.scope;
    return this.#shape.fields.some(
      (field, index) =>
        (!isBlank && storedOtherwise(entity, field) !== undefined) || this.at(index).isPresent,
    );
  }

  /** The fields that this turn has accessed so far, with their drafts. */
  used(): readonly (readonly [FieldShape, DraftNode])[] {
    const { fields } = this.#shape;
    if (this.#only === undefined) return [];
    if (this.#nodes === undefined) return [[fields[this.#onlyIndex]!, this.#only]];
    return this.#nodes.flatMap((node, index) =>
      node === undefined ? [] : [[fields[index]!, node] as const],
    );
  }

  /** How many bytes this turn adds to the entity's tables. */
  tableGrowth(): number {
    let bytes = 0;
    for (const [, node] of this.used()) if (node instanceof TableDraft) bytes += node.growth;
    return bytes;
  }

  /** Discards this turn's changes to all fields. */
  reset(): void {
    if (this.#nodes === undefined) this.#only?.reset();
    else for (const node of this.#nodes) node?.reset();
  }

  /** Appends the turn's operations, field by field. */
  collect(operations: OperationList, sequence: number): void {
    const start = operations.count;
    if (this.#nodes === undefined) this.#only?.collect(operations, sequence);
    else for (const node of this.#nodes) node?.collect(operations, sequence);
    let field: string | undefined;
    for (let at = start, end = operations.count; at < end; at++) {
      const operation = operations.at(at);
      if (operation.type === "remove" && operation.path[0] !== field)
        this.#removeOtherKinds(operations, (field = operation.path[0]!));
    }
  }

  /** A field that becomes empty would otherwise count as one that is stored as another kind. */
  #removeOtherKinds(operations: OperationList, field: string): void {
    const { scope } = this;
    for (const other of otherKeysOf(scope.entity, field)) {
      const removal = removalAt(scope, [other], scope.committed(other));
      if (removal !== undefined) operations.push(removal);
    }
  }

  #make(index: number): DraftNode {
    const field = this.#shape.fields[index]!;
    const { kind, path } = field;
    const { isBlank, entity, document } = this.scope;
    const isMissing = !isBlank && entity.contents.get(path[0]!) === undefined;
    if (isMissing) checkKind(entity, field, document?.working.document);
    return makeDraft(new Place(this.scope, kind, path, undefined));
  }
}

function makeDraft(place: Place): DraftNode {
  switch (place.kind.kind) {
    case "counter":
      return new CounterDraft(place);
    case "map":
      return new MapDraft(place, makeDraft);
    case "set":
    case "value-map":
    case "record":
      return new ElementsDraft(place);
    case "table":
      return new TableDraft(place);
    case "text":
    case "list":
    case "document":
      return new SharedDraft(place);
    case "register":
    case "flag":
    case "max":
    case "min":
      return new CellDraft(place);
  }
}

function compile(shape: Shape): StateShape {
  const fields = Object.entries(shape).map(([name, kind]) => ({
    name,
    kind,
    path: [fieldKey(tagOf(kind, name), name)],
  }));
  const traps = trapsOf(fields);
  return { fields, stateOf: (nodes, isWritable) => new Proxy(new State(nodes, isWritable), traps) };
}

/** The target of the `ctx.state` proxy. */
export class State {
  readonly #nodes: FieldDrafts;
  readonly #isWritable: boolean;

  constructor(nodes: FieldDrafts, isWritable: boolean) {
    this.#nodes = nodes;
    this.#isWritable = isWritable;
  }

  static field(state: State, index: number): unknown {
    state.#nodes.scope.checkReadable();
    return handleOf(state.#nodes.at(index), state.#isWritable);
  }

  toJSON(): Value {
    this.#nodes.scope.checkReadable();
    return this.#nodes.plain();
  }
}
Object.setPrototypeOf(State.prototype, printing);

/**
 * The proxy traps of `ctx.state`. Fields must be own properties for `{ ...ctx.state }` and
 * `Object.keys`, and a proxy is cheaper than defining them in every turn.
 */
function trapsOf(fields: readonly FieldShape[]): ProxyHandler<State> {
  const names = fields.map(({ name }) => name);
  const indexes = new Map<string | symbol, number>(names.map((name, index) => [name, index]));
  const refuse = (_: State, name: string | symbol): never => {
    const problem = indexes.has(name)
      ? "a field cannot be assigned or deleted; use its methods, such as add(n) or set(value)"
      : `the state has no such field${didYouMean(String(name), names)}; declare it in \`state\``;
    throw new DataError("invalid_argument", `ctx.state.${String(name)}`, problem);
  };
  return {
    get(state, name): unknown {
      const index = indexes.get(name);
      if (index !== undefined) return State.field(state, index);
      return name === "toJSON" ? () => state.toJSON() : Reflect.get(state, name);
    },
    has: (state, name) => indexes.has(name) || name in state,
    ownKeys: () => names,
    getOwnPropertyDescriptor(state, name) {
      const index = indexes.get(name);
      if (index === undefined) return undefined;
      return {
        get: () => State.field(state, index),
        enumerable: true,
        configurable: true,
      };
    },
    set: refuse,
    defineProperty: refuse,
    deleteProperty: (state, name) => !indexes.has(name) || refuse(state, name),
  };
}
