/**
 * Assigns calls to node links, in the order in which the calls were made. A call is sent at once if
 * its link has room, and is otherwise queued for that link. While no node can be reached, calls
 * wait in a shared queue.
 */
import { metadataOfCall, type CallMetadata } from "../model/call-metadata.ts";
import { nextHybridTime } from "../model/time.ts";
import type { PartitionId } from "../model/ids.ts";
import type { Random } from "../model/random.ts";
import type { Clock } from "../platform/platform.ts";
import type { CallEngine } from "../routing/call-engine.ts";
import type { RoutingTable } from "../routing/routing-table.ts";
import type { SessionPositions } from "../routing/session-positions.ts";
import { CallLine } from "./call-line.ts";
import type { ClusterTime } from "./cluster-time.ts";
import type { NodeLink } from "./node-link.ts";
import type { NodeLinks } from "./node-links.ts";
import type { PendingCall } from "./pending-call.ts";

export interface CallDispatchOptions {
  readonly clock: Clock;
  readonly table: RoutingTable;
  readonly links: NodeLinks;
  readonly engine: CallEngine<PendingCall, number>;
  readonly clusterTime: ClusterTime;
  /** The caller id of this client. */
  readonly caller: string;
  readonly session: SessionPositions | undefined;
  readonly random: Random;
}

export class CallDispatch {
  readonly #clock: Clock;
  readonly #table: RoutingTable;
  readonly #links: NodeLinks;
  readonly #engine: CallEngine<PendingCall, number>;
  readonly #clusterTime: ClusterTime;
  readonly #caller: string;
  readonly #session: SessionPositions | undefined;
  readonly #random: Random;
  /** The calls queued for each link until it finishes its handshake or has capacity. */
  readonly #lines = new Map<NodeLink, CallLine>();
  /** Calls for which no node can be reached now. */
  readonly #parked = new CallLine(undefined);

  constructor(options: CallDispatchOptions) {
    const { clock, table, links, engine, clusterTime, caller, session, random } = options;
    this.#clock = clock;
    this.#table = table;
    this.#links = links;
    this.#engine = engine;
    this.#clusterTime = clusterTime;
    this.#caller = caller;
    this.#session = session;
    this.#random = random;
  }

  /** Sends a call to the best node there is, or lets it wait for one. */
  send(call: PendingCall, now: number): void {
    const mustPark = !this.#parked.isEmpty && !this.#links.isConnected;
    const link = mustPark ? undefined : this.#linkFor(call);
    if (link === undefined) {
      this.#links.hurry();
      this.#parked.push(call);
      return;
    }
    call.toPrimary = !call.isStateless && this.#links.isPrimary(call.partition, link);
    this.sendTo(call, link, now);
  }

  /** Sends a call over this link, or queues it until there is room. */
  sendTo(call: PendingCall, link: NodeLink, now: number): void {
    call.link = link;
    // Fast path: most of the time nothing waits anywhere.
    const line = this.#lines.size === 0 ? undefined : this.#lines.get(link);
    if (line !== undefined) line.push(call);
    else if (link.hasRoom) this.#write(call, link, now);
    else this.#lineOf(link).push(call);
  }

  /**
   * Chooses the link for a call. A query that any owner may answer first goes to a random owner.
   */
  #linkFor(call: PendingCall): NodeLink | undefined {
    const { partition, tried } = call;
    if (call.isStateless) return this.#links.nextReady(tried);
    const owner = call.readsAny && tried.length === 0 ? this.#anyOwner(partition) : undefined;
    return owner ?? this.#links.route(partition, tried);
  }

  #anyOwner(partition: PartitionId): NodeLink | undefined {
    return this.#links.routeToAny(partition, this.#random);
  }

  /** Sends the calls queued for a link that has capacity again. */
  drained(link: NodeLink): void {
    const line = this.#lines.size === 0 ? undefined : this.#lines.get(link);
    if (line === undefined) return;
    const now = this.#clock.now();
    while (link.hasRoom) {
      const call = line.next();
      if (call === undefined) {
        this.#lines.delete(link);
        return;
      }
      this.#write(call, link, now);
    }
  }

  /** Chooses anew the nodes for the calls that are queued for a link. */
  reroute(link: NodeLink, now: number): void {
    const queued: PendingCall[] = [];
    this.#empty(link, queued);
    for (const call of queued) if (!call.isOver) this.send(call, now);
  }

  /** Drops the queue of a lost link. The caller must reroute the queued calls. */
  forget(link: NodeLink): void {
    this.#lines.delete(link);
  }

  /** Reroutes the calls that wait for any node, or for a link that is too slow to open. */
  routesChanged(): void {
    if (!this.#links.isConnected) return;
    const moving: PendingCall[] = [];
    empty(this.#parked, moving);
    for (const link of [...this.#lines.keys()]) {
      if (!link.isReady && !link.isPromising) this.#empty(link, moving);
    }
    // Moved calls and those already waiting at their new link are sent in order of age.
    for (const link of [...this.#lines.keys()]) {
      if (!link.isReady) continue;
      if (moving.length > 0) this.#empty(link, moving);
      else this.drained(link);
    }
    moving.sort((a, b) => a.sequence - b.sequence);
    const now = this.#clock.now();
    for (const call of moving) if (!call.isOver) this.send(call, now);
  }

  #lineOf(link: NodeLink): CallLine {
    const line = new CallLine(link);
    this.#lines.set(link, line);
    return line;
  }

  #empty(link: NodeLink, into: PendingCall[]): void {
    const line = this.#lines.get(link);
    if (line !== undefined) empty(line, into);
    this.#lines.delete(link);
  }

  close(): void {
    empty(this.#parked, []);
    this.#lines.clear();
  }

  #write(call: PendingCall, link: NodeLink, now: number): void {
    const { request, attempts } = call;
    call.isSent = true;
    call.wasSent = true;
    link.send({
      type: "call",
      id: call.id,
      partition: call.partition,
      tableId: this.#table.tableId >>> 0,
      hop: 1,
      functionName: request.functionName,
      key: request.key,
      operation: request.operation,
      metadata: this.#metadataOf(call, now),
      timeoutMs: Math.max(1, Math.ceil(call.deadlineAt - now)),
      received: call.number === 0 ? 0 : this.#engine.received(call),
      settled: call.number === 0 ? 0 : this.#engine.settled,
      order: this.#engine.orderOf(call, this.#caller),
      retry: attempts?.mayHaveRun === true,
      degradedAllowed: call.degradedAllowed,
      piped: request.laterStages !== undefined,
      seen: this.#session?.seenOf(call.partition),
      input: call.input,
    });
    link.noteSent(call.input.length);
  }

  #metadataOf(call: PendingCall, now: number): CallMetadata {
    if (call.endsAt === 0 && call.isProtected) call.endsAt = this.#clusterTime.at(call.deadlineAt);
    const { number, endsAt } = call;
    const caller = number > 0 ? this.#caller : call.idempotencyKey;
    const name = { caller, number, path: "", endsAt };
    const session = this.#session;
    const mustConfirm = session?.hasForgotten(call.partition);
    // The node fills in the principal from the client's login.
    const behalf = { principal: "", inSession: session !== undefined, mustConfirm };
    const metadata = metadataOfCall(name, behalf, call.request.options, call.isQuery);
    if (call.attempts?.keepsAge === true && call.ageTime === 0) {
      // The older call wins a conflict, so all attempts have the age of the call's start.
      call.ageTime = nextHybridTime(0, this.#clock.wallNow() - (now - call.startedAt));
    }
    if (call.ageTime === 0) return metadata;
    return {
      ...metadata,
      ageTime: call.ageTime,
      ageId: `${this.#caller}.${call.sequence}`,
    };
  }
}

function empty(line: CallLine, into: PendingCall[]): void {
  for (let call = line.next(); call !== undefined; call = line.next()) into.push(call);
}
