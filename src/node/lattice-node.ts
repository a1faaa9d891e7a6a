/**
 * One node's life: it starts, becomes ready, serves, and leaves in order or stops at once. Its
 * parts do the work (`node-parts.ts`).
 */
import type { AnyFunction, Functions } from "../definition/function-definition.ts";
import type { Handle, HandleCallee } from "../definition/calling/handle.ts";
import {
  discardOperation,
  redeliverOperation,
} from "../features/failed-sends/failed-send-operations.ts";
import type { Latency } from "../runtime/metering/latencies.ts";
import type { Registry, FunctionSummary } from "../runtime/registry/registry.ts";
import { assert } from "../model/assert.ts";
import { LatticeError } from "../model/error.ts";
import type { BootId, NodeId, PartitionId } from "../model/ids.ts";
import { randomBelow } from "../model/random.ts";
import type { Adoption } from "../state/whole-state.ts";
import { loadYjs } from "../state/yjs.ts";
import type { Connection, ConnectionHandlers } from "../transport/transport.ts";
import type { NodeIdentity } from "../wire/messages.ts";
import type { Access } from "../runtime/clients/access.ts";
import { aliveNodes, hasStayingPeer } from "../runtime/cluster/living.ts";
import type { NodeFoundation } from "./node-foundation.ts";
import type { NodeParts } from "./node-parts.ts";
import { EventFeed } from "../runtime/diagnostics/event-feed.ts";
import type { EventReader } from "../runtime/diagnostics/event-reader.ts";
import { backupFeature, type Backups } from "../features/backup/feature.ts";
import type { Deploys } from "../features/deploy/deploys.ts";
import { deployFeature } from "../features/deploy/feature.ts";
import type { FailedSend, FailedSendFilter } from "../features/failed-sends/failed-send.ts";
import { checkSender, failedSendsOf } from "../features/failed-sends/failed-sends.ts";
import { lacksYjs } from "../state/lacks-yjs.ts";
import { checkFunctions, type NodeSettings } from "./options.ts";
import { answerReports, reportOf } from "./reports/reports.ts";
import { isDispensable } from "./retirement.ts";
import { statsOf } from "./stats-of.ts";
import type { NodeStats, StatsOptions } from "./stats.ts";
import { statusOf } from "./status-of.ts";
import type { NodeFigures, NodeStatus } from "./status.ts";
import { undefinedFunctionsOf } from "./undefined-functions.ts";
import type { Behalf } from "../runtime/calls/node-caller.ts";
import {
  readPartition,
  type Reading,
  type ReadOptions,
} from "../features/backup/read-partition.ts";
import type { AnyEntry, StateEntry } from "../features/backup/state-entry.ts";
import { writeState, type WriteOptions, type Writing } from "../features/backup/write-state.ts";
import { whereIs, type KeyPlace } from "./where-is.ts";
import { SessionPositions } from "../routing/session-positions.ts";
import { assembleNode } from "./wiring/assemble-node.ts";

const readyPollMs = 20;
const leavePollMs = 50;
/** Time for what clients still wait for when everything has been handed over, such as searches. */
const drainMs = 5_000;
/** The end of a leave that is kept for the handovers which have waited for handlers. */
const lastHandoverMs = 2_000;
/** A raised boot id exceeds the remembered one by a random number up to this. */
const bootSpread = 1_024;
/** Time for the last gossip and the last answers to be sent. */
const farewellMs = 200;

/** What a node is built on, before its boot id is settled. */
export type NodeGround = Omit<NodeFoundation, "bootTooLow" | "feed">;

/** Calls of a node that are one session. */
export interface NodeSession {
  get<F extends AnyFunction>(functionName: string, key: string): Handle<F>;
  token(): string;
}

export class LatticeNode {
  #settings: NodeSettings;
  readonly #feed = new EventFeed();
  #parts: NodeParts;
  readonly #gone: Promise<void>;
  #resolveGone!: () => void;
  #isLeaving = false;
  #isStopped = false;
  #failure: LatticeError | undefined;

  constructor(settings: NodeSettings, ground: NodeGround) {
    this.#settings = settings;
    const fatal = (error: LatticeError): void => {
      // What others say of a node that leaves does not make its end a failure.
      if (!this.#isLeaving && !this.#isStopped) this.#failure ??= error;
      ground.fatal(error);
    };
    this.#parts = this.#build({ ...ground, fatal });
    this.#gone = new Promise((resolve) => {
      this.#resolveGone = resolve;
    });
  }

  get identity(): NodeIdentity {
    return this.#parts.foundation.identity;
  }

  /** The parts of the node, for the gateway and the simulator's invariants. */
  get parts(): NodeParts {
    return this.#parts;
  }

  /**
   * Whether it may take connections: not while its disk does not know its boot id (rule 25) and its
   * copies are not restored, which is so again after the boot id was raised.
   */
  get isStarted(): boolean {
    return this.#parts.isStarted;
  }

  /** What the listener does with every connection that comes once it is started. */
  accept(connection: Connection): ConnectionHandlers {
    return this.#parts.links.accept(connection);
  }

  /** Writes its id to its disk, which must be there before it speaks to anybody. */
  async beginDisk(): Promise<void> {
    await this.#parts.beginDisk();
  }

  /** Starts to look for other nodes. */
  start(): void {
    this.#parts.start();
  }

  /** Its parts under one boot id. */
  #build(ground: NodeGround): NodeParts {
    const parts: NodeParts = assembleNode(this.#settings, {
      ...ground,
      feed: this.#feed,
      bootTooLow: (remembered) => {
        this.#bootTooLow(parts, remembered);
      },
    });
    answerReports(parts, this);
    return parts;
  }

  /**
   * Others remember a later boot of this node than this one: its clock was set back. While it holds
   * nothing, it can take a higher boot id. Afterwards it must stop, because its copies belong to a
   * boot that others consider over.
   */
  #bootTooLow(parts: NodeParts, remembered: BootId): void {
    if (parts !== this.#parts || this.#isStopped) return;
    const { id, boot } = parts.foundation.identity;
    const isRestored = (parts.foundation.disk?.restored.size ?? 0) > 0;
    if ((parts.bootstrap.exists && !isRestored) || parts.wasLinked) {
      const why = `other nodes know a later start of ${id}: this one stops`;
      parts.foundation.fatal(new LatticeError("failed_precondition", why));
      return;
    }
    const { platform, identity } = parts.foundation;
    const later = remembered + 1 + randomBelow(platform.random, bootSpread);
    platform.logger.warn("other nodes remember a later start of this node: raised its boot id", {
      boot,
      remembered,
    });
    parts.stop();
    const next = this.#build({ ...parts.foundation, identity: { ...identity, boot: later } });
    this.#parts = next;
    if (parts.foundation.disk === undefined) next.start();
    else void this.#startAgain(next);
  }

  async #startAgain(parts: NodeParts): Promise<void> {
    try {
      await parts.beginDisk();
      if (!parts.isStopped) parts.start();
    } catch (cause) {
      const why = cause instanceof Error ? cause.message : String(cause);
      parts.foundation.fatal(new LatticeError("failed_precondition", why, { cause }));
    }
  }

  /** Clients get in, `minNodes` nodes are alive and have made their copies, and this one stays. */
  get isReady(): boolean {
    const parts = this.#parts;
    if (!parts.bootstrap.exists || parts.peers.selfLeaving || this.#isStopped) return false;
    const areEnough = aliveNodes(parts.cluster.members).length >= parts.settings.minNodes;
    const knowsCode = this.deploys?.running.phase !== "starting";
    return areEnough && knowsCode && parts.isOpen && parts.minCopies.hasShare;
  }

  /** Why it stopped against its will, if it did. */
  get failure(): LatticeError | undefined {
    return this.#failure;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Resolves when the node is ready, or stopped. */
  async whenReady(): Promise<void> {
    while (!this.isReady && !this.#isStopped) await this.#pause(readyPollMs);
  }

  /** Who may come in. */
  get access(): Access {
    return this.#parts.foundation.access;
  }

  /** The functions that it runs, and what can be called of them. */
  get registry(): Registry {
    return this.#parts.registry;
  }

  /** Where searches from this process go. */
  get reader(): Pick<HandleCallee, "call" | "watch"> {
    return this.#parts.foundation.watches;
  }

  /** A handle to call a function from this process. */
  get<F extends AnyFunction>(functionName: string, key: string, behalf?: Behalf): Handle<F> {
    return this.#parts.caller.handle<F>(functionName, key, behalf);
  }

  /**
   * Calls from this process that are one session.
   * @param token of a session to continue; "" for none
   * @throws LatticeError `invalid_argument` for anything but a token of this cluster
   */
  session(token: string): NodeSession {
    const session = new SessionPositions(token);
    const { partitionCount } = this.#parts.settings;
    session.checkCluster(partitionCount);
    return {
      get: <F extends AnyFunction>(functionName: string, key: string) =>
        this.get<F>(functionName, key, { session }),
      token: () => session.token(partitionCount),
    };
  }

  status(): NodeStatus {
    return { ...this.figures(), undefinedFunctions: undefinedFunctionsOf(this.#parts) };
  }

  /** The status as far as it can be asked for every few seconds. */
  figures(): NodeFigures {
    return statusOf(this.#parts, { ready: this.isReady, leaving: this.#parts.peers.selfLeaving });
  }

  /** What its functions are called, and what they can do. */
  functions(): readonly FunctionSummary[] {
    return this.#parts.registry.summary();
  }

  /** @throws LatticeError as `whereIs` does */
  where(functionName: string, key: string): KeyPlace {
    return whereIs(this.#parts, functionName, key);
  }

  /** How long calls took, by function; measured from the first time that somebody asks. */
  latencies(): ReadonlyMap<string, Latency> {
    const { latencies } = this.#parts.turns;
    latencies.isWanted = true;
    return latencies.read();
  }

  /** @throws LatticeError as `statsOf` does */
  stats(options: StatsOptions = {}): NodeStats {
    return statsOf(this.#parts, options);
  }

  /** @throws LatticeError as `Membership.forget` does */
  forget(node: NodeId): void {
    this.#parts.cluster.forget(node);
  }

  /** @throws LatticeError `invalid_argument` for an invalid filter */
  failedSends(filter: FailedSendFilter): readonly FailedSend[] {
    return failedSendsOf(this.#parts.partitions, filter);
  }

  /** Sends a finally refused call of any entity anew. */
  async redeliver(sender: string, id: string): Promise<void> {
    await this.#parts.caller.change(checkSender(sender), redeliverOperation, id);
  }

  /** Drops one. */
  async discardFailed(sender: string, id: string): Promise<void> {
    await this.#parts.caller.change(checkSender(sender), discardOperation, id);
  }

  /** The keys of a partition that it leads. @throws LatticeError as `readPartition` does */
  readPartition(partition: PartitionId, options: ReadOptions): AsyncGenerator<readonly AnyEntry[]> {
    return readPartition(this.#transfer, partition, options);
  }

  /** All keys that it leads. @throws LatticeError as `readPartition` does */
  async *exportState(functions?: readonly string[]): AsyncGenerator<StateEntry, void> {
    const options = { functions, after: "", form: "values" } as const;
    for (let partition = 0; partition < this.#parts.settings.partitionCount; partition += 1) {
      if (!this.#parts.partitions.isPrimary(partition)) continue;
      for await (const slice of this.readPartition(partition, options))
        yield* slice as readonly StateEntry[];
    }
  }

  /** Writes a key, wherever it is led. @throws LatticeError as `writeState` does */
  writeState(entry: AnyEntry, options: WriteOptions = {}): Promise<Adoption> {
    return writeState(this.#transfer, entry, options);
  }

  /** Takes and holds the cuts that backups are read from. */
  get backups(): Backups {
    const backups = this.#parts.feature(backupFeature);
    assert(backups !== undefined, "this node has backups");
    return backups;
  }

  get #transfer(): Reading & Writing {
    const { partitions, registry, caller, clusterClock, foundation } = this.#parts;
    const { platform } = foundation;
    const now = (): number => clusterClock.read(platform.clock.now());
    return { partitions, registry, caller, platform, now, cuts: this.backups.cuts };
  }

  /**
   * Runs these definitions from the next turn on; a turn that runs keeps its code.
   * @throws LatticeError as `Registry.checkReplacement` does; the present ones then stay
   */
  async reload(functions: Functions): Promise<void> {
    if (this.deploys !== undefined) {
      const message = "a node with acceptDeploys runs what is deployed: use latticework deploy";
      throw new LatticeError("failed_precondition", message);
    }
    checkFunctions("reload", functions);
    if (lacksYjs(functions)) await loadYjs();
    this.#parts.registry.checkReplacement(functions);
    this.#parts.replaceFunctions(functions);
    this.#settings = { ...this.#settings, functions };
  }

  /** `undefined` unless it accepts them. */
  get deploys(): Deploys | undefined {
    return this.#parts.feature(deployFeature)?.deploys;
  }

  /**
   * The events from now on, until the node stops.
   * @throws LatticeError `overloaded` when too many read already
   */
  events(): EventReader {
    const reader = this.#feed.read();
    this.#parts.replicationWatch.start();
    return reader;
  }

  /** Ends everything that reads its events and its state, as the death of the process would. */
  endReaders(): void {
    this.#feed.close();
    void this.#parts.foundation.watches.close();
  }

  /**
   * Leaves in order: takes no new partitions, hands over those it leads once their handlers have
   * finished, and waits until it owns none, unless its disk keeps what it owns. Then it stops. After
   * `leaveBudgetMs` it stops anyway and logs what it leaves behind.
   */
  async leave(): Promise<void> {
    if (this.#isLeaving || this.#isStopped) return this.#gone;
    this.#isLeaving = true;
    const { cluster, partitions, settings, foundation } = this.#parts;
    const { clock, logger } = foundation.platform;
    this.#announceLeaving();
    const until = clock.now() + settings.leaveBudgetMs;
    this.#parts.running.leaveBy(until - lastHandoverMs);
    // Without a member that stays, nothing can be handed over.
    const isAlone = (): boolean => !hasStayingPeer(this.#parts.cluster.members, this.identity.id);
    const hasTime = (): boolean => clock.now() < until && !this.#parts.isStopped;
    const leftCount = (): number =>
      foundation.disk === undefined ? partitions.neededCount : partitions.ledCount;
    while (leftCount() > 0 && !isAlone() && hasTime()) {
      partitions.handOver();
      await this.#pause(leavePollMs);
    }
    if (leftCount() > 0 && (foundation.disk === undefined || !isAlone())) {
      logger.warn(
        isAlone()
          ? "the last node is leaving: all data, which the cluster held in memory, is lost"
          : "left before everything was handed over",
        { partitions: leftCount() },
      );
    }
    await this.#drain(until);
    cluster.announceLeft();
    await this.#pause(farewellMs);
    await this.stop();
  }

  /**
   * Leaves once its copies are on other nodes, however long that takes, and has them forget it.
   * @returns false if it was stopped or told to leave before
   * @throws LatticeError `failed_precondition` if no other node stays
   */
  async retire(): Promise<boolean> {
    const parts = this.#parts;
    const { cluster, partitions, running, settings, foundation } = parts;
    const { id } = this.identity;
    const isCut = (): boolean => this.#isLeaving || this.#isStopped;
    if (!isCut()) {
      if (!hasStayingPeer(cluster.members, id)) {
        throw new LatticeError("failed_precondition", "no other node could take this node's data");
      }
      this.#announceLeaving();
      running.leaveBy(foundation.platform.clock.now() + settings.leaveBudgetMs);
    }
    while (!isDispensable(parts) && !isCut()) {
      partitions.handOver();
      await this.#pause(leavePollMs);
    }
    const isRetired = !isCut();
    const others = isRetired ? aliveNodes(cluster.members).filter((node) => node !== id) : [];
    await Promise.all(others.map((node) => reportOf(parts, node, "retiring", [id])));
    await this.leave();
    return isRetired;
  }

  #announceLeaving(): void {
    const { peers, cluster, clients, hooks } = this.#parts;
    if (peers.selfLeaving) return;
    peers.selfLeaving = true;
    cluster.announceLeaving();
    clients.announceLeaving();
    hooks.tellNode({ type: "leaving" });
  }

  /**
   * Waits for the work of features, and for calls that run here, or elsewhere at this node's request. Only
   * calls count that last from one look to the next: the program around the node may never stop making quick ones.
   */
  async #drain(until: number): Promise<void> {
    const { clients, turns, attempts, hooks, foundation } = this.#parts;
    const { clock } = foundation.platform;
    const clientsUntil = clock.now() + drainMs;
    let before: ReadonlySet<object> | undefined;
    while (clock.now() < until && !this.#isStopped) {
      const calls = [...turns.open, ...attempts.ofHandlers];
      const isAwaited = clients.callsInFlight > 0 && clock.now() < clientsUntil;
      const isBusy = isAwaited || hooks.workBefore("leave") !== undefined;
      if (!isBusy && !calls.some((call) => before?.has(call) ?? true)) return;
      before = new Set(calls);
      await this.#pause(leavePollMs);
    }
  }

  /** Stops at once: everything in flight ends, and other nodes will notice. */
  async stop(): Promise<void> {
    if (this.#isStopped) return this.#gone;
    this.#isStopped = true;
    const { watches, listener, disk } = this.#parts.foundation;
    const watchesClosed = watches.close();
    this.#parts.stop();
    this.#feed.close();
    const finished = this.#parts.hooks.finish.map((finish) => finish());
    await Promise.all([listener.close(), watchesClosed, disk?.close(), ...finished]);
    this.#resolveGone();
  }

  /** Resolves when the node has stopped, for whatever reason. */
  get stopped(): Promise<void> {
    return this.#gone;
  }

  #pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      this.#parts.foundation.platform.timers.after(delayMs, resolve);
    });
  }
}
