/**
 * What this node does with a call that arrives: run it, pass it on to the primary, or say who owns
 * the key. A forwarded call is not decoded: its input is sent on as the same bytes.
 */
import type { InternalOperation, Operations } from "../operations.ts";
import { isInternalName } from "../registry/internal-name.ts";
import { noBytes } from "../../model/empty.ts";
import { denial, isGranted, type Principal } from "../../model/principal.ts";
import type { NodeId, PartitionId } from "../../model/ids.ts";
import { LatticeError } from "../../model/error.ts";
import { limits } from "../../model/limits.ts";
import type { EntityAddress } from "../turns/entity-address.ts";
import type { Turns } from "../turns/turns.ts";
import type { Registry } from "../registry/registry.ts";
import type { Clock, Span, Timers, Tracer } from "../../platform/platform.ts";
import { spanOf } from "../../platform/traced-call.ts";
import { decideForward } from "../../routing/forward-decision.ts";
import type { CallMessage, FailureMessage, ReplyMessage } from "../../wire/messages.ts";
import type { Routes } from "../cluster/routes.ts";
import type { Links } from "../links/links.ts";
import type { AddressCache } from "./address-cache.ts";
import type { Attempt, Attempts } from "./attempts.ts";
import {
  noCluster,
  noCopy,
  notOwner,
  notServed,
  tooManyForwarded,
  type Named,
} from "./call-refusals.ts";
import type { NodeRequests } from "./node-requests.ts";
import { failureOf, ServedCall, type CallUnderWay, type Origin } from "./served-call.ts";
import { catchUp, emptyReply, NewestReads, withReadFrom, type Copies } from "./newest-read.ts";
import { checkStagesForClients, Pipes, stagesOf, type StageCaller } from "./piped-call.ts";
import { mayHaveCopies, SharedRuns } from "./shared-runs.ts";
import { WaitingCalls, type WaitingCall } from "./waiting-calls.ts";

/**
 * Tells the call server whether this node owns, leads or can serve a partition, and gives access to
 * its replica.
 */
export interface Serving extends Copies {
  /** Whether this node can run the partition's calls, as its primary or in degraded mode. */
  isServing(partition: PartitionId): boolean;
  isOwner(partition: PartitionId): boolean;
  isPrimary(partition: PartitionId): boolean;
  /** The nodes that must return with their stored data before the partition can elect a primary. */
  awaitedNodes(partition: PartitionId): readonly NodeId[];
  /** Gives the partition priority in a failover, because a call is waiting for it. */
  hurry(partition: PartitionId): void;
}

export interface CallServerOptions {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly tracer: Tracer | undefined;
  readonly addresses: AddressCache;
  readonly registry: Registry;
  readonly turns: Turns;
  readonly serving: Serving;
  /** Returns a node that can reach the partition's primary when this node cannot, or "". */
  wayTo(partition: PartitionId): NodeId;
  readonly routes: Routes;
  readonly links: Links;
  readonly attempts: Attempts;
  readonly operations: Operations;
  readonly requests: Pick<NodeRequests, "serve">;
  /** The number of owners per partition, when the cluster has enough nodes. */
  readonly replicas: number;
  readonly caller: StageCaller;
  /** Whether this node has created or found its cluster. */
  hasCluster(): boolean;
  /** Called when a call shows that `node` uses a different routing table. */
  otherTable(node: NodeId): void;
}

export class CallServer {
  readonly #options: CallServerOptions;
  readonly #isLinked = (node: NodeId): boolean => this.#options.links.link(node) !== undefined;
  readonly #shared: SharedRuns;
  /** The calls that wait for their partition to get a primary. */
  readonly waiting: WaitingCalls;
  /** Serves queries that read from several owners (`readFrom: n`). */
  readonly newestReads: NewestReads;
  /** Serves chains of calls (`pipe`). */
  readonly pipes: Pipes;
  /** The number of calls that this node has forwarded since it started. */
  forwardCount = 0;
  /** The number of calls that this node has run since it started. */
  servedCount = 0;
  /** The number of served calls that were retries. */
  retriedCount = 0;

  constructor(options: CallServerOptions) {
    this.#options = options;
    this.#shared = new SharedRuns(options.clock);
    this.newestReads = new NewestReads({
      ...options,
      askHere: (call, origin) => this.serve(call, origin, undefined, options.clock.now()),
    });
    this.pipes = new Pipes({
      ...options,
      run: (call, origin) => this.serve(call, origin, undefined, options.clock.now()),
    });
    this.waiting = new WaitingCalls({
      primaryOf: (partition) => options.routes.primaryOf(partition),
      clock: options.clock,
      timers: options.timers,
      serve: (waiting) => this.#serveWaiting(waiting),
      failed: ({ call, origin, address }, error) => {
        this.#fail(call, origin, error ?? this.unavailable(call, address));
      },
    });
  }

  /**
   * Serves one call and reports its outcome to `origin`, once. Returns the call if it is still
   * running.
   * @param known the entity's address, if it was already looked up
   * @param arrivedAt the monotonic time of arrival, shared by calls that arrive together
   */
  serve(
    call: CallMessage,
    origin: Origin,
    known: EntityAddress | undefined,
    arrivedAt: number,
  ): CallUnderWay | undefined {
    if (this.#internal(call)?.runsOn === "node") return this.#serveRequest(call, origin);
    const address = this.#addressOf(call, origin, known);
    if (address === undefined) return undefined;
    const { opened, partition } = address;
    if (typeof call.metadata.readFrom === "number")
      return this.#read(call, address, origin, arrivedAt);
    const isLed = opened?.isServed === true || this.#options.serving.isPrimary(partition);
    if (isLed || this.#canRead(call, partition) || this.#runsAnywhere(call)) {
      return this.#run(call, address, origin, arrivedAt);
    }
    return this.#routeAnew(call, address, origin);
  }

  /**
   * Checks that the principal may make this call and, if it is a chain of calls (`pipe`), every
   * call in the chain.
   * @throws LatticeError `permission_denied`, `not_found`, `invalid_argument`
   */
  checkGrants(call: CallMessage, principal: Principal): void {
    this.checkGrant(call, principal);
    if (!call.piped) return;
    for (const stage of stagesOf(call).stages) this.checkGrant(stage, principal);
  }

  /** Checks that the principal may call an internal operation, by that operation's own rule. */
  checkInternal(call: CallMessage, principal: Principal): void {
    this.#options.operations.authorize(call, principal);
  }

  /**
   * Whether the call is an ordinary single run of a handler (a turn). A caller on this node can
   * submit such a call directly, bypassing `serve`.
   */
  isTurn(call: Named): boolean {
    return this.#internal(call)?.runsOn !== "key";
  }

  #serveRequest(call: CallMessage, origin: Origin): CallUnderWay | undefined {
    const begin = (from: Origin) => this.#options.requests.serve(call, from);
    return mayHaveCopies(call) ? this.#shared.serve(call, origin, begin) : begin(origin);
  }

  #internal({ operation }: Named): InternalOperation | undefined {
    return isInternalName(operation) ? this.#options.operations.get(operation) : undefined;
  }

  /** Checks that the principal may call one operation. @throws LatticeError `permission_denied`, `not_found` */
  checkGrant(
    { functionName, key, operation }: Pick<CallMessage, "functionName" | "key" | "operation">,
    principal: Principal,
  ): void {
    const permission = this.#options.registry.permissionFor(functionName, operation);
    if (isGranted(principal, permission, functionName, key)) return;
    throw denial(principal, permission, functionName, key);
  }

  #routeAnew(call: CallMessage, address: EntityAddress, origin: Origin): CallUnderWay | undefined {
    this.#options.turns.meter.endGroup();
    const { tableId } = this.#options.routes;
    if (origin.node !== "" && call.tableId !== tableId >>> 0) this.#options.otherTable(origin.node);
    return this.#route(call, address, origin, undefined);
  }

  /** Whether any node can run the call, because its function is stateless. A send needs its key's record. */
  #runsAnywhere({ functionName, operation, metadata }: CallMessage): boolean {
    return !metadata.outbox && this.#options.registry.runsAnywhere(functionName, operation);
  }

  /** Whether the call is a query that this node can answer without being the primary. */
  #canRead(
    { metadata, seen, functionName, operation }: CallMessage,
    partition: PartitionId,
  ): boolean {
    const isCompared = metadata.readFrom === 1;
    if (metadata.readFrom !== "any" && !isCompared) return false;
    if (this.#options.registry.isTransaction(functionName, operation)) return false;
    const { serving } = this.#options;
    if (serving.replica(partition)?.reads.canRead(seen) === true) return true;
    if (seen !== undefined && !isCompared)
      catchUp(serving, partition, seen, this.#options.clock.now());
    return false;
  }

  /**
   * Serves a query with a numeric `readFrom`, either by asking several owners or as one of the
   * owners asked.
   */
  #read(
    call: CallMessage,
    address: EntityAddress,
    origin: Origin,
    arrivedAt: number,
  ): CallUnderWay | undefined {
    const { serving, registry } = this.#options;
    const { partition } = address;
    const { isQuery, isTransaction } = registry.operation(call.functionName, call.operation);
    if (!isQuery || isTransaction === true || this.#runsAnywhere(call)) {
      return this.serve(withReadFrom(call, "primary"), origin, address, arrivedAt);
    }
    if (call.metadata.readFrom === 1) return this.#readHere(call, address, origin, arrivedAt);
    if (!serving.isOwner(partition)) return this.#routeAnew(call, address, origin);
    if (this.#options.attempts.count >= limits.callsPerNodeMax) {
      this.#fail(call, origin, tooManyForwarded(call, this.#options.self));
      return undefined;
    }
    this.#options.turns.meter.endGroup();
    return this.newestReads.begin(call, address, origin);
  }

  /**
   * Answers this owner's part of a multi-owner query from the local copy. It first waits until all
   * log entries that the copy held when the query arrived are committed. Among any majority of
   * owners, at least one answer then includes every write that a majority had acknowledged by that
   * time.
   */
  #readHere(
    call: CallMessage,
    address: EntityAddress,
    origin: Origin,
    arrivedAt: number,
  ): CallUnderWay | undefined {
    const { serving, self } = this.#options;
    const { partition } = address;
    if (call.seen !== undefined) {
      catchUp(serving, partition, call.seen, arrivedAt);
      origin.done(call.id);
      origin.answer(emptyReply(call.id, self));
      return undefined;
    }
    const inFull = { ...call, seen: serving.replica(partition)?.reads.held };
    if (serving.isPrimary(partition) || this.#canRead(inFull, partition)) {
      return this.#run(inFull, address, origin, arrivedAt);
    }
    const held = serving.isOwner(partition)
      ? this.waiting.hold(inFull, origin, address)
      : undefined;
    if (held === undefined) this.#fail(call, origin, this.unavailable(call, address));
    return held;
  }

  /** Tries a waiting call again; returns `waiting` if it still has to wait. */
  #serveWaiting(waiting: WaitingCall): CallUnderWay | undefined {
    const { serving } = this.#options;
    const { origin, address } = waiting;
    const now = this.#options.clock.now();
    const call = waiting.remaining(now);
    if (serving.isPrimary(address.partition) || this.#canRead(call, address.partition)) {
      return this.#run(call, address, origin, now);
    }
    if (call.metadata.readFrom === 1) return waiting;
    return this.#route(call, address, origin, waiting);
  }

  #route(
    call: CallMessage,
    address: EntityAddress,
    origin: Origin,
    waiting: WaitingCall | undefined,
  ): CallUnderWay | undefined {
    const { serving, routes, self } = this.#options;
    const { partition } = address;
    const primary = routes.primaryOf(partition);
    const decision = decideForward({
      hop: call.hop,
      from: origin.node,
      self,
      role: serving.isOwner(partition) ? "owner" : "stranger",
      primary,
      isPrimaryNew: waiting !== undefined && waiting.formerPrimary !== primary,
      way: this.#options.wayTo(partition),
      owners: routes.ownersOf(partition),
      isLinked: this.#isLinked,
    });
    switch (decision.type) {
      case "forward":
        return this.#forward(call, partition, decision.to, origin);
      case "local": {
        if (serving.isServing(partition)) {
          return this.#run(call, address, origin, this.#options.clock.now());
        }
        // A read that any owner can answer should rather go to another one.
        const mayWait = call.metadata.readFrom !== "any";
        const held = waiting ?? (mayWait ? this.waiting.hold(call, origin, address) : undefined);
        if (held === undefined) this.#fail(call, origin, this.unavailable(call, address, mayWait));
        else if (waiting === undefined) serving.hurry(partition);
        return held;
      }
      case "not_owner": {
        const isThere = this.#isLinked(decision.primary);
        const error = isThere ? notOwner(call, self) : this.unavailable(call, address);
        this.#fail(call, origin, error, decision.primary);
        return undefined;
      }
    }
  }

  #run(
    call: CallMessage,
    address: EntityAddress,
    origin: Origin,
    arrivedAt: number,
  ): CallUnderWay | undefined {
    if (call.piped) return this.pipes.begin(call, address, origin);
    const internal = this.#internal(call);
    if (internal?.runsOn === "key") return internal.serve(call, address, origin);
    return mayHaveCopies(call)
      ? this.#submitShared(call, address, origin, arrivedAt)
      : this.#submit(call, address, origin, arrivedAt);
  }

  /** Has a method of its own, because V8 would allocate the closure's context for every call. */
  #submitShared(
    call: CallMessage,
    address: EntityAddress,
    origin: Origin,
    arrivedAt: number,
  ): CallUnderWay | undefined {
    return this.#shared.serve(call, origin, (all) => this.#submit(call, address, all, arrivedAt));
  }

  #submit(
    call: CallMessage,
    address: EntityAddress,
    origin: Origin,
    arrivedAt: number,
  ): CallUnderWay | undefined {
    this.servedCount += 1;
    const { self } = this.#options;
    const served = new ServedCall(call, { address, origin, self, now: arrivedAt });
    if (served.retry) this.retriedCount += 1;
    served.turn = this.#options.turns.submit(served);
    return served.isOver ? undefined : served;
  }

  #forward(
    call: CallMessage,
    partition: PartitionId,
    to: NodeId,
    origin: Origin,
  ): CallUnderWay | undefined {
    const { attempts, self, routes, tracer } = this.#options;
    if (attempts.count >= limits.callsPerNodeMax) {
      this.#fail(call, origin, tooManyForwarded(call, self));
      return undefined;
    }
    this.forwardCount += 1;
    const span = tracer?.begin({
      ...spanOf(call, "client", call.metadata.trace),
      name: "forward",
    });
    const trace = span?.traceparent ?? "";
    const passedOn: CallMessage = {
      ...call,
      metadata: trace === "" ? call.metadata : { ...call.metadata, trace },
      partition,
      tableId: routes.tableId >>> 0,
      hop: call.hop + 1,
    };
    const id = attempts.send(to, passedOn, new ForwardedCall(call.id, origin, self, span));
    if (id === undefined) return undefined;
    return {
      cancel: () => {
        span?.end();
        attempts.cancel(id);
        origin.done(call.id);
      },
      hasNoEffect: () => attempts.inspect(id),
    };
  }

  /**
   * Validates a call's names and returns its address, or fails the call. The partition that the
   * caller states is not trusted.
   */
  #addressOf(
    call: CallMessage,
    origin: Origin,
    known: EntityAddress | undefined,
  ): EntityAddress | undefined {
    const { addresses, registry } = this.#options;
    const { functionName, key, operation } = call;
    try {
      const address = known ?? addresses.of(functionName, key);
      // If the call is served here, its turn looks up the operation. Forwarded calls must not evict
      // others from the registry's cache.
      const isServed = address.opened?.isServed === true;
      const isClients = origin.node === "";
      if (isClients) registry.checkForClients(functionName, operation);
      const isForeign = isClients && !isServed && !isInternalName(operation);
      if (typeof call.metadata.readFrom === "number") registry.operation(functionName, operation);
      // This throws if no node has the operation.
      else if (isForeign) registry.isQuery(functionName, operation);
      if (isForeign && call.piped) checkStagesForClients(call, registry);
      return address;
    } catch (error) {
      if (!(error instanceof LatticeError)) throw error;
      this.#fail(call, origin, error);
      return undefined;
    }
  }

  /**
   * Builds the error that explains why no reachable node can run the call.
   * @param isCrowded whether too many calls are already waiting on this node
   */
  unavailable(call: Named, { partition }: EntityAddress, isCrowded = false): LatticeError {
    const { routes, self, serving } = this.#options;
    const owners = routes.ownersOf(partition);
    const primary = routes.primaryOf(partition);
    if (!serving.isOwner(partition) && !this.#isLinked(primary)) {
      if (!this.#options.hasCluster()) return noCluster(call, self);
      return noCopy(call, self, primary === "" ? owners : [primary]);
    }
    return notServed(call, { self, owners, awaited: serving.awaitedNodes(partition), isCrowded });
  }

  #fail(call: CallMessage, origin: Origin, error: LatticeError, primary: NodeId = ""): void {
    origin.done(call.id);
    origin.answer(failureOf(call.id, error, this.#options.self, primary));
  }
}

/** Passes the answer of the node that ran the call back to the sender. */
export class ForwardedCall implements Attempt {
  readonly #id: number;
  readonly #origin: Origin;
  readonly #self: NodeId;
  readonly #span: Span | undefined;

  constructor(id: number, origin: Origin, self: NodeId, span: Span | undefined) {
    this.#id = id;
    this.#origin = origin;
    this.#self = self;
    this.#span = span;
  }

  answered(message: ReplyMessage | FailureMessage): void {
    this.#span?.end();
    this.#origin.done(this.#id);
    this.#origin.answer({ ...message, id: this.#id });
  }

  linkLost(node: NodeId): void {
    this.#span?.end();
    this.#origin.done(this.#id);
    this.#origin.answer({
      type: "failure",
      id: this.#id,
      code: "indeterminate",
      message: `the link from ${this.#self} to ${node} broke while the call was there`,
      indeterminate: true,
      retryAfterMs: 0,
      node: this.#self,
      primary: "",
      call: "",
      data: noBytes,
    });
  }
}
