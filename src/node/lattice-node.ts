/**
 * The life cycle of a node: it starts, becomes ready, serves, and leaves gracefully or stops at
 * once. Its parts do the work (`node-parts.ts`).
 */
import type { AnyFunction, Functions } from "../definition/function-definition.ts";
import type { Handle, HandleCallee } from "../definition/calling/handle.ts";
import {
  discardOperation,
  redeliverOperation,
} from "../features/failed-sends/failed-send-operations.ts";
import { pause } from "../platform/pause.ts";
import { intervene } from "../runtime/calls/interventions.ts";
import type { Keeper } from "../runtime/keeper.ts";
import type { Latency } from "../runtime/metering/latencies.ts";
import type { Registry, FunctionSummary } from "../runtime/registry/registry.ts";
import { assert } from "../model/assert.ts";
import { LatticeError } from "../model/error.ts";
import {
  bootOf,
  nodeOf,
  type BootId,
  type NodeId,
  type PartitionId,
  type ProcessId,
} from "../model/ids.ts";
import { randomBelow } from "../model/random.ts";
import type { Adoption } from "../state/whole-state.ts";
import { loadYjs } from "../state/yjs.ts";
import type { Connection, ConnectionHandlers } from "../transport/transport.ts";
import type { NodeIdentity } from "../wire/messages.ts";
import type { Access } from "../runtime/clients/access.ts";
import { hasMajority } from "../replication/owner-sets.ts";
import { aliveNodes, hasStayingPeer } from "../runtime/cluster/living.ts";
import type { NodeFoundation } from "./node-foundation.ts";
import type { NodeParts } from "./node-parts.ts";
import { EventFeed } from "../runtime/diagnostics/event-feed.ts";
import type { EventReader } from "../runtime/diagnostics/event-reader.ts";
import { backupFeature, type Backups } from "../features/backup/feature.ts";
import type { BucketCommands } from "../features/bucket/past/commands.ts";
import { bucketFeature } from "../features/bucket/feature.ts";
import type { Deploys } from "../features/deploy/deploys.ts";
import { deployFeature } from "../features/deploy/feature.ts";
import type { FailedSend, FailedSendFilter } from "../features/failed-sends/failed-send.ts";
import { checkSender, failedSendsOf } from "../features/failed-sends/failed-sends.ts";
import { failedSendsFeature } from "../features/failed-sends/feature.ts";
import { lostPartitionsFeature } from "../features/lost-partitions/feature.ts";
import { searchFeature } from "../features/search/feature.ts";
import { ofProcess } from "../features/search/own-searches.ts";
import type { Principal } from "../model/principal.ts";
import { traced } from "../platform/traced-call.ts";
import { lacksYjs } from "../state/lacks-yjs.ts";
import { checkFunctions, type NodeSettings } from "./options.ts";
import { answerReports, reportOf } from "./reports/reports.ts";
import { isDispensable } from "./retirement.ts";
import { statsOf } from "./stats-of.ts";
import type { NodeStats, StatsOptions } from "./stats.ts";
import { statusOf } from "./status-of.ts";
import type { NodeFigures, NodeStatus } from "./status.ts";
import { findUndefinedFunctions, undefinedFunctionsOf } from "./undefined-functions.ts";
import type { Behalf } from "../runtime/calls/node-caller.ts";
import {
  readPartition,
  type Reading,
  type ReadOptions,
} from "../features/backup/read-partition.ts";
import {
  restoreKey,
  type Restoration,
  type RestoreOptions,
} from "../features/backup/restore-key.ts";
import type {
  AnyEntry,
  ImageEntry,
  LazyEntry,
  StateEntry,
} from "../features/backup/state-entry.ts";
import { stillReserved } from "../features/backup/cut-entry.ts";
import { LogThrottle } from "../runtime/diagnostics/log-throttle.ts";
import { withRowsRead } from "../features/backup/table-rows.ts";
import { writeState, type WriteOptions, type Writing } from "../features/backup/write-state.ts";
import { whereIs, type KeyPlace } from "./where-is.ts";
import { isPartitionCount } from "../ring/partition.ts";
import { SessionPositions } from "../routing/session-positions.ts";
import { assembleNode } from "./wiring/assemble-node.ts";
import { lostDecisionsWarning } from "../views/lost-decisions.ts";

const readyPollMs = 20;
const leavePollMs = 50;
/**
 * How long a leaving node waits for clients' open calls, such as searches, after it has handed over
 * its partitions.
 */
const drainMs = 5_000;
/** The same while answers wait for the bucket, when busy clients always have open calls. */
const lastDrainMs = 1_000;
/**
 * The time reserved at the end of a graceful leave for handing over the partitions on which
 * handlers were still running.
 */
const lastHandoverMs = 2_000;
/** The share of its time that a leaving node may wait for others to build their indexes. */
const targetsShare = 2 / 3;
/**
 * The range of the random increment used when a node must raise its boot id (the id of its current
 * start) above the one that other nodes remember.
 */
const bootSpread = 1_024;
/** How long a leaving node waits for its last gossip and answers to be sent. */
const farewellMs = 200;

/**
 * The resources that the launcher passes to a new node. The node itself adds the remaining members
 * of `NodeFoundation`.
 */
export type NodeGround = Omit<NodeFoundation, "bootTooLow" | "takesCount" | "feed">;

/**
 * A session for calls made from a node's own process. Its token lets another caller continue it.
 */
export interface NodeSession {
  get<F extends AnyFunction>(functionName: string, key: string): Handle<F>;
  token(): string;
}

export class LatticeNode {
  /** Whether the node only finishes its work before it stops. Routes and webhooks then begin no more. */
  isClosing = false;
  #settings: NodeSettings;
  readonly #feed = new EventFeed();
  #parts: NodeParts;
  readonly #gone: Promise<void>;
  #resolveGone!: () => void;
  #isLeaving = false;
  /** Whether the node has left, and neither another node nor a bucket keeps what its disk lacks. */
  #needsOwnDisk = false;
  #isStopped = false;
  #failure: LatticeError | undefined;
  #importLog: LogThrottle | undefined;

  constructor(settings: NodeSettings, ground: NodeGround) {
    this.#settings = settings;
    const fatal = (error: LatticeError): void => {
      // A fatal error does not count as a failure once the node is leaving anyway.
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

  /**
   * The node's internal components, exposed for the gateway and the simulator's invariant checks.
   */
  get parts(): NodeParts {
    return this.#parts;
  }

  /**
   * Whether the node may accept connections. Its boot id (the id of this start) must be on disk and
   * its partition copies restored (rule 25 of `replication/README.md`). This is briefly false again
   * if the node has to take a higher boot id.
   */
  get isStarted(): boolean {
    return this.#parts.isStarted;
  }

  /** Takes over an incoming connection. The node must have started. */
  accept(connection: Connection): ConnectionHandlers {
    return this.#parts.links.accept(connection);
  }

  /** Writes the node's identity to its disk. This must finish before the node sends any message. */
  async beginDisk(): Promise<void> {
    await this.#parts.beginDisk();
  }

  /** Starts the node, which begins to look for other cluster members. */
  start(): void {
    this.#parts.start();
  }

  /**
   * Builds the node's components. They are rebuilt if the node has to take a higher boot id (the id of
   * one start), or another number of partitions.
   */
  #build(ground: NodeGround): NodeParts {
    const parts: NodeParts = assembleNode(this.#settings, {
      ...ground,
      feed: this.#feed,
      bootTooLow: (remembered) => {
        this.#bootTooLow(parts, remembered);
      },
      takesCount: (partitionCount) => this.#takesCount(parts, partitionCount),
    });
    answerReports(parts, this);
    return parts;
  }

  /**
   * Called when other nodes remember a higher boot id for this node. Boot ids derive from the start
   * time, so the node's clock was set back. If the node has not yet taken part in a cluster, it
   * takes a higher id. Otherwise it must stop, because its partition copies belong to a process
   * that the others consider ended.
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
    this.#rebuild(parts, { ...identity, boot: later });
  }

  /** A node that has no cluster, and was given no number of partitions, takes that of the first cluster that it meets. */
  #takesCount(parts: NodeParts, partitionCount: number): boolean {
    if (parts !== this.#parts || this.#isStopped || parts.bootstrap.exists) return false;
    if (!this.#settings.takesOtherCount || !isPartitionCount(partitionCount)) return false;
    this.#settings = { ...this.#settings, partitionCount, takesOtherCount: false };
    const { identity } = parts.foundation;
    const settings = { ...identity.settings, partitionCount };
    // Other new nodes may know this start already.
    this.#rebuild(parts, { ...identity, boot: identity.boot + 1, settings });
    return true;
  }

  #rebuild(parts: NodeParts, identity: NodeIdentity): void {
    parts.stop();
    const next = this.#build({ ...parts.foundation, identity });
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

  /**
   * Whether the node is ready: it admits clients, it is not leaving, and at least `minNodes` nodes
   * are alive and have created their partition replicas.
   */
  get isReady(): boolean {
    const parts = this.#parts;
    if (!parts.bootstrap.exists || parts.peers.selfLeaving || this.#isStopped) return false;
    if (this.#servesNothing) return false;
    const areEnough = aliveNodes(parts.cluster.members).length >= parts.settings.minNodes;
    const knowsCode = this.deploys?.running.phase !== "starting";
    return areEnough && knowsCode && parts.isOpen && parts.minCopies.hasShare;
  }

  /** Whether the node has just started, and is still building the indexes that a takeover would need. */
  get isWarmingUp(): boolean {
    return this.#parts.feature(searchFeature)?.indexes.report.isWarmingUp === true;
  }

  /** The fatal error that stopped the node, if any. */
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

  /** Authenticates the clients of this node. */
  get access(): Access {
    return this.#parts.foundation.access;
  }

  /** The functions that this node runs, and their operations. */
  get registry(): Registry {
    return this.#parts.registry;
  }

  /** The client through which this process runs its own watches and built-in queries. */
  get reader(): Pick<HandleCallee, "call" | "watch"> {
    return this.#parts.foundation.watches;
  }

  get searches(): Pick<HandleCallee, "call" | "watch"> {
    return this.searchesAs(undefined);
  }

  /** Makes the searches of this process, or those of a user. Only those that are watched need a connection. */
  searchesAs(user: Principal | undefined): Pick<HandleCallee, "call" | "watch"> {
    const { watches, platform } = this.#parts.foundation;
    const call: HandleCallee["call"] = (search) =>
      this.#parts.feature(searchFeature)?.own.call(search, ofProcess(search, user)) ??
      watches.call(search);
    return { call: platform.tracer ? traced(platform.tracer, call) : call, watch: watches.watch };
  }

  /** A handle to call a function from this process. */
  get<F extends AnyFunction>(functionName: string, key: string, behalf?: Behalf): Handle<F> {
    return this.#parts.caller.handle<F>(functionName, key, behalf);
  }

  /**
   * Opens a session for calls from this process.
   * @param token the token of a session to continue, or "" for a new one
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

  /** Like `status`, but lets calls run while it counts the keys of undefined functions. */
  async pacedStatus(): Promise<NodeStatus> {
    const undefinedFunctions = await findUndefinedFunctions(this.#parts);
    return { ...this.figures(), undefinedFunctions };
  }

  /** Returns the part of the status that is cheap enough to poll every few seconds. */
  figures(): NodeFigures {
    return statusOf(this.#parts, { ready: this.isReady, leaving: this.#parts.peers.selfLeaving });
  }

  /** Lists the node's functions and their operations. */
  functions(): readonly FunctionSummary[] {
    return this.#parts.registry.summary();
  }

  /** Finds the partition, primary and owners of a key. @throws LatticeError as `whereIs` does */
  where(functionName: string, key: string): KeyPlace {
    return whereIs(this.#parts, functionName, key);
  }

  /**
   * Returns the durations of calls, by function. Measuring starts with the first request for them.
   */
  latencies(): ReadonlyMap<string, Latency> {
    const { latencies } = this.#parts.turns.outcomes;
    latencies.isWanted = true;
    return latencies.read();
  }

  /** Returns the usage of the node's functions. @throws LatticeError as `statsOf` does */
  stats(options: StatsOptions = {}): NodeStats {
    return statsOf(this.#parts, options);
  }

  /**
   * Declares another node permanently gone. Partitions that then have no owner are loaded from the
   * bucket, in the background.
   * @throws LatticeError as `Membership.forget` does
   */
  forget(node: NodeId): void {
    const { mayLoseDecisions } = this.figures();
    const owners = [...this.#parts.partitions.held()].flatMap(([, one]) => one.standing.owners);
    const boots = owners.filter((owner) => nodeOf(owner) === node).map(bootOf);
    this.#parts.cluster.forget(node, Math.max(0, ...boots));
    this.#parts.feature(lostPartitionsFeature)?.partitionRecovery.begin(false);
    if (mayLoseDecisions)
      this.#parts.foundation.platform.logger.warn(lostDecisionsWarning, { forgotten: node });
  }

  /**
   * Lists the failed sends (outbox calls that their target refused) stored on this node.
   * @throws LatticeError `invalid_argument` for an invalid filter
   */
  failedSends(filter: FailedSendFilter): readonly FailedSend[] {
    return failedSendsOf(this.#parts.feature(failedSendsFeature)?.index, filter);
  }

  /**
   * Retries an outbox call that its target refused. This node need not be the primary of the
   * `sender` entity.
   */
  async redeliver(sender: string, id: string): Promise<void> {
    await this.#parts.caller.change(checkSender(sender), redeliverOperation, id);
  }

  /**
   * Discards an outbox call that its target refused, or that is still pending. This node need not
   * be the primary of the `sender` entity.
   */
  async discardFailed(sender: string, id: string): Promise<void> {
    await intervene(this.#parts, checkSender(sender), discardOperation, id);
  }

  /**
   * Reads the keys of a partition that this node leads.
   * @throws LatticeError as `readPartition` does
   */
  readPartition(partition: PartitionId, options: ReadOptions): AsyncGenerator<readonly AnyEntry[]> {
    return readPartition(this.#transfer, partition, options);
  }

  /** Reads all keys that this node leads. @throws LatticeError as `readPartition` does */
  async *exportState(functions?: readonly string[]): AsyncGenerator<StateEntry, void> {
    let unfinished: string | undefined;
    const skip = (name: string): void => void (unfinished ??= name);
    const options = { functions, after: "", form: "values", skip } as const;
    for (let partition = 0; partition < this.#parts.settings.partitionCount; partition += 1) {
      if (!this.#parts.partitions.isPrimary(partition)) continue;
      for await (const slice of this.readPartition(partition, options))
        for (const entry of slice)
          yield await withRowsRead(entry as LazyEntry, this.#parts.foundation.platform);
    }
    if (unfinished !== undefined)
      throw new LatticeError("failed_precondition", `${unfinished} ${stillReserved}`);
  }

  /**
   * Writes a key's state on whichever node is its primary. By default, warnings are logged.
   * @throws LatticeError as the standalone function `writeState` does
   */
  writeState(entry: AnyEntry, options: WriteOptions = {}): Promise<Adoption> {
    const { timers, logger } = this.#parts.foundation.platform;
    const warn = (message: string): void => {
      this.#importLog ??= new LogThrottle(timers, logger);
      if (this.#importLog.admits("import"))
        logger.warn(`import: ${message}`, { function: entry.function, key: entry.key });
    };
    return writeState(this.#transfer, entry, { warn, ...options });
  }

  /**
   * Performs one step of restoring a key, on whichever node is its primary.
   * @throws LatticeError as the standalone function `restoreKey` does
   */
  restoreKey(entry: ImageEntry, options: RestoreOptions): Promise<Restoration> {
    return restoreKey(this.#transfer, entry, options);
  }

  /** The backup feature, which takes and holds the snapshots that backups are read from. */
  get backups(): Backups {
    const backups = this.#parts.feature(backupFeature);
    assert(backups !== undefined, "this node has backups");
    return backups;
  }

  /** Reads and restores earlier states of keys, and lets a held copy go. */
  get bucket(): BucketCommands {
    const bucket = this.#parts.feature(bucketFeature);
    assert(bucket !== undefined, "this node has the bucket feature");
    return bucket.commands;
  }

  /** Resolves when the bucket has all changes so far, if nothing else would keep them. */
  async whenSaved(): Promise<void> {
    await this.#parts.feature(bucketFeature)?.whenSaved();
  }

  get #transfer(): Reading & Writing {
    const { partitions, registry, caller, clusterClock, expiryNow, foundation, hooks } =
      this.#parts;
    const { platform } = foundation;
    const now = (): number => clusterClock.read(platform.clock.now());
    const { cuts, loads } = this.backups;
    return { partitions, registry, caller, platform, now, expiryNow, cuts, loads, hooks };
  }

  /**
   * Replaces the function definitions from the next turn on. Running turns keep their code.
   * @throws LatticeError as `Registry.checkReplacement` does; the current definitions then stay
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

  /** The node's deploy operations, or `undefined` if it does not accept deploys. */
  get deploys(): Deploys | undefined {
    return this.#parts.feature(deployFeature)?.deploys;
  }

  /**
   * Subscribes to the node's diagnostic events until it stops.
   * @throws LatticeError `overloaded` if there are too many readers
   */
  events(): EventReader {
    const reader = this.#feed.read();
    this.#parts.replicationWatch.start();
    return reader;
  }

  /** Ends the node's event readers and its own watches, as the death of the process would. */
  endReaders(): void {
    this.#feed.close();
    void this.#parts.foundation.watches.close();
  }

  /**
   * Leaves gracefully. The node takes no new partitions, and hands over those it leads once their
   * handlers have finished. A node without a disk also waits until it is no longer a replica of any
   * partition. The bucket, if any, is saved at once, and again at the end if no node stays. After
   * `leaveBudgetMs` it waits only for an upload that is under way, and logs what is unfinished.
   */
  async leave(): Promise<void> {
    if (this.#isLeaving || this.#isStopped) return this.#gone;
    this.#isLeaving = true;
    const { cluster, partitions, settings, foundation, hooks } = this.#parts;
    const { clock, logger } = foundation.platform;
    this.#announceLeaving();
    const until = clock.now() + settings.leaveBudgetMs;
    this.#parts.running.leaveBy(until - lastHandoverMs);
    partitions.waitsForTargetsUntil = clock.now() + targetsShare * settings.leaveBudgetMs;
    let end: Awaited<ReturnType<Keeper["close"]>> | undefined;
    do {
      this.isClosing = false;
      await this.#handOver(until);
      this.isClosing = true;
      if (!this.#isShutDown) await this.#finishWork(until);
      end = this.#isLast || this.#servesNothing ? await hooks.keeper?.close(until) : undefined;
    } while (end === "stay");
    if (end instanceof LatticeError) {
      logger.error(end.message, { code: end.code });
      this.#failure ??= end;
    }
    // A node that leads after it has left refuses the others' elections, and each refusal starts more.
    partitions.stop();
    cluster.announceLeft();
    const hasTime = (): boolean => clock.now() < until && !this.#parts.isStopped;
    await Promise.all([this.#pause(farewellMs), partitions.checkpoints.leave(hasTime)]);
    this.#needsOwnDisk = this.#isLast && settings.bucket === undefined;
    await this.stop();
  }

  /** Leaves gracefully, but first waits for as long as other nodes build the indexes of its partitions. */
  async drain(): Promise<void> {
    const { partitions, foundation } = this.#parts;
    const isCut = (): boolean => this.#isLeaving || this.#isStopped;
    if (!isCut()) this.#announceLeaving();
    while (!isCut()) {
      const lookedAt = foundation.platform.clock.now();
      partitions.handOver();
      if (partitions.targetAwaitedAt < lookedAt) break;
      await this.#pause(leavePollMs);
    }
    return this.leave();
  }

  /** Whether no other member stays, so that nothing can be handed over. */
  get #isLast(): boolean {
    return this.#isShutDown || !hasStayingPeer(this.#parts.cluster.members, this.identity.id);
  }

  get #servesNothing(): boolean {
    return this.#isShutDown || this.#parts.hooks.keeper?.isStranded() === true;
  }

  get #isShutDown(): boolean {
    return this.#parts.hooks.keeper?.isShutDown() === true;
  }

  /** Whether any partition that this node leads can elect another primary without the owners that have left. */
  get #mayFindSuccessor(): boolean {
    const { partitions, cluster } = this.#parts;
    const remains = (owner: ProcessId): boolean =>
      cluster.members.get(nodeOf(owner))?.status !== "left";
    return [...partitions.held()].some(
      ([, { role, owners }]) =>
        role === "primary" &&
        [owners!, ...owners!.previous].every(({ processes }) => hasMajority(processes, remains)),
    );
  }

  async #handOver(until: number): Promise<void> {
    const { partitions, settings, foundation } = this.#parts;
    const { clock, logger } = foundation.platform;
    const hasTime = (): boolean => clock.now() < until && !this.#parts.isStopped;
    const leftCount = (): number =>
      foundation.disk === undefined ? partitions.neededCount : partitions.ledCount;
    while (leftCount() > 0 && !this.#isLast && hasTime()) {
      if (foundation.disk !== undefined && !this.#mayFindSuccessor) break;
      partitions.handOver();
      await this.#pause(leavePollMs);
    }
    const isKept = foundation.disk !== undefined || settings.bucket !== undefined;
    if (leftCount() > 0 && !(isKept && this.#isLast)) {
      logger.warn(
        this.#isLast
          ? "the last node is leaving: all data, which the cluster held in memory, is lost"
          : "left before everything was handed over",
        { partitions: leftCount() },
      );
    }
  }

  /**
   * Leaves permanently: waits until this node's copies are on other nodes, however long that takes,
   * and has those nodes forget it.
   * @returns false if `stop` or `leave` interrupted the wait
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
    const { peers, cluster, clients, hooks, housekeeping } = this.#parts;
    if (peers.selfLeaving) return;
    housekeeping.close();
    peers.selfLeaving = true;
    cluster.announceLeaving();
    clients.announceLeaving();
    hooks.tellNode({ type: "leaving" });
  }

  /**
   * Waits for features to finish their work, and for calls that run on this node or at its request.
   * Only calls that stay open across two polls prolong the wait. Otherwise a host program that
   * keeps making quick calls would keep the node from leaving.
   */
  async #finishWork(until: number): Promise<void> {
    const { clients, turns, attempts, hooks, foundation } = this.#parts;
    const { clock } = foundation.platform;
    const clientsUntil = clock.now() + this.#clientsDrainMs;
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

  get #clientsDrainMs(): number {
    return this.#isLast && this.#parts.turns.holdsAnswer !== undefined ? lastDrainMs : drainMs;
  }

  /**
   * Stops the node at once, without a graceful leave. Work in flight is aborted, and other nodes
   * have to detect the loss.
   */
  async stop(): Promise<void> {
    if (this.#isStopped) return this.#gone;
    this.#isStopped = true;
    const { watches, listener, disk } = this.#parts.foundation;
    const watchesClosed = watches.close();
    this.#parts.stop();
    this.#feed.close();
    const finished = this.#parts.hooks.finish.map((finish) => finish());
    await Promise.all([listener.close(), watchesClosed, disk?.close(), ...finished]);
    if (this.#needsOwnDisk && disk?.failure !== undefined) this.#lostChanges(disk.failure);
    this.#resolveGone();
  }

  #lostChanges(cause: LatticeError): void {
    const message =
      "the node stopped while it could not write, so calls that did not wait for the disk " +
      `(acks "majority" or 1) may be lost: ${cause.message}`;
    this.#failure ??= new LatticeError("failed_precondition", message, { cause });
    this.#parts.foundation.platform.logger.error(message);
  }

  /** Resolves when the node has stopped, for whatever reason. */
  get stopped(): Promise<void> {
    return this.#gone;
  }

  #pause(delayMs: number): Promise<void> {
    return pause(this.#parts.foundation.platform.timers, delayMs);
  }
}
