/**
 * A whole cluster in one process on virtual time: the code of real nodes and clients over a
 * simulated network, with a separate platform for every process. `createTestCluster` is the public
 * form for users; the simulator adds random faults and calls.
 */
import { connectWith, type Client } from "../client/client.ts";
import type { ConnectOptions } from "../client/connect-options.ts";
import { connectToWatch } from "../client/watching-client.ts";
import type { Functions } from "../definition/function-definition.ts";
import { blockingGzip } from "../features/bucket/format/gzip.ts";
import type { StoreAddress } from "../features/bucket/stores/store-address.ts";
import { LatticeError } from "../model/error.ts";
import type { Acks } from "../model/acks.ts";
import type { NodeId } from "../model/ids.ts";
import { beginNode } from "../node/launch.ts";
import type { Buggify } from "../runtime/buggify.ts";
import type { FeatureOptions } from "../runtime/feature.ts";
import type { LatticeNode } from "../node/lattice-node.ts";
import { checkNodeOptions, type NodeOptions, type NodeSettings } from "../node/options.ts";
import type { Logger } from "../platform/platform.ts";
import { silentLogger } from "../platform/silent-logger.ts";
import { VirtualDisk } from "../platform/virtual/virtual-disk.ts";
import { VirtualFolder } from "../platform/virtual/virtual-folder.ts";
import type { VirtualNode } from "../platform/virtual/virtual-node.ts";
import { VirtualTime } from "../platform/virtual/virtual-time.ts";
import { lacksYjs } from "../state/lacks-yjs.ts";
import { loadYjs } from "../state/yjs.ts";
import type { LinkModel } from "../transport/memory-pipe.ts";
import { InProcessCompute } from "./in-process-compute.ts";
import { SimulatedNetwork } from "./simulated-network.ts";
import { SimulatedBucket } from "./simulated-store.ts";

export interface SimulatedClusterOptions {
  readonly functions: Functions;
  readonly seed: number;
  /** The number of partitions, a power of two. @default 32 */
  readonly partitionCount?: number;
  readonly replicas?: number;
  /** Creates a node's logger each time the node starts. @default silent */
  readonly logger?: (node: NodeId) => Logger;
  /**
   * Whether the network checks that senders leave frames unchanged after sending them.
   * @default true
   */
  readonly verifyFrames?: boolean;
  /** The normal delay and bandwidth between any two hosts. @default a local network */
  readonly link?: LinkModel;
  readonly buggify?: Buggify;
  /** Whether callers see what handlers throw. @default true */
  readonly exposeErrors?: boolean;
  /** Called each time a node has started. */
  readonly onStart?: (node: LatticeNode) => void;
  /** Creates what a node's features need from their process, each time the node starts. */
  readonly featureOptions?: (life: Life) => FeatureOptions;
  /** Gives each node a virtual disk that survives its restarts. @default false */
  readonly hasDisks?: boolean;
  /** Lets idle keys leave memory for the disks that `hasDisks` provides. @default false */
  readonly coldKeys?: boolean;
  /** How many copies must acknowledge a write, for functions that do not set their own `acks`. */
  readonly acks?: Acks;
  readonly auth?: NodeOptions["auth"];
}

/** Options for starting a simulated node, including how it finds the others. */
export interface StartOptions {
  /** The seed nodes to join through. If empty, the starting node creates a new cluster. */
  readonly join: readonly NodeId[];
  /**
   * The node's `minNodes`. If it is unset, a node with a bucket and nodes to join never claims the
   * bucket for a new cluster.
   */
  readonly createWith?: number;
  /**
   * The functions that this node runs, to simulate a different code version.
   * @default the cluster's functions
   */
  readonly functions?: Functions | undefined;
  /** Gives the node a disk, which it keeps from then on. @default the cluster's `hasDisks` */
  readonly hasDisk?: boolean;
  /** The node's buckets, whose URLs begin with `s3://simulated/`. */
  readonly bucket?: NodeOptions["bucket"];
  readonly from?: NodeOptions["from"];
  /** The id of the node, to run a clone of another. @default the name of its host */
  readonly nodeId?: NodeId;
  /** Only for a lone node, because simulated links prove no secret. */
  readonly secret?: NodeOptions["secret"];
}

/**
 * The state of a simulated process. `fatal` means that it stopped itself, for the reason in
 * `Life.problem`.
 */
export type LifeState = "up" | "paused" | "crashed" | "left" | "fatal";

/** One run of a simulated node, from its start until it crashes or stops. */
export interface Life {
  readonly id: NodeId;
  /** The virtual time at which the process started. */
  readonly startedAt: number;
  readonly platform: VirtualNode;
  /** The process's node; `undefined` until its port is bound. */
  node: LatticeNode | undefined;
  state: LifeState;
  problem: LatticeError | undefined;
}

const port = 7400;
const bucketUrl = "s3://simulated/";
const partitionCountDefault = 32;
/** A duration longer than any simulation. */
const foreverMs = 365 * 24 * 3_600_000;

export class SimulatedCluster {
  readonly time: VirtualTime;
  readonly network: SimulatedNetwork;
  readonly bucket: SimulatedBucket;
  readonly #options: SimulatedClusterOptions;
  readonly #compute: InProcessCompute;
  /** The latest process of every node. */
  readonly #lives = new Map<NodeId, Life>();
  /** Every process that was ever started, including ended ones. */
  readonly allLives: Life[] = [];
  /** The virtual disk of each node that has one. */
  readonly disks = new Map<NodeId, VirtualDisk>();
  #clientCount = 0;

  private constructor(options: SimulatedClusterOptions) {
    this.#options = options;
    this.time = new VirtualTime({ seed: options.seed });
    this.bucket = new SimulatedBucket(this.time);
    this.#compute = new InProcessCompute(this.time);
    const { verifyFrames = true, link } = options;
    this.network = new SimulatedNetwork(this.time, {
      verifyFrames,
      ...(link === undefined ? {} : { link }),
    });
  }

  /**
   * Creates a cluster with no nodes. Loads Yjs first if it is needed, because loading takes real
   * time.
   */
  static async create(options: SimulatedClusterOptions): Promise<SimulatedCluster> {
    if (lacksYjs(options.functions)) await loadYjs();
    return new SimulatedCluster(options);
  }

  get partitionCount(): number {
    return this.#options.partitionCount ?? partitionCountDefault;
  }

  /** The latest process of each node, by node id. */
  get lives(): ReadonlyMap<NodeId, Life> {
    return this.#lives;
  }

  /** Nodes that are running. */
  running(): LatticeNode[] {
    const nodes: LatticeNode[] = [];
    for (const { state, node } of this.#lives.values()) {
      if (state === "up" && node !== undefined) nodes.push(node);
    }
    return nodes;
  }

  /** Returns the latest process of a node. @throws LatticeError `not_found` for an unknown id */
  life(id: NodeId): Life {
    const life = this.#lives.get(id);
    if (life !== undefined) return life;
    const known = [...this.#lives.keys()].join(", ");
    throw new LatticeError("not_found", `there is no node ${id}: there are ${known}`);
  }

  addressOf(id: NodeId): string {
    return `ws://${id}:${port}`;
  }

  /**
   * Starts a node, or restarts one that crashed or left.
   * @throws LatticeError `failed_precondition` while it runs
   */
  start(id: NodeId, options: StartOptions): Life {
    const known = this.#lives.get(id)?.state;
    if (known === "up" || known === "paused") {
      throw new LatticeError(
        "failed_precondition",
        `${id} is running: crash it before you restart it`,
      );
    }
    const platform = this.time.node(id, this.#options.logger?.(id) ?? silentLogger);
    const startedAt = this.time.now;
    const life: Life = {
      id,
      startedAt,
      platform,
      node: undefined,
      state: "up",
      problem: undefined,
    };
    // A node that left in order still has a host.
    if (known !== undefined) this.network.paths.crash(id);
    const transport = this.network.transportFor(id, platform.input);
    this.#lives.set(id, life);
    this.allLives.push(life);
    const disk =
      (options.hasDisk ?? this.#options.hasDisks) === true ? this.#diskOf(id) : this.disks.get(id);
    const world = {
      platform,
      transport,
      compute: this.#compute,
      featureOptions: this.#options.featureOptions?.(life),
      folder: disk && new VirtualFolder(disk, platform),
      stores: {
        open: ({ url, endpoint = "" }: StoreAddress) =>
          this.bucket.open(endpoint + url.slice(bucketUrl.length), platform),
        gzip: blockingGzip,
      },
      connectToWatch: (address: string, auth: string) =>
        connectToWatch(address, auth, { platform, transport }),
    };
    void beginNode(this.#settings(id, options), world).then(
      (begun) => {
        const { node, failed } = begun;
        life.node = node;
        this.#options.onStart?.(node);
        void failed.then((error) => {
          if (life.state !== "up") return;
          life.state = "fatal";
          life.problem = error;
          return node.stop();
        });
      },
      (error: unknown) => {
        // Its disk or its bucket failed while it started, or it refused its functions.
        const hasStorage = (disk ?? options.bucket ?? options.from) !== undefined;
        if (!(error instanceof LatticeError)) throw error;
        if (!hasStorage && error.code !== "invalid_argument") throw error;
        life.state = "fatal";
        life.problem = error;
      },
    );
    return life;
  }

  /** Kills the process (SIGKILL); its operating system closes the connections. */
  crash(id: NodeId): void {
    const life = this.life(id);
    if (life.state !== "up" && life.state !== "paused") return;
    life.state = "crashed";
    this.network.paths.crash(id);
    life.platform.stop();
    life.node?.endReaders();
  }

  #diskOf(id: NodeId): VirtualDisk {
    let disk = this.disks.get(id);
    if (disk === undefined) this.disks.set(id, (disk = new VirtualDisk(this.time.random)));
    return disk;
  }

  /** Kills the machine: peers are not notified, and its disk keeps only what was synced. */
  powerOff(id: NodeId): void {
    const life = this.life(id);
    if (life.state !== "up" && life.state !== "paused") return;
    life.state = "crashed";
    this.network.paths.powerOff(id);
    this.disks.get(id)?.cutPower();
    life.platform.stop();
    life.node?.endReaders();
  }

  /** Suspends a node's process, as SIGSTOP does. */
  pause(id: NodeId): void {
    const life = this.life(id);
    if (life.state !== "up") return;
    life.state = "paused";
    life.platform.pause();
  }

  /** Resumes a paused process, as SIGCONT does. Overdue timers fire before any input is read. */
  resume(id: NodeId): void {
    const life = this.life(id);
    if (life.state !== "paused") return;
    life.state = "up";
    life.platform.resume();
  }

  /** Makes a node leave gracefully; resolves when it has stopped. */
  async leave(id: NodeId): Promise<void> {
    const life = this.life(id);
    if (life.node === undefined || life.state !== "up") return;
    await life.node.leave();
    noteLeft(life);
  }

  /** Connects a client on a separate host. */
  connect<F>(nodes: readonly NodeId[], options: Partial<ConnectOptions> = {}): Promise<Client<F>> {
    const name = `client-${++this.#clientCount}`;
    const platform = this.time.node(name);
    const transport = this.network.transportFor(name, platform.input);
    const addresses = nodes.map((id) => this.addressOf(id));
    return connectWith<F>({ ...options, nodes: addresses }, { platform, transport });
  }

  #settings(id: NodeId, options: StartOptions): NodeSettings {
    const { join, createWith, functions, bucket, from } = options;
    const { replicas, buggify, acks, coldKeys = false } = this.#options;
    const checked = checkNodeOptions({
      functions: functions ?? this.#options.functions,
      cluster: "simulated",
      nodeId: options.nodeId ?? id,
      bucket,
      from,
      secret: options.secret,
      auth: this.#options.auth,
      listen: { host: id, port },
      join: join.map((other) => this.addressOf(other)),
      // Its logs are silent, and all callers are tests.
      exposeErrors: this.#options.exposeErrors ?? true,
      ...(replicas === undefined ? {} : { replicas }),
      ...(acks === undefined ? {} : { acks }),
      ...(createWith === undefined ? {} : { minNodes: createWith }),
    });
    const { partitionCount } = this;
    const waits = bucket !== undefined && join.length > 0 && createWith === undefined;
    return {
      ...checked,
      partitionCount,
      takesOtherCount: false,
      buggify: { packsEarly: true, ...buggify },
      coldKeys,
      ...(waits ? { joinWaitMs: foreverMs } : {}),
    };
  }
}

/** Marks a process as having left, unless it was killed while leaving. */
function noteLeft(life: Life): void {
  if (life.state === "up") life.state = "left";
}
