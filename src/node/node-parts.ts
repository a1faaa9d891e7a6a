/**
 * Constructs the runtime components of one node, and makes no decisions itself. Components know
 * each
 * other only through small interfaces; where two need each other, the first reaches the second
 * through a function. `wiring/` routes events between them.
 *
 *   links ──▶ cluster (membership) ──▶ placement ──▶ partitions ──▶ primaries, routes ──▶ clients
 *     └─────▶ calls ──▶ turns ──▶ store ──▶ partitions ──▶ answers, and the hooks of features
 */
import { decodeValue, encodeValue } from "../codec/value-bytes.ts";
import type { Functions } from "../definition/function-definition.ts";
import type { Feature } from "../runtime/feature.ts";
import { CommitNotifier } from "../runtime/partitions/commit-notifier.ts";
import type { CodeSwitch } from "../runtime/registry/next-code.ts";
import { Registry } from "../runtime/registry/registry.ts";
import { turnSettingsDefault, type TurnServices } from "../runtime/turns/turn-services.ts";
import { Turns } from "../runtime/turns/turns.ts";
import { ClusterClock } from "../membership/clock/cluster-clock.ts";
import { isLive } from "../membership/member.ts";
import type { OwnAcks } from "../model/acks.ts";
import { nodeOf, processId, type NodeId, type PartitionId, type ProcessId } from "../model/ids.ts";
import { limits } from "../model/limits.ts";
import { hybridTimeToMs } from "../model/time.ts";
import { sharesWithinKeys } from "../model/memory-shares.ts";
import type { NodeIdentity, RefusedMessage, FunctionsMessage } from "../wire/messages.ts";
import { AddressCache } from "../runtime/calls/address-cache.ts";
import { HookLists, type Hooks } from "../runtime/hooks.ts";
import { Attempts } from "../runtime/calls/attempts.ts";
import { CallServer } from "../runtime/calls/call-server.ts";
import { NodeCaller, type NodeCallerOptions } from "../runtime/calls/node-caller.ts";
import { Detours, leadsRequest } from "../runtime/calls/detours.ts";
import { answering } from "../runtime/operations.ts";
import { NodeRequests } from "../runtime/calls/node-requests.ts";
import { OutboxDelivery } from "../runtime/outbox/outbox-delivery.ts";
import { Bootstrap } from "../runtime/cluster/bootstrap.ts";
import { ClusterDriver, type ClusterEvents } from "../runtime/cluster/cluster-driver.ts";
import { FirstCopies } from "../runtime/cluster/first-copies.ts";
import { GenerationFence, type GivingWay } from "../runtime/cluster/generation.ts";
import { RestartRecovery } from "../runtime/cluster/restart-recovery.ts";
import { MinCopies } from "../runtime/cluster/min-copies.ts";
import { Primaries } from "../runtime/cluster/primaries.ts";
import { Routes, type RouteMember } from "../runtime/cluster/routes.ts";
import { aliveNodes } from "../runtime/cluster/living.ts";
import { welcomeFor, type LocalIdentity } from "../runtime/links/handshake.ts";
import type { LinkEvents } from "../runtime/links/link-events.ts";
import { Links } from "../runtime/links/links.ts";
import { SilentLinkDetector } from "../runtime/links/silent-link-detector.ts";
import { StalledLinkDetector } from "../runtime/links/stalled-link-detector.ts";
import { MemoryPressureMonitor } from "../runtime/partitions/memory-pressure-monitor.ts";
import { EventPublisher } from "../runtime/diagnostics/event-publisher.ts";
import { ClockSkewMonitor } from "../runtime/diagnostics/clock-skew-monitor.ts";
import { EventLog } from "../runtime/diagnostics/event-log.ts";
import { RoleChangeReporter } from "../runtime/diagnostics/role-change-reporter.ts";
import { ReplicationWatch } from "../runtime/diagnostics/replication-watch.ts";
import type { NodeFoundation } from "./node-foundation.ts";
import type { NodeSettings } from "./options.ts";
import { EntityStore } from "../runtime/partitions/entity-store.ts";
import { PeerStatusTable } from "../runtime/partitions/peer-status-table.ts";
import type { PartitionEvents } from "../runtime/partitions/partition-events.ts";
import { Partitions } from "../runtime/partitions/partitions.ts";
import { RunningHandlers } from "../runtime/partitions/running-handlers.ts";
import type { ConnectionCalls, ConnectionServices } from "../runtime/clients/connection-calls.ts";
import { ClientSessions } from "../runtime/clients/client-sessions.ts";
import type { DiskEvents } from "../runtime/disk/node-disk.ts";
import { Housekeeping } from "../runtime/scheduler/housekeeping.ts";
import { Pacer } from "../runtime/scheduler/pacer.ts";
import { Scheduler } from "../runtime/scheduler/scheduler.ts";
import { warnOfAwaitedDisks } from "./awaited-disks.ts";
import { underReplicated } from "./under-replicated.ts";

/**
 * Membership changes are batched before they are written to disk. The delay is this many
 * milliseconds times the number of members.
 */
const notedMsPerMember = 10;

/**
 * Creates the event handlers that connect the parts. It is injected because the handlers need
 * `NodeParts` in turn.
 */
export interface Wiring {
  linkEvents(parts: NodeParts): LinkEvents;
  clusterEvents(parts: NodeParts): ClusterEvents;
  partitionEvents(parts: NodeParts): PartitionEvents;
  diskEvents(parts: NodeParts): DiskEvents;
  givingWay(parts: NodeParts): GivingWay;
}

export class NodeParts {
  readonly settings: NodeSettings;
  readonly foundation: NodeFoundation;
  readonly self: ProcessId;
  readonly registry: Registry;
  readonly hooks = new HookLists();
  /** The hooks of each feature installed on this node. */
  readonly features = new Map<Feature, Hooks>();
  readonly addresses: AddressCache;
  readonly peers: PeerStatusTable;
  readonly links: Links;
  readonly fence: GenerationFence;
  readonly silentLinks: SilentLinkDetector;
  readonly stalledLinks: StalledLinkDetector;
  readonly cluster: ClusterDriver;
  readonly routes: Routes;
  readonly primaries: Primaries;
  readonly bootstrap: Bootstrap;
  readonly minCopies: MinCopies;
  readonly partitions: Partitions;
  readonly running: RunningHandlers;
  readonly turnServices: TurnServices;
  readonly turns: Turns;
  readonly attempts: Attempts;
  readonly detours: Detours;
  readonly requests: NodeRequests;
  readonly calls: CallServer;
  readonly caller: NodeCaller;
  readonly commits: CommitNotifier;
  readonly outbox: OutboxDelivery;
  readonly memory: MemoryPressureMonitor;
  readonly clients: ClientSessions;
  /** The calls in flight from other nodes, by the node that sent them. */
  readonly callsByPeer = new Map<NodeId, ConnectionCalls>();
  readonly counts = {
    takeovers: 0,
    forksMerged: 0,
    /** The number of long-deleted entities whose last traces this node has removed as primary. */
    reaped: 0,
    /**
     * The number of commits made without a majority that arrived too late to be merged, because
     * their entity had been deleted and purged.
     */
    lateCommits: 0,
  };
  /**
   * The last term in which this node led each partition. It keeps a term that resumes after an
   * abandoned handover from being counted as a new takeover.
   */
  readonly ledTerms = new Map<PartitionId, number>();
  readonly scheduler: Scheduler;
  readonly housekeeping: Housekeeping;
  readonly pacer: Pacer;
  readonly walkPacer: Pacer;
  readonly events: EventPublisher;
  readonly roleChanges: RoleChangeReporter;
  readonly replicationWatch: ReplicationWatch;
  readonly clockMonitor: ClockSkewMonitor;
  /** This node's estimate of the cluster's time. */
  readonly clusterClock: ClusterClock;
  /** Whether a link to another node has ever been up. */
  wasLinked = false;
  readonly #wiring: Wiring;
  readonly #acksDefault: OwnAcks;
  #recovery: RestartRecovery | undefined;
  #isStarted = false;
  #isStopped = false;
  /** Whether a write of the other members' addresses to disk is scheduled. */
  #isNoting = false;

  constructor(settings: NodeSettings, foundation: NodeFoundation, wiring: Wiring) {
    const { platform, identity } = foundation;
    this.settings = settings;
    this.foundation = foundation;
    this.#wiring = wiring;
    this.self = processId(identity.id, identity.boot);
    this.#acksDefault = settings.acks ?? "kept";
    this.registry = new Registry(settings.functions, settings.auth === undefined);
    this.addresses = new AddressCache(settings.partitionCount);
    this.scheduler = new Scheduler(platform.timers, this.clusterNow);
    const { housekeepingMs } = settings.buggify ?? {};
    this.housekeeping = new Housekeeping(this.scheduler, this.clusterNow, housekeepingMs);
    this.pacer = new Pacer(platform.clock, platform.timers);
    this.walkPacer = new Pacer(platform.clock, platform.timers, { givesWholeSlices: true });
    this.events = this.#makeEvents();
    this.roleChanges = new RoleChangeReporter(this.events);
    // Start after the disk's watermark: with a wall clock that was set back, every call would be
    // refused as too late.
    const lagMs = settings.buggify?.watermarkLagMs ?? limits.watermarkLagMs;
    const startsAt = Math.max(platform.clock.wallNow(), (foundation.disk?.watermark ?? 0) + lagMs);
    this.clusterClock = new ClusterClock(platform.clock.now(), startsAt);
    this.clockMonitor = this.#makeClockMonitor();
    this.replicationWatch = this.#makeReplicationWatch();
    this.links = this.#makeLinks();
    this.peers = new PeerStatusTable(
      this.self,
      () => platform.clock.now(),
      (node) => this.links.link(node)?.dataHeardAt,
    );
    this.silentLinks = this.#makeSilentLinks();
    this.stalledLinks = new StalledLinkDetector(foundation.platform, this.links);
    const known = foundation.disk?.owner?.members ?? [];
    this.cluster = new ClusterDriver({
      platform,
      self: identity,
      join: [...new Set([...settings.join, ...known.map(({ address }) => address)])],
      known,
      clock: this.clusterClock,
      links: this.links,
      defects: foundation.defects,
      events: wiring.clusterEvents(this),
      damping: settings.buggify?.damping,
    });
    this.routes = new Routes({
      partitionCount: settings.partitionCount,
      catalogue: this.registry.catalogue(this.#acksDefault),
      members: () => this.#routable(),
    });
    this.primaries = this.#makePrimaries();
    this.minCopies = new MinCopies({
      self: identity.id,
      clock: platform.clock,
      timers: this.scheduler,
      settings,
      routes: this.routes,
      partitions: () => this.partitions,
    });
    this.running = new RunningHandlers({
      clock: platform.clock,
      timers: this.scheduler,
      partitionCount: settings.partitionCount,
      look: (partition) => this.partitions.look(partition),
    });
    this.partitions = this.#makePartitions();
    this.fence = this.#makeFence();
    this.memory = this.#watchMemory();
    this.attempts = new Attempts(this.links);
    const { clusterClock, scheduler: timers, links, attempts, partitions, hooks } = this;
    const { defects } = foundation;
    const { operations } = hooks;
    const self = identity.id;
    const detours = (this.detours = this.#makeDetours());
    this.requests = new NodeRequests({
      self,
      timers,
      defects,
      logger: this.foundation.platform.logger,
      links,
      routes: this.routes,
      attempts,
      operations,
      detours,
    });
    const later = { turns: () => this.turns, server: () => this.calls };
    const { watches } = foundation;
    this.caller = new NodeCaller({ ...this.#around(), clusterClock, watches, ...later });
    this.turnServices = this.#makeTurnServices();
    this.turns = new Turns(this.turnServices, hooks);
    this.calls = this.#makeCallServer();
    this.outbox = this.#makeOutbox();
    const { scheduler, clusterNow } = this;
    const sliceKeys = settings.buggify?.sliceKeys;
    this.commits = new CommitNotifier({
      scheduler,
      clusterNow,
      defects,
      partitions,
      hooks,
      sliceKeys,
    });
    this.clients = this.#makeClients();
    this.bootstrap = this.#makeBootstrap();
  }

  /** The cluster's time in milliseconds. */
  readonly clusterNow = (): number =>
    hybridTimeToMs(this.clusterClock.reading(this.foundation.platform.clock.now()));

  /** The cluster time by which expiry is judged. It stands still in a held copy. */
  readonly expiryNow = (): number => this.fence.heldAt || this.clusterNow();

  /**
   * Returns what a feature's factory returned on this node, or `undefined` if the node lacks the
   * feature.
   */
  feature<T extends Hooks>(feature: Feature<T>): T | undefined {
    return this.features.get(feature) as T | undefined;
  }

  get isStarted(): boolean {
    return this.#isStarted;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /**
   * Whether clients are admitted. After a crash of the whole cluster, they must wait for the
   * elections.
   */
  get isOpen(): boolean {
    return this.#recovery?.isOpen ?? true;
  }

  /**
   * Schedules a write of the other members' addresses to disk, so that the node finds them after a
   * crash of the whole cluster.
   */
  noteMembers(): void {
    const { disk, identity } = this.foundation;
    if (disk === undefined || this.#isNoting) return;
    this.#isNoting = true;
    this.scheduler.after(notedMsPerMember * this.cluster.members.size, () => {
      this.#isNoting = false;
      const members = [...this.cluster.members.values()].filter(
        (member) => member.id !== identity.id && isLive(member),
      );
      const { genesis } = this.fence;
      disk.note({
        ...(genesis !== undefined && { genesis }),
        members: members.map(({ id, boot, address, zone, weight }) => ({
          id,
          boot,
          address,
          zone,
          weight,
        })),
      });
    });
  }

  /**
   * Records on disk that this process now writes the data folder. This must finish before the node
   * sends any message (rule 25 of `replication/README.md`).
   */
  async beginDisk(): Promise<void> {
    const { disk, identity } = this.foundation;
    if (disk === undefined) return;
    const { cluster, partitionCount } = this.settings;
    const lives = disk.livesToKeep(identity.id);
    this.peers.selfDisk = { type: "disk", state: "works", lives };
    const owner = {
      ...disk.owner,
      node: identity.id,
      cluster,
      partitionCount,
      members: disk.owner?.members ?? [],
    };
    await disk.begin({ ...owner, lives: [...lives, identity.boot] }, this.#wiring.diskEvents(this));
  }

  /** Starts the node's components, and begins to look for other cluster members. */
  start(): void {
    this.#isStarted = true;
    this.hooks.tellNode({ type: "started" });
    const { disk, platform } = this.foundation;
    const { routes, bootstrap, peers, settings } = this;
    this.#recovery =
      disk &&
      new RestartRecovery({ clock: platform.clock, routes, bootstrap, peers, disk, settings });
    if (disk?.isRestored === true) {
      this.bootstrap.found();
      // The disk names no other member to wait for.
      if (disk.owner?.members.length === 0) this.cluster.created();
      this.partitions.restore();
      // A cold key that cannot be read stops the node.
      if (this.#isStopped) return;
      warnOfAwaitedDisks(this);
    }
    this.cluster.start();
    this.bootstrap.start();
    this.partitions.start();
    this.silentLinks.start();
    if (this.events.isHeard) this.replicationWatch.start();
  }

  /**
   * Replaces the function definitions from the next turn on.
   * @throws LatticeError as `Registry.replace` does
   */
  replaceFunctions(functions: Functions, change?: CodeSwitch): void {
    this.registry.replace(functions);
    this.hooks.tellNode({ type: "reloaded", change });
    this.catalogueChanged();
    for (const link of this.links.upLinks()) link.send("data", this.ownFunctions());
    this.#announceAll();
    const { feed, platform } = this.foundation;
    feed.history.note("functions.reloaded", platform.clock.wallNow());
  }

  /** Makes the features look at all partitions and keys anew. */
  #announceAll(): void {
    for (let partition = 0; partition < this.settings.partitionCount; partition += 1) {
      this.commits.reset(partition);
    }
  }

  ownFunctions(): FunctionsMessage {
    return { type: "functions", functions: this.registry.ofThisNode(this.#acksDefault) };
  }

  /** Tells a node whether it should slow down its calls for this one. */
  tellIfBehind(node: NodeId): void {
    const { isBehind } = this.partitions.backpressure;
    this.links.send(node, "data", { type: "behind", isBehind });
  }

  catalogueChanged(): void {
    const hasChanged = this.routes.functionsChanged(this.registry.catalogue(this.#acksDefault));
    if (hasChanged) this.clients.tableChanged();
  }

  /**
   * Stops the node's components, aborts all work in flight and drops all links. Nothing runs
   * afterwards.
   */
  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.hooks.tellNode({ type: "stopped" });
    this.bootstrap.stop();
    this.scheduler.close();
    this.turns.stop();
    this.caller.close();
    this.outbox.stop();
    this.calls.waiting.close();
    this.clients.close();
    this.cluster.stop();
    this.partitions.stop();
    this.links.close();
    this.events.flush();
  }

  /**
   * Returns the members that clients may route calls to: those that are alive, or only suspected of
   * having failed.
   */
  #routable(): readonly RouteMember[] {
    return [...this.cluster.members.values()].filter(isLive);
  }

  #makeEvents(): EventPublisher {
    const { platform, feed, defects } = this.foundation;
    const log = new EventLog(this.scheduler, platform.logger);
    const events = new EventPublisher(platform.clock, log, feed);
    defects.onTold = (defect) => {
      events.tell({ type: "defect", ...defect });
    };
    return events;
  }

  #makeClockMonitor(): ClockSkewMonitor {
    const { platform, identity } = this.foundation;
    const { clusterClock, events } = this;
    return new ClockSkewMonitor({ self: identity.id, clock: platform.clock, clusterClock, events });
  }

  #makeReplicationWatch(): ReplicationWatch {
    return new ReplicationWatch({
      timers: this.scheduler,
      events: this.events,
      underReplicated: () => underReplicated(this),
    });
  }

  #makeLinks(): Links {
    const { platform, transport } = this.foundation;
    return new Links({
      self: this.foundation.identity,
      platform,
      timers: this.scheduler,
      transport,
      hasSecret: this.settings.secrets.length > 0 || this.settings.linkSecret !== undefined,
      events: this.#wiring.linkEvents(this),
      local: () => this.#local(),
      judgeHello: (peer) => this.cluster.judgeHello(peer),
      refuseOrigin: (peer, features) => this.#refuseOrigin(peer, features),
      admit: (peer, features) => {
        const refused = this.stalledLinks.refusalFor(peer) ?? this.#refuseOrigin(peer, features);
        if (refused !== undefined) return refused;
        this.fence.admitted(features);
        return undefined;
      },
      acceptClient: (channel, hello, known) => this.clients.accept(channel, hello, known),
    });
  }

  #refuseOrigin(peer: NodeIdentity, features: readonly string[]): RefusedMessage | undefined {
    return this.hooks.keeper?.refuse(features) ?? this.fence.refuse(peer, features);
  }

  #makeFence(): GenerationFence {
    const { links, partitions } = this;
    const { platform, disk } = this.foundation;
    const holdChanged = (isHeld: boolean): void => {
      platform.logger.info(`the cluster's background work is ${isHeld ? "paused" : "resumed"}`);
      this.#announceAll();
    };
    const givingWay = this.#wiring.givingWay(this);
    return new GenerationFence({ platform, disk, links, partitions, holdChanged, ...givingWay });
  }

  #watchMemory(): MemoryPressureMonitor {
    const { platform, identity } = this.foundation;
    return new MemoryPressureMonitor({
      self: identity.id,
      memory: platform.memory,
      events: this.events,
      ownersOf: (partition) =>
        this.partitions.replica(partition)?.owners?.processes.map(nodeOf) ?? [],
      broadcast: (message) => {
        for (const link of this.links.upLinks()) link.send("data", message);
      },
      roomMaker: {
        makeRoom: (node, share) => {
          this.hooks.tellNode({ type: "memory-short", node, share });
        },
        hasRoom: () => {
          this.hooks.tellNode({ type: "memory-ample" });
        },
      },
    });
  }

  #makeSilentLinks(): SilentLinkDetector {
    const { scheduler: timers, links, peers } = this;
    return new SilentLinkDetector({
      clock: this.foundation.platform.clock,
      timers,
      links,
      members: () => this.cluster.members.values(),
      isLost: (process) => peers.linked(process) && peers.lost(process),
      suspectsWaited: () => {
        this.partitions.peersChanged();
      },
    });
  }

  #makePrimaries(): Primaries {
    return new Primaries({
      self: this.foundation.identity.id,
      timers: this.scheduler,
      routes: this.routes,
      broadcast: (message) => {
        for (const link of this.links.upLinks()) link.send("data", message);
      },
      changed: (partition) => {
        this.clients.tableChanged();
        this.calls.waiting.changed(partition);
      },
    });
  }

  #makeDetours(): Detours {
    const { identity, platform } = this.foundation;
    const { primaries, routes, hooks } = this;
    hooks.operations.addAll(answering(leadsRequest, () => primaries.all().entries));
    return new Detours({
      self: identity.id,
      logger: platform.logger,
      links: this.links,
      members: () => this.cluster.members.values(),
      probe: (node, via) => this.requests.probe(node, via, leadsRequest),
      heard: (node, all) => {
        const entries = all.filter(({ partition }) => routes.primaryOf(partition) !== node);
        primaries.receive(node, { type: "primaries", entries });
      },
      changed: (node, isReached) => {
        if (!this.isStopped) hooks.tellNode({ type: isReached ? "linked" : "unlinked", node });
      },
    });
  }

  #makeTurnServices(): TurnServices {
    const { platform } = this.foundation;
    const { partitions, clusterClock, minCopies } = this;
    const { replicas, exposeErrors, traceShare, buggify } = this.settings;
    const retireAt = buggify?.retireAt ?? turnSettingsDefault.retireAt;
    const historyBytes = buggify?.historyBytes ?? turnSettingsDefault.historyBytes;
    const hasDisk = this.foundation.disk !== undefined;
    const hasColdKeys = this.foundation.disk?.cold !== undefined;
    return {
      registry: this.registry,
      store: new EntityStore({
        partitions,
        clock: platform.clock,
        clusterClock,
        minCopies,
        hasDisk,
        // A follower with cold keys stacks its commits on the images in its log.
        isReadByFollowers: (name) =>
          hasColdKeys || this.hooks.isReadByFollowers.some((isRead) => isRead(name)),
        takeUpIntents: (partition, leadership) =>
          this.hooks.transactor?.takeUp(partition, leadership) === true,
      }),
      calls: this.caller,
      watchedCalls: () => this.hooks.watchedCalls,
      loggedSends: (address) => this.hooks.sendLog?.loadOf(address),
      moves: this.running,
      values: { encode: encodeValue, decode: decodeValue },
      platform,
      settings: {
        acksDefault: this.#acksDefault,
        hasDisk,
        replicas,
        exposeErrors,
        traceShare,
        checksAll: buggify?.checksAll === true,
        retireAt,
        historyBytes,
      },
    };
  }

  #makeCallServer(): CallServer {
    const { clock, timers, tracer } = this.foundation.platform;
    const { turns, caller, requests } = this;
    return new CallServer({
      ...this.#around(),
      clock,
      timers,
      tracer,
      turns,
      caller,
      requests,
      operations: this.hooks.operations,
      replicas: this.settings.replicas,
      wayTo: (partition) => nodeOf(this.partitions.replica(partition)?.wayToPrimary ?? ""),
      hasCluster: () => this.bootstrap.exists,
      otherTable: (node) => {
        this.cluster.compareWith(node);
      },
    });
  }

  #makeOutbox(): OutboxDelivery {
    const { platform, defects } = this.foundation;
    const { registry, turns, caller, addresses, partitions, events, clusterNow } = this;
    return new OutboxDelivery({
      self: this.foundation.identity.id,
      routes: this.routes,
      links: this.links,
      attempts: this.attempts,
      platform,
      defects,
      registry,
      turns,
      caller,
      addresses,
      partitions,
      events,
      clusterNow,
      timers: this.scheduler,
      housekeeping: this.housekeeping,
      hasBucket: this.settings.bucket !== undefined,
      countServed: (count) => (this.calls.servedCount += count),
      buggify: this.settings.buggify,
    });
  }

  get connectionServices(): ConnectionServices {
    const { platform, identity } = this.foundation;
    const { calls, turns, caller } = this;
    return { self: identity.id, platform, calls, turns, caller };
  }

  #makeClients(): ClientSessions {
    const [{ cluster }, { identity: node }] = [this.settings, this.foundation];
    return new ClientSessions({
      ...this.connectionServices,
      routes: this.routes,
      access: this.foundation.access,
      hooks: this.hooks,
      isOpen: () => this.isOpen,
      welcome: (hello) => welcomeFor({ cluster, node, features: [] }, hello),
    });
  }

  #makePartitions(): Partitions {
    const { settings, foundation, self, peers, clusterClock } = this;
    const { platform } = foundation;
    const { partitionCount, replicas, buggify } = settings;
    return new Partitions({
      platform,
      timers: this.scheduler,
      defects: foundation.defects,
      self,
      partitionCount,
      replicas,
      peers,
      buggify,
      clusterTime: () => clusterClock.read(platform.clock.now()),
      retryBytesMax: platform.heapBytesMax * sharesWithinKeys.retries,
      isBusy: (entity) => this.turns.queuedCount(entity) > 0,
      holdsMerge: (entity) => this.hooks.holdsMerge.some((holds) => holds(entity)),
      latestStamp: () => this.clusterClock.latest,
      isTight: (partition) => this.memory.isTight(partition),
      // A partition is saved whole if it forgets a deletion that the bucket has not seen.
      tightTombstoneMs: 3 * (settings.bucket?.everyMs ?? 0),
      mayHandOver: (partition) =>
        (peers.selfLeaving || !this.minCopies.holds(partition)) &&
        this.running.mayHandOver(partition),
      recovery: () => this.#recovery,
      memory: {
        disk: settings.coldKeys ? foundation.disk : undefined,
        watch: () => this.memory,
        giveUp: (error) => foundation.fatal(error),
        pauseCalls: () => this.turns.pause(),
        announce: () => {
          for (const node of this.cluster.members.keys()) this.tellIfBehind(node);
        },
      },
      events: this.#wiring.partitionEvents(this),
      disk: foundation.disk,
    });
  }

  #makeBootstrap(): Bootstrap {
    const { platform, identity, transport, disk } = this.foundation;
    const { join, joinWaitMs, minNodes, cluster } = this.settings;
    // A folder that has lost its copies still names the members, who may have theirs.
    const known = disk?.owner?.members.map(({ address }) => address) ?? [];
    return new Bootstrap({
      platform,
      self: identity.id,
      joinAddresses: join.length > 0 || known.length === 0 ? join : [identity.address, ...known],
      resolve: transport.resolve?.bind(transport),
      joinWaitMs,
      minNodes,
      links: this.links,
      aliveNodes: () => aliveNodes(this.cluster.members),
      isLinked: (node) => this.peers.hasSpoken(node),
      knowsCluster: () => this.fence.genesis !== undefined,
      claimsBucket: () => this.hooks.keeper?.claims === true,
      prepare: (genesis) => {
        const { partitions, foundation, hooks } = this;
        return hooks.keeper?.found(new FirstCopies(genesis, { ...foundation, partitions }));
      },
      create: (genesis, quorum) => {
        platform.logger.info("created the cluster", { cluster, genesis });
        this.fence.created(genesis);
        this.cluster.created();
        this.minCopies.founding(quorum);
        this.partitions.bootstrap(genesis);
      },
      giveUp: (error) => {
        this.foundation.fatal(error);
      },
    });
  }

  #local(): LocalIdentity {
    const { fence, hooks } = this;
    const features = [...fence.features, ...(hooks.keeper?.features ?? [])];
    return { cluster: this.settings.cluster, node: this.foundation.identity, features };
  }

  /** Returns the dependencies shared by the components that serve calls and that make them. */
  #around(): Omit<NodeCallerOptions, "turns" | "clusterClock" | "server" | "watches"> {
    return {
      self: this.foundation.identity.id,
      platform: this.foundation.platform,
      addresses: this.addresses,
      registry: this.registry,
      serving: this.partitions,
      routes: this.routes,
      links: this.links,
      attempts: this.attempts,
      partitionCount: this.settings.partitionCount,
    };
  }
}
