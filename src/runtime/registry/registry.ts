/**
 * The functions of this node, by name, and their operations, prepared once so that a call costs two
 * map lookups. Definitions do not know their names; the registry does, so it can resolve
 * `ctx.get(shop)` to "shop".
 */
import { connectorKindOf } from "../../definition/connector.ts";
import type { Connections } from "../../definition/define-function.ts";
import { callbacksOf, checkFunctionSet, codeOf, routesIn } from "../../definition/function-set.ts";
import type { OwnAcks, WhenSplit } from "../../model/acks.ts";
import { LatticeError } from "../../model/error.ts";
import type { NodeId } from "../../model/ids.ts";
import type { Permission } from "../../model/principal.ts";
import {
  isFunctionDefinition,
  type AnyFunction,
  type Functions,
  type Operation,
  type Operations,
} from "../../definition/function-definition.ts";
import type { FunctionSettings } from "../../definition/function-options.ts";
import { operationNotFound, type OperationNames } from "../../definition/calling/handle.ts";
import { schemaOf } from "../../definition/handler.ts";
import { isForOperators, isMarkedInternal } from "../../definition/internal.ts";
import type { Shape } from "../../definition/kinds.ts";
import { didYouMean, quote } from "../../definition/checks/known-names.ts";
import type { StandardSchema } from "../../definition/checks/standard-schema.ts";
import type { Code } from "../../state/envelope/code-version.ts";
import { describedKind, tagOf } from "../../state/crdt/field-tag.ts";
import type { FunctionListing, FunctionOfNode } from "./function-listing.ts";
import { isInternalName } from "./internal-name.ts";
import { OtherFunctions } from "./other-functions.ts";
import { UserCode } from "./user-code.ts";
import { isTransaction } from "../../definition/transaction.ts";

/** The number that encodes `acks: "all"` on the wire. */
const allOwners = 255;
/** The retry delay for a call to a function that only other nodes have, as during a deploy. */
const elsewhereRetryMs = 100;

export class Registry {
  readonly userCode = new UserCode();
  /** Whether the node has yet to load the deployed code, which may differ from these functions. */
  isProvisional = false;
  /** The name of the function that `defineRoutes` has made, if there is one. */
  routesName: string | undefined;
  #functions: ReadonlyMap<string, RegisteredFunction>;
  /**
   * The names of all operations that any function hides from clients. For most calls, one lookup in
   * this set shows that the operation is not hidden.
   */
  #hidden: ReadonlySet<string>;
  readonly #showsStates: boolean;
  /** The functions that other nodes have reported. */
  readonly #others = new OtherFunctions();
  /**
   * The name of each function definition. Replaced definitions keep their names, because running
   * handlers still refer to them.
   */
  readonly #names = new WeakMap<AnyFunction, string>();
  readonly #rollbackCounts = new Map<string, number>();

  /**
   * Registers a node's functions.
   * @param showsStates the default of `watchState`: whether clients may watch a function's whole
   *   state
   * @throws LatticeError `invalid_argument` for an invalid name, a value that did not come from
   *   `defineFunction`, or one definition under two names
   */
  constructor(functions: Functions, showsStates = true) {
    this.#showsStates = showsStates;
    this.#functions = registerAll(functions, this.userCode);
    this.#hidden = this.#hiddenNames();
    this.routesName = routesIn(functions)[0];
    this.learnNames(functions);
  }

  /**
   * Checks that these functions can replace the current ones.
   * @throws LatticeError `invalid_argument` for invalid definitions; `failed_precondition` if a
   *   state field changes its kind, which would make its data unreachable
   */
  checkReplacement(functions: Functions): void {
    for (const { name, shape } of registerAll(functions, this.userCode).values()) {
      const present = this.#functions.get(name);
      if (present !== undefined) checkKinds(name, present.shape, shape);
    }
  }

  /**
   * Replaces all definitions. Existing state is matched by function and field name.
   * @throws LatticeError `invalid_argument` for invalid definitions, and then nothing is replaced
   */
  replace(functions: Functions): void {
    const next = registerAll(functions, this.userCode);
    for (const [name, old] of this.#functions) {
      old.isReplaced = true;
      if ((next.get(name)?.code.version ?? Infinity) < old.code.version)
        this.#rollbackCounts.set(name, this.rollbackCountOf(name) + 1);
    }
    this.#functions = next;
    this.#hidden = this.#hiddenNames();
    this.routesName = routesIn(functions)[0];
    this.learnNames(functions);
  }

  /** How often this process has gone back to a lower `version` of a function. */
  rollbackCountOf(functionName: string): number {
    return this.#rollbackCounts.get(functionName) ?? 0;
  }

  /**
   * Records another node's functions. Calls to those that this node lacks fail with `unavailable`
   * instead of `not_found`.
   */
  learnOthers(node: NodeId, functions: readonly FunctionOfNode[]): void {
    this.#others.learn(node, functions);
    this.#hidden = this.#hiddenNames();
  }

  /**
   * Forgets the functions of nodes that will not return. Returns whether any node was forgotten.
   */
  forgetOthers(isGone: (node: NodeId) => boolean): boolean {
    const gone = [...this.#others.nodes].filter(isGone);
    for (const node of gone) this.#others.forget(node);
    if (gone.length > 0) this.#hidden = this.#hiddenNames();
    return gone.length > 0;
  }

  /** The names of this node's functions, in the order in which they were registered. */
  get names(): readonly string[] {
    return [...this.#functions.keys()];
  }

  /** Whether calls of this function can run here. */
  has(functionName: string): boolean {
    return this.#functions.has(functionName);
  }

  /**
   * Returns a function's `whenSplit` setting: whether to serve or refuse calls without a majority.
   * If this node lacks the function, it returns "serve". That default is safe, because the
   * partition's owners still enforce the real setting.
   */
  whenSplitOf(functionName: string): WhenSplit {
    return this.#functions.get(functionName)?.settings.whenSplit ?? "serve";
  }

  /** Returns a function's `deadlineMs` setting, or `undefined` if this node lacks the function. */
  deadlineMsOf(functionName: string): number | undefined {
    return this.#functions.get(functionName)?.settings.deadlineMs;
  }

  /** Whether this node has the function, and it has no state. */
  isStateless(functionName: string): boolean {
    return this.#functions.get(functionName)?.isStateless === true;
  }

  hasOperation(functionName: string, operation: string): boolean {
    return this.#functions.get(functionName)?.operations.has(operation) === true;
  }

  /**
   * Looks up a function by name.
   * @throws LatticeError `not_found`, with the names that exist; `unavailable` if another node has
   *   it
   */
  find(functionName: string): RegisteredFunction {
    const found = this.#functions.get(functionName);
    if (found !== undefined) return found;
    const node = this.#others.whoHas(functionName);
    if (node !== undefined) throw elsewhere(functionName, quote(functionName), node);
    const names = [...this.#functions.keys()];
    const exist = names.length === 0 ? "it has none" : `it has ${names.join(", ")}`;
    throw new LatticeError(
      "not_found",
      `no function ${quote(functionName)} on this node${didYouMean(functionName, names)}; ${exist}`,
      { function: functionName.slice(0, 128) },
    );
  }

  /**
   * Looks up a handler or query by name.
   * @throws LatticeError `not_found`, with the names that exist; `unavailable` if another node has
   *   it
   */
  operation(functionName: string, operation: string): RegisteredOperation {
    const registered = this.find(functionName);
    const found = registered.operations.get(operation);
    if (found !== undefined) return found;
    const node = this.#others.whoHas(functionName, operation);
    if (node !== undefined)
      throw elsewhere(functionName, `${functionName} ${quote(operation)}`, node);
    throw operationNotFound(functionName, operation, registered);
  }

  /**
   * Checks that an operation is not hidden from clients, before a client's call or watch is served.
   * A hidden operation gets the same error as a missing one, as it does in the client library.
   * @throws LatticeError `not_found`, with the operations that clients can call
   */
  checkForClients(functionName: string, operation: string): void {
    if (this.#hidden.size === 0 || !this.#hidden.has(operation)) return;
    const here = this.#functions.get(functionName);
    const found = here?.operations.get(operation);
    const isHidden =
      found === undefined ? this.#others.hides(functionName, operation) : !found.isForClients;
    if (!isHidden) return;
    const names = here?.forClients ?? { handlers: [], queries: [] };
    throw operationNotFound(functionName, operation, names, " for clients");
  }

  /**
   * Whether an operation is a query, even if only other nodes have it.
   * @throws LatticeError `not_found` if no node has it
   */
  isQuery(functionName: string, operation: string): boolean {
    const here = this.#functions.get(functionName)?.operations.get(operation);
    if (here !== undefined) return here.isQuery;
    const node = this.#others.whoHas(functionName, operation);
    return node === undefined
      ? this.operation(functionName, operation).isQuery
      : this.#others.isQuery(functionName, operation);
  }

  /**
   * Returns the permission that a client needs to call an operation.
   * @throws LatticeError `not_found` if no node has the operation
   */
  permissionFor(functionName: string, operation: string): Permission {
    const here = this.#functions.get(functionName)?.operations.get(operation);
    if (here?.permission !== undefined) return here.permission;
    return this.isQuery(functionName, operation) ? "query" : "call";
  }

  /** Whether clients may be shown the whole state of a function, or a field of it. */
  showsState(functionName: string): boolean {
    return this.find(functionName).settings.watchState ?? this.#showsStates;
  }

  /**
   * Checks that clients may see a function's whole state.
   * @throws LatticeError `permission_denied`, with the queries to watch instead
   */
  checkStateForClients(functionName: string): void {
    if (this.showsState(functionName)) return;
    const { queries } = this.find(functionName).forClients;
    const advice = queries.length === 0 ? "it has no queries" : `it has ${queries.join(", ")}`;
    throw new LatticeError(
      "permission_denied",
      "without watchState: true, or credentials with the grants observe and operate, " +
        `clients cannot watch the whole state of ${functionName}: watch a query; ${advice}`,
      { function: functionName },
    );
  }

  /**
   * Whether a call can run on any node, because its function is stateless and the operation is neither
   * internal nor a transaction.
   */
  runsAnywhere(functionName: string, operation: string): boolean {
    const registered = this.#functions.get(functionName);
    if (registered?.isStateless !== true || isInternalName(operation)) return false;
    const found = registered.operations.get(operation);
    return found === undefined || !needsKey(found);
  }

  isTransaction(functionName: string, operation: string): boolean {
    return this.#functions.get(functionName)?.operations.get(operation)?.isTransaction === true;
  }

  /**
   * The name of a definition, for `ctx.get` and `ctx.send`.
   * @throws LatticeError `invalid_argument` for a definition that this node does not have.
   */
  nameOf(definition: AnyFunction): string {
    const name = this.#names.get(definition);
    if (name !== undefined) return name;
    throw new LatticeError(
      "invalid_argument",
      isFunctionDefinition(definition)
        ? "the node was started without this function: add it to `functions`"
        : "ctx.get and ctx.send take a function's definition, not its name",
    );
  }

  /** Lists the functions with their fields and operations, for display. */
  summary(): readonly FunctionSummary[] {
    return [...this.#functions.values()].map((registered) => {
      const { name, isStateless, forClients, shape } = registered;
      const internal = internalNames(registered);
      // A connector's internal fields differ between releases, although the user's code is the same.
      const isConnector = connectorKindOf(registered.definition) !== undefined;
      const fields = Object.keys(shape).filter((field) => !(isConnector && isInternalName(field)));
      return { name, isStateless, fields, ...forClients, internal };
    });
  }

  /**
   * Describes this node's functions for other nodes.
   * @param acksDefault the `acks` of functions that set none
   */
  ofThisNode(acksDefault: OwnAcks): readonly FunctionOfNode[] {
    return [...this.#functions.values()].map((registered) => ({
      name: registered.name,
      ...registered.forClients,
      // A node that lacks the function cannot check for the grant `operate`, so it must hide these.
      internal: [...internalNames(registered), ...operatorNames(registered)],
      whenSplit: registered.settings.whenSplit,
      acks: acksNumber(registered.settings.acks ?? acksDefault),
      deadlineMs: registered.settings.deadlineMs,
      stateless: registered.isStateless,
      ...(registered.isStateless && keyedHandlers(registered)),
    }));
  }

  /**
   * Lists the cluster's functions for clients that lack the definitions. It includes those that
   * only other nodes have, because any node may end up running a call.
   */
  catalogue(acksDefault: OwnAcks): readonly FunctionListing[] {
    const listings = new Map<string, FunctionListing>();
    for (const list of [this.ofThisNode(acksDefault), ...this.#others.lists]) {
      for (const { internal: _, ...listing } of list) {
        const known = listings.get(listing.name);
        listings.set(listing.name, known === undefined ? listing : joined(known, listing));
      }
    }
    return [...listings.values()];
  }

  #hiddenNames(): ReadonlySet<string> {
    const lists = [this.ofThisNode("all"), ...this.#others.lists];
    return new Set(lists.flat().flatMap(({ internal }) => internal));
  }

  /** Lets `nameOf` resolve these definitions, even if they never run here. */
  learnNames(functions: Functions): void {
    for (const [name, definition] of Object.entries(functions)) this.#names.set(definition, name);
  }
}

/** One function, prepared for calls. */
export interface RegisteredFunction {
  readonly name: string;
  readonly shape: Shape;
  readonly isStateless: boolean;
  readonly settings: FunctionSettings;
  readonly code: Code;
  /** Whether a deploy has replaced this code. No further turn begins with it. */
  isReplaced: boolean;
  /** Identifies the hooks that the function needs, or is -1 until `HookLists.of` has chosen them. */
  hookChoice: number;
  /**
   * The user's definition, from which features read their settings. It is empty for a function that
   * this node lacks.
   */
  readonly definition: Partial<AnyFunction> & Connections;
  /**
   * Lets features run the definition's callbacks under the watchdog, which quarantines code that
   * hangs or crashes the process.
   */
  readonly userCode: UserCode;
  readonly handlers: readonly string[];
  readonly queries: readonly string[];
  /** The names of the handlers and queries that clients can call. */
  readonly forClients: OperationNames;
  readonly operations: ReadonlyMap<string, RegisteredOperation>;
}

export interface RegisteredOperation {
  readonly function: RegisteredFunction;
  readonly name: string;
  readonly isQuery: boolean;
  /**
   * Whether the operation is built in rather than user code. If so, `run` receives the entity's
   * mutable `Draft` and the `Turn` that represents the running call.
   */
  readonly isInternal: boolean;
  /** Whether clients can call the operation. False if it is built in or marked with `internal`. */
  readonly isForClients: boolean;
  /** The permission that a client needs to call the operation. Built-in operations have none. */
  readonly permission?: Permission | undefined;
  /** Whether the operation may write to a key that has no state yet. */
  readonly mayCreate: boolean;
  /** Whether the operation goes ahead of the calls that are queued for its key. */
  readonly isUrgent?: boolean;
  /**
   * Whether the operation is housekeeping. Callers need not wait behind it, and it does not count as
   * a use of the key for `ttlMs` or `cache`.
   */
  readonly isUpkeep?: boolean;
  /** Whether the operation is a root from its beginning, unless it is called within a transaction. */
  readonly isTransaction?: boolean;
  /** Whether its code is wrapped in `transaction`. */
  readonly isWrapped?: boolean;
  /** Whether it is a root from its beginning, or a run of it has become one. */
  mayBeRoot?: boolean;
  /** Whether the operation runs on a key that an intent has locked. It must then change nothing. */
  readonly passesIntents?: boolean;
  readonly run: (ctx: unknown, input: unknown) => unknown;
  readonly schema: StandardSchema | undefined;
  /**
   * The number of consecutive quick runs of this operation. After enough of them, `TurnMeter` times
   * several runs together, to save clock readings.
   */
  quickRuns: number;
}

export interface FunctionSummary {
  readonly name: string;
  readonly isStateless: boolean;
  /** The names of the function's state fields. */
  readonly fields: readonly string[];
  /** The names of the handlers that clients can call. */
  readonly handlers: readonly string[];
  readonly queries: readonly string[];
  /** The names of the handlers and queries that functions can call but clients cannot. */
  readonly internal: readonly string[];
}

function registerAll(
  functions: Functions,
  userCode: UserCode,
): ReadonlyMap<string, RegisteredFunction> {
  checkFunctionSet(functions);
  return new Map(
    Object.entries(functions).map(([name, one]) => [name, register(name, one, userCode)]),
  );
}

function checkKinds(name: string, present: Shape, wanted: Shape): void {
  for (const [field, kind] of Object.entries(wanted)) {
    const before = present[field];
    if (before === undefined) continue;
    if (tagOf(before, field) === tagOf(kind, field)) continue;
    throw new LatticeError(
      "failed_precondition",
      `${name}.state.${field} has become ${describedKind(kind)}, but holds ${describedKind(before)}: give ` +
        "the new field another name and fill it in migrate, or start the cluster anew",
      { function: name },
    );
  }
}

function register(
  name: string,
  definition: AnyFunction & Connections,
  userCode: UserCode,
): RegisteredFunction {
  const operations = new Map<string, RegisteredOperation>();
  const registered: RegisteredFunction = {
    name,
    shape: definition.state,
    isStateless: definition.isStateless,
    settings: definition.settings,
    code: codeOf(definition),
    isReplaced: false,
    hookChoice: -1,
    definition,
    userCode,
    handlers: Object.keys(definition.handlers),
    queries: Object.keys(definition.queries),
    forClients: {
      handlers: namesForClients(definition.handlers),
      queries: namesForClients(definition.queries),
    },
    operations,
  };
  const add = (name: string, isQuery: boolean, run: Operation): void => {
    const isWrapped = isTransaction(run);
    operations.set(name, {
      function: registered,
      name,
      isQuery,
      isInternal: false,
      isForClients: !isMarkedInternal(run) && !isInternalName(name),
      permission: isQuery ? "query" : permissionToCall(run),
      mayCreate: !isQuery && !isInternalName(name),
      isUpkeep: false,
      run: run as RegisteredOperation["run"],
      isTransaction: isWrapped,
      isWrapped,
      mayBeRoot: isWrapped,
      schema: schemaOf(run),
      quickRuns: 0,
    });
  };
  const { handlers, queries } = definition;
  for (const [operation, run] of Object.entries(handlers)) add(operation, false, run);
  for (const [operation, run] of Object.entries(queries)) add(operation, true, run);
  for (const [operation, run] of callbacksOf(definition)) add(operation, false, run);
  return registered;
}

/**
 * Whether an operation runs at its key's primary. Without state only a handler's transaction does,
 * whose key stores its decision and the record of its call.
 */
export function needsKey({ function: of, isTransaction, isQuery }: RegisteredOperation): boolean {
  return !of.isStateless || (isTransaction === true && !isQuery);
}

function keyedHandlers({ forClients, operations }: RegisteredFunction): { keyed?: string[] } {
  const keyed = forClients.handlers.filter((name) => needsKey(operations.get(name)!));
  return keyed.length === 0 ? {} : { keyed };
}

function permissionToCall(handler: Operation): Permission {
  return isForOperators(handler) ? "operate" : "call";
}

function operatorNames({ handlers, operations }: RegisteredFunction): readonly string[] {
  return handlers.filter((name) => operations.get(name)!.permission === "operate");
}

function namesForClients(operations: Operations): readonly string[] {
  return Object.keys(operations).filter((name) => !isMarkedInternal(operations[name]));
}

function internalNames({ handlers, queries, forClients }: RegisteredFunction): readonly string[] {
  const callable = new Set([...forClients.handlers, ...forClients.queries]);
  return [...handlers, ...queries].filter((operation) => !callable.has(operation));
}

/** Merges two listings of a function: the settings of the first, and the operations of both. */
function joined(one: FunctionListing, other: FunctionListing): FunctionListing {
  const known = new Set([...one.handlers, ...one.queries]);
  const isNew = (operation: string): boolean => !known.has(operation);
  return {
    ...one,
    handlers: [...one.handlers, ...other.handlers.filter(isNew)],
    queries: [...one.queries, ...other.queries.filter(isNew)],
  };
}

/**
 * The retryable error for a function or operation that only another node has, as during a deploy.
 */
function elsewhere(functionName: string, what: string, node: NodeId): LatticeError {
  return new LatticeError(
    "unavailable",
    `${what} is not in the functions of this node, but in those of ${node}; nothing took effect: try ` +
      "again when all nodes run the same version",
    { function: functionName, retryAfterMs: elsewhereRetryMs },
  );
}

function acksNumber(acks: OwnAcks): number {
  if (typeof acks === "string") return allOwners;
  return acks === 1 ? 0 : acks;
}
