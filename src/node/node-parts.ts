/**
 * The wiring of one node: first its parts, put together, then which of them hears of what happens in
 * which other. Nothing is decided here. Parts know each other only through small interfaces; where
 * two need each other, the first reaches the second through a function.
 *
 *   links ──▶ cluster (membership) ──▶ placement ──▶ partitions ──▶ primaries, routes ──▶ clients
 *     └─────▶ calls ──▶ turns ──▶ store ──▶ partitions ──▶ answers, outboxes, watches
 */
import { decodeValue, encodeValue } from "../codec/value-bytes.ts";
import type { Functions } from "../definition/function-definition.ts";
import { Registry } from "../runtime/registry/registry.ts";
import { turnSettingsDefault } from "../runtime/turns/turn-services.ts";
import { Turns } from "../runtime/turns/turns.ts";
import { ClusterClock } from "../membership/clock/cluster-clock.ts";
import { isFinal, isLive } from "../membership/member.ts";
import { majority, type Acks } from "../model/acks.ts";
import { LatticeError } from "../model/error.ts";
import {
  nodeOf,
  processId,
  type EntityName,
  type NodeId,
  type PartitionId,
  type ProcessId,
} from "../model/ids.ts";
import { limits } from "../model/limits.ts";
import { hybridTimeToMs } from "../model/time.ts";
import type { RoleChange } from "../replication/effect.ts";
import type { Placement } from "../ring/placement.ts";
import { Entity } from "../state/entity.ts";
import type { FunctionsMessage, Message, NodeIdentity } from "../wire/messages.ts";
import { Addresses } from "../runtime/calls/addresses.ts";
import { Attempts } from "../runtime/calls/attempts.ts";
import { CallServer } from "../runtime/calls/call-server.ts";
import { FeedDriver } from "../features/events/feed-driver.ts";
import { NodeCaller, type NodeCallerOptions } from "../runtime/calls/node-caller.ts";
import { ExpirySweep } from "../features/expiry/expiry-sweep.ts";
import { TakeoverScan } from "../runtime/partitions/takeover-scan.ts";
import { NodeRequests } from "../runtime/calls/node-requests.ts";
import { OutboxDriver } from "../runtime/outbox/outbox-driver.ts";
import { TimerDriver } from "../features/timers/timer-driver.ts";
import { Bootstrap } from "../runtime/cluster/bootstrap.ts";
import { ClusterDriver, type ClusterEvents } from "../runtime/cluster/cluster-driver.ts";
import { RestartRecovery } from "../runtime/cluster/restart-recovery.ts";
import { MinCopies } from "../runtime/cluster/min-copies.ts";
import { Primaries } from "../runtime/cluster/primaries.ts";
import { Routes, type RouteMember } from "../runtime/cluster/routes.ts";
import { DocumentServer } from "../features/documents/document-server.ts";
import { aliveNodes } from "../runtime/cluster/living.ts";
import { welcomeFor, type LocalIdentity } from "../runtime/links/handshake.ts";
import type { LinkEvents } from "../runtime/links/link-events.ts";
import { FailedSendIndex } from "../features/failed-sends/failed-send-index.ts";
import { Links } from "../runtime/links/links.ts";
import { RefusalLog } from "../runtime/links/refusal-log.ts";
import { SilenceWatch } from "../runtime/links/silence-watch.ts";
import { Caches } from "../features/memory/caches.ts";
import { MemoryWatch } from "../runtime/partitions/memory-watch.ts";
import { Announcer } from "../runtime/diagnostics/announcer.ts";
import { ClockWatch } from "../runtime/diagnostics/clock-watch.ts";
import { EventLog } from "../runtime/diagnostics/event-log.ts";
import { memberEvents } from "../runtime/diagnostics/member-events.ts";
import { movedCount } from "../runtime/diagnostics/moved-count.ts";
import { PartitionNews } from "../runtime/diagnostics/partition-news.ts";
import { ReplicationWatch } from "../runtime/diagnostics/replication-watch.ts";
import type { NodeFoundation } from "./node-foundation.ts";
import type { NodeSettings } from "./options.ts";
import { EntityStore } from "../runtime/partitions/entity-store.ts";
import { PeerBook, unansweredRedialMs } from "../runtime/partitions/peer-book.ts";
import type { PartitionEvents } from "../runtime/partitions/partition-events.ts";
import { Partitions } from "../runtime/partitions/partitions.ts";
import { RunningHandlers } from "../runtime/partitions/running-handlers.ts";
import { Indexes } from "../features/search/indexes.ts";
import { LiveSearches } from "../features/search/live-searches.ts";
import { Searches } from "../features/search/searches.ts";
import { CallDoor } from "../runtime/clients/call-door.ts";
import { ClientSessions } from "../runtime/clients/client-sessions.ts";
import { WatchServer } from "../features/watch/watch-server.ts";
import type { DiskEvents } from "../runtime/disk/node-disk.ts";
import { Scheduler } from "../runtime/scheduler/scheduler.ts";
import { underReplicated } from "./under-replicated.ts";

/** Changes of the members are written down together: the more there are, the rarer. */
const notedMsPerMember = 10;

export class NodeParts {
  readonly settings: NodeSettings;
  readonly foundation: NodeFoundation;
  readonly self: ProcessId;
  readonly registry: Registry;
  readonly peers: PeerBook;
  readonly links: Links;
  readonly silence: SilenceWatch;
  readonly cluster: ClusterDriver;
  readonly routes: Routes;
  readonly primaries: Primaries;
  readonly bootstrap: Bootstrap;
  readonly minCopies: MinCopies;
  readonly partitions: Partitions;
  readonly running: RunningHandlers;
  readonly turns: Turns;
  readonly attempts: Attempts;
  readonly requests: NodeRequests;
  readonly calls: CallServer;
  readonly caller: NodeCaller;
  readonly takeoverScan: TakeoverScan;
  readonly outbox: OutboxDriver;
  readonly failedSends = new FailedSendIndex();
  readonly entityTimers: TimerDriver;
  readonly feeds: FeedDriver;
  readonly indexes: Indexes;
  readonly searches: Searches;
  readonly memory: MemoryWatch;
  /** What goes when memory is short. */
  readonly caches: Caches;
  readonly watches: WatchServer;
  readonly documents: DocumentServer;
  readonly clients: ClientSessions;
  /** Calls in flight that came over each link. */
  readonly doors = new Map<NodeId, CallDoor>();
  readonly counts = {
    takeovers: 0,
    forksMerged: 0,
    /** Long-deleted entities that partitions led by this node have forgotten. */
    reaped: 0,
    /** Changes by forks to entities that had been reaped. */
    lateCommits: 0,
  };
  /** The last term in which each partition was led here: one goes on after a handover that is given up. */
  readonly ledTerms = new Map<PartitionId, number>();
  /** Timers of the node itself, which end with it. */
  readonly timers: Scheduler;
  readonly events: Announcer;
  readonly news: PartitionNews;
  readonly replicationWatch: ReplicationWatch;
  readonly clockWatch: ClockWatch;
  /** The time of the cluster, as this node has it. */
  readonly clusterClock: ClusterClock;
  /** A link to another node has been up. */
  wasLinked = false;
  readonly #addresses: Addresses;
  readonly #sweep: ExpirySweep;
  readonly #acksDefault: Acks;
  #recovery: RestartRecovery | undefined;
  #isStarted = false;
  #isStopped = false;
  /** The addresses of the others will be written down. */
  #isNoting = false;

  constructor(settings: NodeSettings, foundation: NodeFoundation) {
    const { platform, identity } = foundation;
    this.settings = settings;
    this.foundation = foundation;
    this.self = processId(identity.id, identity.boot);
    this.#acksDefault = settings.acks ?? majority(settings.replicas);
    this.registry = new Registry(settings.functions, settings.auth === undefined);
    this.#addresses = new Addresses(settings.partitionCount);
    this.timers = new Scheduler(platform.timers);
    this.events = this.#makeEvents();
    this.news = new PartitionNews(this.events);
    // A clock that was set back meanwhile would find every call too late for what is on the disk.
    const lagMs = settings.buggify?.watermarkLagMs ?? limits.watermarkLagMs;
    const startsAt = Math.max(platform.clock.wallNow(), (foundation.disk?.watermark ?? 0) + lagMs);
    this.clusterClock = new ClusterClock(platform.clock.now(), startsAt);
    this.clockWatch = this.#makeClockWatch();
    this.replicationWatch = this.#makeReplicationWatch();
    this.links = this.#makeLinks();
    this.peers = new PeerBook(
      this.self,
      () => platform.clock.now(),
      (node) => this.links.link(node)?.dataHeardAt,
    );
    this.silence = this.#watchSilence();
    const known = foundation.disk?.owner?.members ?? [];
    this.cluster = new ClusterDriver({
      platform,
      self: identity,
      join: [...new Set([...settings.join, ...known.map(({ address }) => address)])],
      known,
      clock: this.clusterClock,
      links: this.links,
      defects: foundation.defects,
      events: clusterEvents(this),
      damping: settings.buggify?.damping,
    });
    this.routes = new Routes({
      partitionCount: settings.partitionCount,
      catalogue: this.registry.catalogue(this.#acksDefault),
      members: () => this.#routable(),
    });
    this.primaries = this.#makePrimaries();
    this.minCopies = new MinCopies({
      ...{ self: identity.id, clock: platform.clock, timers: this.timers, settings },
      ...{ routes: this.routes, partitions: () => this.partitions },
    });
    this.running = new RunningHandlers({
      ...{ clock: platform.clock, timers: this.timers, partitionCount: settings.partitionCount },
      look: (partition) => this.partitions.look(partition),
    });
    this.partitions = this.#makePartitions();
    this.memory = this.#watchMemory();
    this.caches = new Caches({
      ...{ registry: this.registry, addresses: this.#addresses, partitions: this.partitions },
      turns: () => this.turns,
      isTight: (partition) => this.memory.isTight(partition),
    });
    this.attempts = new Attempts(this.links);
    const { clusterClock, timers, links, attempts, routes } = this;
    const { defects } = foundation;
    const requests = new NodeRequests({ self: identity.id, timers, defects, links, attempts });
    this.requests = requests;
    const later = { turns: () => this.turns, server: () => this.calls };
    const { watch } = foundation.watches;
    this.caller = new NodeCaller({ ...this.#around(), clusterClock, watch, ...later });
    this.turns = this.#makeTurns();
    this.documents = this.#makeDocuments();
    this.calls = new CallServer({
      ...this.#around(),
      ...{ clock: platform.clock, timers: platform.timers, tracer: platform.tracer },
      ...{ turns: this.turns, caller: this.caller, requests, replicas: settings.replicas },
      documents: this.documents,
      wayTo: (partition) => nodeOf(this.partitions.replica(partition)?.wayToPrimary ?? ""),
      otherTable: (node) => {
        this.cluster.compareWith(node);
      },
    });
    const { registry, turns, caller, partitions, events } = this;
    const addresses = this.#addresses;
    const driven = { platform, defects, registry, turns, addresses, partitions, events };
    const clusterNow = this.#clusterNow;
    const sending = { caller, clusterNow, moves: this.running, buggify: settings.buggify };
    this.outbox = new OutboxDriver({ ...driven, ...sending });
    this.#sweep = new ExpirySweep({
      ...{ timers: this.timers, turns, registry, addresses, partitions, clusterNow },
      partitionCount: settings.partitionCount,
      isTight: (partition) => this.memory.isTight(partition),
      keptMs: settings.buggify?.lapsedKeptMs,
    });
    const isHere = (client: string, principal: string): boolean =>
      client === caller.id || this.clients.isConnected(client, principal);
    const leases = { timers, requests, isHere };
    this.entityTimers = new TimerDriver({ ...driven, sweep: this.#sweep, clusterNow, leases });
    this.feeds = new FeedDriver({ ...driven, timers });
    const { partitionCount } = settings;
    this.indexes = new Indexes({ ...driven, timers, partitionCount, clusterNow });
    this.searches = new Searches({
      ...{ clock: platform.clock, timers, registry, routes, requests, clusterNow },
      indexes: this.indexes,
      afterPoll: (run) => platform.timers.afterPoll(run),
    });
    const heirs = [this.outbox, this.entityTimers, this.feeds, this.failedSends];
    this.takeoverScan = new TakeoverScan({ timers: this.timers, defects, partitions, heirs });
    this.watches = this.#makeWatches();
    this.clients = this.#makeClients();
    this.bootstrap = this.#makeBootstrap();
  }

  get isStarted(): boolean {
    return this.#isStarted;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Whether clients are let in: after a crash of all, not before the elections. */
  get isOpen(): boolean {
    return this.#recovery?.isOpen ?? true;
  }

  /** Writes down where the others are, soon: after a crash of all this is where to look for them. */
  noteMembers(): void {
    const { disk, identity } = this.foundation;
    if (disk === undefined || this.#isNoting) return;
    this.#isNoting = true;
    this.timers.after(notedMsPerMember * this.cluster.members.size, () => {
      this.#isNoting = false;
      const members = [...this.cluster.members.values()].filter(
        (member) => member.id !== identity.id && isLive(member),
      );
      disk.noteMembers(
        members.map(({ id, boot, address, zone, weight }) => ({ id, boot, address, zone, weight })),
      );
    });
  }

  /** From now on this process writes the disk (rule 25); before it speaks to anybody. */
  async beginDisk(): Promise<void> {
    const { disk, identity } = this.foundation;
    if (disk === undefined) return;
    const { cluster, partitionCount } = this.settings;
    const lives = disk.livesToKeep(identity.id);
    this.peers.selfDisk = { type: "disk", state: "works", lives };
    const owner = {
      node: identity.id,
      cluster,
      partitionCount,
      members: disk.owner?.members ?? [],
    };
    await disk.begin({ ...owner, lives: [...lives, identity.boot] }, diskEvents(this));
  }

  /** Starts to look for other nodes. */
  start(): void {
    this.#isStarted = true;
    const { disk, platform } = this.foundation;
    const { routes, bootstrap, peers, settings } = this;
    this.#recovery =
      disk &&
      new RestartRecovery({ clock: platform.clock, routes, bootstrap, peers, disk, settings });
    if (disk?.isRestored === true) {
      this.bootstrap.found();
      // There is nobody to wait for.
      if (disk.owner?.members.length === 0) this.cluster.created();
      this.partitions.restore();
    }
    this.cluster.start();
    this.bootstrap.start();
    this.partitions.start();
    this.silence.start();
    if (this.events.isHeard) this.replicationWatch.start();
  }

  /** Runs other definitions from the next turn on. @throws LatticeError as `Registry.replace` does */
  replaceFunctions(functions: Functions): void {
    this.registry.replace(functions);
    this.indexes.rebuild();
    this.catalogueChanged();
    for (const link of this.links.upLinks()) link.send("data", this.ownFunctions());
    for (let partition = 0; partition < this.settings.partitionCount; partition += 1) {
      // Watchers come back at once, and are served by the new definitions or refused.
      this.watches.partitionEnded(partition);
      this.documents.partitionEnded(partition);
      // What expires may have an `onExpire` now.
      if (this.partitions.isPrimary(partition)) this.takeoverScan.began(partition);
    }
  }

  ownFunctions(): FunctionsMessage {
    return { type: "functions", functions: this.registry.ofThisNode(this.#acksDefault) };
  }

  catalogueChanged(): void {
    const hasChanged = this.routes.functionsChanged(this.registry.catalogue(this.#acksDefault));
    if (hasChanged) this.clients.tableChanged();
  }

  /** Ends everything in flight and drops all links; nothing of these parts runs afterwards. */
  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.bootstrap.stop();
    this.entityTimers.stop();
    this.turns.stop();
    this.caller.close();
    this.outbox.stop();
    this.watches.stop();
    this.calls.close();
    this.clients.close();
    this.cluster.stop();
    this.partitions.stop();
    this.links.close();
    this.events.flush();
    this.timers.close();
  }

  /** All members that a client may have to dial. */
  #routable(): readonly RouteMember[] {
    return [...this.cluster.members.values()].filter(isLive);
  }

  #makeEvents(): Announcer {
    const { platform, feed, defects } = this.foundation;
    const log = new EventLog(this.timers, platform.logger);
    const events = new Announcer(platform.clock, log, feed);
    defects.onTold = (defect) => {
      events.tell({ type: "defect", ...defect });
    };
    return events;
  }

  #makeClockWatch(): ClockWatch {
    const { platform, identity } = this.foundation;
    const { clusterClock, events } = this;
    return new ClockWatch({ self: identity.id, clock: platform.clock, clusterClock, events });
  }

  #makeReplicationWatch(): ReplicationWatch {
    return new ReplicationWatch({
      timers: this.timers,
      events: this.events,
      underReplicated: () => underReplicated(this),
    });
  }

  #makeLinks(): Links {
    const { platform, transport } = this.foundation;
    return new Links({
      platform,
      transport,
      keys: this.#addresses.keys,
      hasSecret: this.settings.secrets.length > 0,
      events: linkEvents(this),
      local: () => this.#local(),
      judgeHello: (peer) => this.cluster.judgeHello(peer),
      acceptClient: (channel, hello, known) => this.clients.accept(channel, hello, known),
    });
  }

  #watchMemory(): MemoryWatch {
    const { platform, identity } = this.foundation;
    return new MemoryWatch({
      ...{ self: identity.id, memory: platform.memory, events: this.events },
      ownersOf: (partition) =>
        this.partitions.replica(partition)?.owners?.processes.map(nodeOf) ?? [],
      broadcast: (message) => {
        for (const link of this.links.upLinks()) link.send("data", message);
      },
      roomMaker: {
        makeRoom: (node, share) => {
          this.caches.makeRoom(node, share);
          this.#sweep.makeRoom();
        },
        hasRoom: () => {
          this.caches.hasRoom();
        },
      },
    });
  }

  #watchSilence(): SilenceWatch {
    const { timers, links, peers } = this;
    return new SilenceWatch({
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
      timers: this.timers,
      routes: this.routes,
      broadcast: (message) => {
        for (const link of this.links.upLinks()) link.send("data", message);
      },
      changed: (partition) => {
        this.clients.tableChanged();
        this.calls.partitionChanged(partition);
      },
    });
  }

  #makeTurns(): Turns {
    const { platform, compute } = this.foundation;
    const { replicas, exposeErrors, traceShare, buggify } = this.settings;
    const retireAt = buggify?.retireAt ?? turnSettingsDefault.retireAt;
    const historyBytes = buggify?.historyBytes ?? turnSettingsDefault.historyBytes;
    const eventWindow = buggify?.eventWindow ?? turnSettingsDefault.eventWindow;
    return new Turns({
      registry: this.registry,
      store: new EntityStore({
        ...{ partitions: this.partitions, clock: platform.clock, clusterClock: this.clusterClock },
        ...{ room: this, minCopies: this.minCopies },
      }),
      calls: this.caller,
      moves: this.running,
      compute,
      values: { encode: encodeValue, decode: decodeValue },
      platform,
      holdTimers: (name) => {
        this.entityTimers.hold(name);
      },
      settings: {
        ...{ acksDefault: this.#acksDefault, replicas },
        ...{ exposeErrors, traceShare, retireAt, historyBytes, eventWindow },
      },
    });
  }

  readonly #clusterNow = (): number =>
    hybridTimeToMs(this.clusterClock.reading(this.foundation.platform.clock.now()));

  #makeDocuments(): DocumentServer {
    const { platform, identity } = this.foundation;
    const { timers, registry, turns, partitions } = this;
    return new DocumentServer({
      ...{ self: identity.id, platform, timers, registry, turns, partitions },
      addresses: this.#addresses,
      clusterNow: this.#clusterNow,
      historyBytes: this.settings.buggify?.historyBytes ?? turnSettingsDefault.historyBytes,
      missesNodes: () =>
        [...this.cluster.members.values()].some((one) => !isLive(one) && !isFinal(one.status)),
    });
  }

  #makeWatches(): WatchServer {
    const { platform, identity, defects } = this.foundation;
    const { timers, registry, requests, indexes } = this;
    const changed = (name: string): void => this.watches.changed(name);
    return new WatchServer({
      searches: new LiveSearches({
        self: identity.id,
        timers,
        registry,
        requests,
        indexes,
        changed,
      }),
      tag: `${identity.boot.toString(36)}${platform.ids.unique().slice(0, 6)}`,
      platform,
      defects,
      addresses: this.#addresses,
      registry: this.registry,
      turns: this.turns,
      clusterNow: this.#clusterNow,
      follow: this.foundation.watches.watch,
      source: {
        isServing: (partition) => this.partitions.isServing(partition),
        visible: (partition, name) => this.partitions.visible(partition, name),
        primaryOf: (partition) => this.routes.primaryOf(partition),
      },
      send: (link, message) => this.clients.send(link, message),
    });
  }

  #makeClients(): ClientSessions {
    const { platform, identity } = this.foundation;
    return new ClientSessions({
      self: identity.id,
      platform,
      routes: this.routes,
      calls: this.calls,
      access: this.foundation.access,
      watches: () => this.watches,
      isOpen: () => this.isOpen,
      welcome: (hello) => welcomeFor(this.#local(), hello),
    });
  }

  #makePartitions(): Partitions {
    const { settings, foundation, self, peers, clusterClock } = this;
    const { platform } = foundation;
    const { partitionCount, replicas, buggify } = settings;
    return new Partitions({
      ...{ platform, defects: foundation.defects },
      ...{ self, partitionCount, replicas, peers, buggify },
      clusterTime: () => clusterClock.read(platform.clock.now()),
      retryBytesMax: platform.heapBytesMax * limits.retryHeapShare,
      isBusy: (entity) => this.turns.queuedCount(entity) > 0,
      isTight: (partition) => this.memory.isTight(partition),
      mayHandOver: (partition) =>
        (peers.selfLeaving || !this.minCopies.holds(partition)) &&
        this.running.mayHandOver(partition),
      recovery: () => this.#recovery,
      events: partitionEvents(this),
      disk: foundation.disk,
    });
  }

  #makeBootstrap(): Bootstrap {
    const { platform, identity } = this.foundation;
    const { join, joinWaitMs, minNodes, cluster } = this.settings;
    return new Bootstrap({
      platform,
      self: identity.id,
      joinAddresses: join.filter((address) => address !== identity.address),
      joinWaitMs,
      minNodes,
      aliveNodes: () => aliveNodes(this.cluster.members),
      isBeingJudged: () => this.links.isBeingJudged,
      isLinked: (node) => this.peers.hasSpoken(node),
      create: (genesis) => {
        platform.logger.info("created the cluster", { cluster, genesis });
        this.#warnIfAlone();
        this.cluster.created();
        this.minCopies.founding();
        this.partitions.bootstrap(genesis);
      },
      giveUp: (error) => {
        this.foundation.fatal(error);
      },
    });
  }

  /** It has join addresses, but found nobody there. */
  #warnIfAlone(): void {
    const { settings, foundation } = this;
    const others = this.bootstrap.elsewhere;
    if (others.length === 0 || aliveNodes(this.cluster.members).length > 1) return;
    foundation.platform.logger.warn(
      `none of ${others.join(", ")} answered in ${settings.joinWaitMs} ms: serving alone, and ` +
        "joining when one does; start a node there or correct --join",
    );
  }

  #local(): LocalIdentity {
    return { cluster: this.settings.cluster, node: this.foundation.identity };
  }

  /** The parts that both the server and the caller of calls depend on. */
  #around(): Omit<NodeCallerOptions, "turns" | "clusterClock" | "server" | "watch"> {
    return {
      self: this.foundation.identity.id,
      platform: this.foundation.platform,
      addresses: this.#addresses,
      registry: this.registry,
      serving: this.partitions,
      routes: this.routes,
      links: this.links,
      attempts: this.attempts,
      partitionCount: this.settings.partitionCount,
    };
  }
}

/** Refusals by a node that this one cannot form a cluster with. */
const mismatches = new Set(["cluster_mismatch", "settings_mismatch", "protocol_mismatch"]);

function linkEvents(parts: NodeParts): LinkEvents {
  return {
    linkUp: (peer) => {
      parts.wasLinked = true;
      // From now on these parts are not built anew (`LatticeNode`, boot ids).
      parts.foundation.disk?.releaseRestored();
      const isNew = parts.peers.linkUp(processId(peer.id, peer.boot));
      parts.cluster.linkUp(peer);
      if (isNew) parts.routes.started(peer.id);
      parts.links.send(peer.id, "data", parts.peers.selfDisk);
      parts.links.send(peer.id, "data", parts.primaries.all());
      const token = parts.foundation.access.ownToken;
      parts.links.send(peer.id, "data", { type: "credentials", token });
      parts.links.send(peer.id, "data", parts.ownFunctions());
      parts.links.send(peer.id, "data", parts.memory.message);
      parts.partitions.linkUp(processId(peer.id, peer.boot));
      parts.calls.linksChanged();
    },
    linkDown: (peer) => {
      const process = processId(peer.id, peer.boot);
      parts.peers.linkDown(process);
      parts.memory.lost(peer.id);
      parts.attempts.linkLost(peer.id);
      parts.doors.get(peer.id)?.close();
      parts.doors.delete(peer.id);
      parts.partitions.linkDown(process);
      // By then, an unanswered re-dial counts as a loss.
      parts.timers.after(unansweredRedialMs, () => {
        parts.partitions.peersChanged(process);
      });
    },
    evidence: (node, boot, evidence) => {
      if (!parts.peers.note(node, boot, evidence)) return;
      parts.cluster.linkLost(node, boot, evidence);
      parts.partitions.peersChanged(processId(node, boot));
    },
    message: (peer, message) => {
      if (parts.isStopped) return;
      parts.cluster.heardFrom(peer.id);
      try {
        receive(parts, peer, message);
      } catch (error) {
        // The message counts as lost, which every protocol here tolerates; the link stays.
        parts.foundation.defects.note(error);
      }
    },
    drained: (node) => {
      parts.doors.get(node)?.drained();
      const process = parts.peers.presentOf(node);
      if (process !== undefined) parts.partitions.drained(process);
    },
    bootTooLow: (remembered) => {
      parts.foundation.bootTooLow(remembered);
    },
    ...refusalEvents(parts),
    duplicateNode: (refused) => {
      parts.events.tell({ type: "node.duplicate", ...refused });
    },
  };
}

/** Nodes that do not fit together. */
function refusalEvents(
  parts: NodeParts,
): Pick<LinkEvents, "refused" | "unproven" | "strangerRefused"> {
  const { logger, clock } = parts.foundation.platform;
  const refusals = new RefusalLog(clock, logger);
  return {
    refused: (address, code, message) => {
      if (code === "duplicate_node") {
        parts.foundation.fatal(new LatticeError("failed_precondition", message));
      } else if (code === "leaving" || code === "same_node") {
        logger.debug("a handshake was refused", { address, code, message });
        if (code === "same_node") parts.bootstrap.isSelf(address);
      } else {
        refusals.warn("a handshake was refused", address, { address, code, message });
        if (!mismatches.has(code)) return;
        const error = new LatticeError("incompatible", `${address} refused this node: ${message}`);
        parts.bootstrap.misfit(address, error);
      }
    },
    unproven: (address, message) => {
      refusals.warn("a node does not share the secret", address, { address, message });
      parts.bootstrap.misfit(
        address,
        new LatticeError("unauthenticated", `${address}: ${message}`),
      );
    },
    strangerRefused: (remoteAddress, message) => {
      const host = remoteAddress.slice(0, remoteAddress.lastIndexOf(":"));
      refusals.warn("refused a node that does not share the secret", host, { host, message });
    },
  };
}

function receive(parts: NodeParts, peer: NodeIdentity, message: Message): void {
  switch (message.type) {
    case "membership":
      parts.cluster.receive(peer.id, message.message);
      return;
    case "replication":
      // Whoever speaks of partitions has some, or a disk that has.
      parts.bootstrap.found();
      if (message.to === parts.self) parts.partitions.receive(message.from, message.message);
      return;
    case "call":
      doorOf(parts, peer.id).serve(message);
      return;
    case "cancel":
      parts.doors.get(peer.id)?.cancel(message.id);
      return;
    case "reply":
    case "failure":
      parts.attempts.answered(message);
      return;
    case "primaries":
      if (message.entries.length > 0) parts.bootstrap.found();
      parts.primaries.receive(peer.id, message);
      return;
    case "disk":
      parts.peers.diskTold(processId(peer.id, peer.boot), message);
      parts.partitions.peersChanged();
      return;
    case "memory":
      parts.memory.heard(peer.id, message);
      return;
    case "credentials":
      parts.foundation.access.trust(peer.id, message.token);
      return;
    case "functions":
      parts.registry.learnOthers(peer.id, message.functions);
      parts.catalogueChanged();
      return;
    case "echo":
      if (!message.reply) parts.links.send(peer.id, "data", { type: "echo", reply: true });
      return;
    default:
      parts.foundation.platform.logger.warn("a node sent what only clients exchange", {
        peer: peer.id,
        type: message.type,
      });
  }
}

function doorOf(parts: NodeParts, node: NodeId): CallDoor {
  let door = parts.doors.get(node);
  if (door === undefined) {
    door = new CallDoor({
      node,
      self: parts.foundation.identity.id,
      server: parts.calls,
      send: (message) => parts.links.send(node, "data", message),
      hasRoom: () => parts.links.roomFor(node) !== "full",
    });
    parts.doors.set(node, door);
  }
  return door;
}

export function clusterEvents(parts: NodeParts): ClusterEvents {
  return {
    memberChanged: (member, previous) => {
      parts.peers.memberChanged(member);
      parts.noteMembers();
      parts.partitions.peersChanged();
      if (parts.routes.memberChanged(member, previous)) parts.clients.tableChanged();
      for (const event of memberEvents(member, previous)) parts.events.tell(event);
    },
    linkDoubtful: (node) => {
      parts.silence.doubt(node);
    },
    refuted: (accuser) => {
      parts.events.tell({ type: "node.accused", accuser });
    },
    placementChanged: (placement) => {
      const before = parts.routes.placement;
      parts.routes.setPlacement(placement);
      placementChanged(parts, placement, before);
      parts.partitions.placementChanged(placement);
      parts.clients.tableChanged();
    },
    clockSet: (aheadMs) => {
      parts.clockWatch.clockSet(aheadMs);
      parts.entityTimers.clockSet();
      parts.watches.clockSet();
      parts.indexes.rebuild();
    },
    secondPassed: () => {
      parts.clockWatch.look();
      parts.memory.look();
      forgetPeers(parts);
      forgetFunctions(parts);
    },
    forgotten: (by) => {
      const { id } = parts.foundation.identity;
      const why = `${id} was declared gone on ${by}: it stops, and its copies are dropped; start it again`;
      parts.foundation.fatal(new LatticeError("failed_precondition", why));
    },
    outdated: () => {
      const { id } = parts.foundation.identity;
      const why = `a later start of ${id} is running: this one stops`;
      parts.foundation.fatal(new LatticeError("failed_precondition", why));
    },
  };
}

/** What membership has forgotten of a dead node is forgotten here too, unless a copy names it. */
function forgetPeers({ cluster: { members }, peers, partitions }: NodeParts): void {
  // The members include this node, and the peers do not.
  if (peers.count < members.size) return;
  const named = partitions.namedNodes();
  peers.keep((node) => members.has(node) || named.has(node));
}

/**
 * What a node runs counts until it has left for good, and not only while it lives: calls may wait for it
 * that were sent before it crashed.
 */
function forgetFunctions(parts: NodeParts): void {
  const { members } = parts.cluster;
  const isGone = (node: NodeId): boolean => {
    const member = members.get(node);
    return member === undefined || isFinal(member.status);
  };
  if (parts.registry.forgetOthers(isGone)) parts.catalogueChanged();
}

function placementChanged(parts: NodeParts, placement: Placement, before?: Placement): void {
  if (!parts.events.isHeard || before?.tableId === placement.tableId) return;
  parts.events.tell({
    type: "placement.changed",
    tableId: placement.tableId,
    memberCount: placement.members.length,
    movedCount: movedCount(placement, before),
  });
}

function diskEvents(parts: NodeParts): DiskEvents {
  return {
    synced: (partition, mark) => {
      if (!parts.isStopped) parts.partitions.synced(partition, mark);
    },
    writeImage: (partition) => {
      // Before the start no replica has its copy yet, and the image would say that there is none.
      if (parts.isStarted && !parts.isStopped) parts.partitions.writeImage(partition);
    },
    changed: (failure) => {
      if (parts.isStopped) return;
      const state = failure === undefined ? "works" : "fails";
      parts.peers.selfDisk = { ...parts.peers.selfDisk, state };
      for (const link of parts.links.upLinks()) link.send("data", parts.peers.selfDisk);
      parts.partitions.peersChanged();
    },
  };
}

export function partitionEvents(parts: NodeParts): PartitionEvents {
  return {
    roleChanged: (partition, change) => {
      roleChanged(parts, partition, change);
    },
    committed: (partition, entities) => {
      const replica = parts.partitions.replica(partition);
      const leads = replica?.serving === "primary";
      if (!leads) parts.calls.partitionChanged(partition);
      for (const name of entities) {
        if (!leads) shownChanged(parts, name);
        // One that was reaped is as one that never was.
        else ledChanged(parts, partition, replica.committedEntity(name) ?? Entity.create(name));
      }
    },
    committedAlone: (partition, entity) => {
      ledChanged(parts, partition, entity);
    },
    replaced: (partition) => {
      parts.watches.partitionEnded(partition);
      parts.documents.partitionEnded(partition);
      parts.indexes.reset(partition);
    },
    ownersChanged: (partition) => {
      parts.clients.tableChanged();
      const replica = parts.partitions.replica(partition);
      if (replica?.owners === undefined) return;
      parts.news.ownersChanged(partition, replica.owners, replica.role === "primary");
    },
    forkMerged: (partition, commitCount) => {
      parts.counts.forksMerged += commitCount;
      parts.events.tell({ type: "fork.merged", partition, commitCount });
    },
    reaped: (count) => {
      parts.counts.reaped += count;
    },
    forkRefused: (partition, from, entities) => {
      parts.counts.lateCommits += entities.length;
      parts.events.tell({ type: "fork.refused", partition, node: nodeOf(from), entities });
    },
    diverged: (partition, primary) => {
      parts.events.tell({ type: "diverged", partition, primary });
    },
    stamped: (from, time) => {
      parts.clockWatch.observe(nodeOf(from), time);
    },
    isAwaited: (partition) => parts.calls.isAwaited(partition),
    roomFor: (to) => parts.links.roomFor(nodeOf(to)),
    protocolOf: (to) => parts.links.link(nodeOf(to))?.data?.protocol ?? 0,
    send: (to, message) =>
      parts.links.send(nodeOf(to), "data", { type: "replication", from: parts.self, to, message }),
  };
}

/** What readers are shown of an entity moved on, also without a majority. */
function shownChanged(parts: NodeParts, name: EntityName): void {
  parts.watches.changed(name);
  parts.documents.changed(name);
}

/** The committed state of an entity that this node leads moved on. */
function ledChanged(parts: NodeParts, partition: PartitionId, entity: Entity): void {
  shownChanged(parts, entity.name);
  if (entity.documentsIfAny !== undefined) parts.documents.noteHistory(entity);
  parts.indexes.changed(partition, entity.name);
  parts.entityTimers.entityChanged(partition, entity);
  parts.feeds.entityChanged(partition, entity);
  parts.failedSends.entityChanged(partition, entity);
  // The last: what it delivers at once may change the entity again.
  parts.outbox.entityChanged(partition, entity);
}

function roleChanged(parts: NodeParts, partition: PartitionId, change: RoleChange): void {
  const { serving, term, primary } = change;
  parts.news.roleChanged(partition, change);
  parts.indexes.reset(partition);
  if (serving === "primary" && term !== undefined) {
    const isNew = parts.ledTerms.get(partition) !== term.number;
    if (isNew && term.number > 1) parts.counts.takeovers += 1;
    parts.ledTerms.set(partition, term.number);
    parts.primaries.lead(partition, term.number);
    parts.takeoverScan.began(partition);
  } else {
    parts.primaries.resign(partition);
    parts.takeoverScan.ended(partition);
    parts.running.partitionEnded(partition);
    parts.outbox.partitionEnded(partition);
    parts.failedSends.partitionEnded(partition);
    parts.entityTimers.partitionEnded(partition);
    parts.caches.partitionEnded(partition);
    if (primary !== "" && primary !== parts.self && term !== undefined) {
      parts.primaries.heard(partition, nodeOf(primary), term.number);
    }
  }
  parts.watches.partitionEnded(partition);
  parts.documents.partitionEnded(partition);
  parts.calls.partitionChanged(partition);
  if (primary !== "") parts.bootstrap.found();
}
