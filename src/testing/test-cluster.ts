/**
 * A cluster for tests of users' functions: real nodes and a real client in one process, in virtual
 * time, repeatable by seed. While a test awaits something from the cluster, virtual time runs as
 * fast as the machine allows; otherwise it stands still.
 */
/// <reference lib="esnext.disposable" preserve="true" />
import type { Client } from "../client/client.ts";
import type { ConnectOptions } from "../client/connect-options.ts";
import { searcherOf } from "../client/searcher.ts";
import {
  boolean,
  checkOption,
  checkOptions,
  integer,
  milliseconds,
} from "../definition/checks/options.ts";
import type { Functions } from "../definition/function-definition.ts";
import type { HandleOf } from "../definition/calling/handle.ts";
import type { Searcher } from "../definition/search.ts";
import type { Session, SessionOptions } from "../definition/calling/session.ts";
import type { TaskEnd } from "../definition/tasks.ts";
import { timerDelayMsMax } from "../definition/timers.ts";
import type { Acks } from "../model/acks.ts";
import { LatticeError } from "../model/error.ts";
import type { Value } from "../model/value.ts";
import type { FailedSend, FailedSendFilter } from "../features/failed-sends/failed-send.ts";
import type { NodeEvent } from "../runtime/diagnostics/node-event.ts";
import { lacksYjs } from "../state/lacks-yjs.ts";
import { checkFunctions, type NodeOptions } from "../node/options.ts";
import type { NodeStats, StatsOptions } from "../node/stats.ts";
import type { NodeStatus } from "../node/status.ts";
import { isPartitionCount, partitionOf } from "../ring/partition.ts";
import { loadYjs } from "../state/yjs.ts";
import { asyncDisposable } from "../platform/async-disposable.ts";
import type { VirtualTime } from "../platform/virtual/virtual-time.ts";
import {
  drivenClient,
  drivenHandle,
  drivenIterator,
  drivenSearcher,
  type Driver,
} from "./driven-client.ts";
import { runAtRealPace } from "./real-pace.ts";
import { SimulatedCluster } from "./simulated-cluster.ts";
import type { SimulatedNetwork } from "./simulated-network.ts";
import { awaitOutside, testAuth, testToken } from "./test-auth.ts";
import { fetchFrom, type TestResponse } from "./test-gateway.ts";
import { TestTasks, whyUnfinished, type StepReplacement } from "./test-tasks.ts";
import { idleMs, whyBusy } from "./why-busy.ts";

export interface TestClusterOptions<F extends Functions> {
  /** The functions under test, by name. */
  readonly functions: F;
  /** How many nodes to start, 1 … 15. They are named `node-1`, `node-2` … @default 3 */
  readonly nodes?: number | undefined;
  /** The random seed. The same seed reproduces the same run. @default 1 */
  readonly seed?: number | undefined;
  /** Copies of every partition, 1 … 7. @default 3 */
  readonly replicas?: number | undefined;
  /** Number of partitions, a power of two; few make tests fast. @default 32 */
  readonly partitions?: number | undefined;
  /** The `acks` of functions that set none, as in `startNode`. @default a majority of the owners */
  readonly acks?: Acks | undefined;
  /**
   * Gives each node a simulated data folder, which survives its restarts. Durable calls need it.
   * @default true if `acks` is `"durable"`, here or in a function
   */
  readonly dataDir?: boolean | undefined;
  /**
   * Authenticates the clients of `connect({ auth })` and the requests of `fetch`, as in `startNode`.
   * @default every client may do everything, and tokens are ignored
   */
  readonly auth?: NodeOptions["auth"];
}

/** A node of a test cluster. The object stays valid across restarts of the node. */
export interface TestNode<F extends Functions> extends Searcher<F, true> {
  readonly id: string;
  /** The node's address on the simulated network. */
  readonly address: string;
  readonly isRunning: boolean;
  /**
   * Returns a handle to one key of a function. Calls made through the handle originate on this
   * node.
   */
  get<N extends keyof F & string>(name: N, key: string): HandleOf<F, N, true>;
  /**
   * Makes calls from inside this node in one session.
   * @throws LatticeError as `Node.session` does, and `failed_precondition` while this node is not
   *   running
   */
  session(options?: SessionOptions): Session<F>;
  /**
   * Answers an HTTP request, such as a webhook's, like `Node.fetch`. With the header `Upgrade: websocket`, a route
   * may accept a WebSocket. Time then runs while you await `events.once(response.webSocket, …)`.
   * @throws LatticeError `failed_precondition` while the node is not running, `unavailable` if it
   *   stops before it answers
   */
  fetch(request: Request): Promise<TestResponse>;
  /**
   * Returns the node's status, like `Node.status`.
   * @throws LatticeError `failed_precondition` while the node is not running
   */
  status(): NodeStatus;
  /**
   * Like `Node.stats`, since the node's last start. Virtual time stands still while a handler runs,
   * so `cpuMs` is 0.
   * @throws LatticeError as `Node.stats` does, and `failed_precondition` while it does not run
   */
  stats(options?: StatsOptions): NodeStats;
  /**
   * Events of the node from this call on, until it stops. Virtual time passes while the next event
   * is awaited.
   * @throws LatticeError `failed_precondition` while it does not run
   */
  events(): AsyncIterableIterator<NodeEvent>;
  /**
   * Tells the cluster that the process known as node `id` will not return.
   * @throws LatticeError as `Node.forget` does, and `failed_precondition` while this node is not
   *   running
   */
  forget(id: string): void;
  /**
   * Lists permanently refused sends, like `Node.failedSends`.
   * @throws LatticeError as that method does, and `failed_precondition` while this node is not
   *   running
   */
  failedSends(filter?: FailedSendFilter): readonly FailedSend[];
  /**
   * Retries a failed send, like `Node.redeliver`.
   * @throws LatticeError as that method does, and `failed_precondition` while this node is not
   *   running
   */
  redeliver(sender: string, id: string): Promise<void>;
  /**
   * Drops a failed send, like `Node.discardFailed`.
   * @throws LatticeError as that method does, and `failed_precondition` while this node is not
   *   running
   */
  discardFailed(sender: string, id: string): Promise<void>;
}

export interface RestartOptions {
  /**
   * The functions that the node runs after the restart, to simulate a deploy.
   * @default the cluster's functions
   */
  readonly functions?: Functions | undefined;
}

export interface TestCluster<F extends Functions> extends AsyncDisposable {
  /** A client of the initial nodes. It bypasses `auth`: it has every grant, and no principal. */
  readonly client: Client<F>;
  /** Every node that was ever started, in order. */
  readonly nodes: readonly TestNode<F>[];
  /** The clock of the whole cluster. Its date, `wallNow`, starts at 2026-01-01T00:00:00Z. */
  readonly time: VirtualTime;
  readonly network: SimulatedNetwork;
  /** Connects another client, as a user if `auth` is a token. Fails as `connect` does. */
  connect(options?: Partial<Omit<ConnectOptions, "nodes">>): Promise<Client<F>>;
  /** Returns the node with this id. @throws LatticeError `not_found` if there is none */
  node(id: string): TestNode<F>;
  /**
   * The node that runs the handlers of this key: its primary.
   * @throws LatticeError `failed_precondition` while there is none
   */
  primaryOf(name: keyof F & string, key: string): string;
  /** The nodes that should hold this key; the preferred primary first. */
  ownersOf(name: keyof F & string, key: string): readonly string[];
  /**
   * Starts another node; resolves with its id when it is ready.
   * @throws LatticeError `failed_precondition` if it is not ready within a virtual minute
   */
  add(): Promise<string>;
  /** Kills a node at once, as SIGKILL does. @throws LatticeError `not_found` for an unknown node */
  crash(node: string): void;
  /**
   * Restarts a node that crashed or left; resolves when it is ready. It has lost its data, unless it
   * has a `dataDir`.
   * @throws LatticeError `not_found` for an unknown node, `failed_precondition` if it is running or
   *   does not become ready
   */
  restart(node: string, options?: RestartOptions): Promise<void>;
  /**
   * Makes a node leave gracefully; resolves when it has stopped.
   * @throws LatticeError `not_found` for an unknown node
   */
  leave(node: string): Promise<void>;
  /**
   * Stops a node for a while, as SIGSTOP or a long garbage collection does, until `resume`.
   * @throws LatticeError `not_found` for an unknown node
   */
  pause(node: string): void;
  /** Resumes a paused node. @throws LatticeError `not_found` for an unknown node */
  resume(node: string): void;
  /**
   * Splits the network so that nodes in different groups cannot reach each other. Clients are not
   * affected.
   * @throws LatticeError `not_found` for an unknown node
   */
  split(...groups: readonly (readonly string[])[]): void;
  /** Restores the network. */
  heal(): void;
  /** Advances virtual time by `ms` milliseconds. */
  advance(ms: number): Promise<void>;
  /**
   * Advances virtual time by hours or days. It jumps over the time in which the cluster is idle,
   * and stops for each entity timer and task that is due. It does not stop for timers set directly
   * on `time.timers`, so those fire late.
   * @throws LatticeError `invalid_argument` unless `ms` is 1 … ten years
   */
  skip(ms: number): Promise<void>;
  /**
   * Resolves when the cluster is idle: all running nodes know each other, every key has all its
   * copies, and no call, outbox, due timer, due task or change of owners is pending.
   * It does not wait for the steps of tasks: use `taskEnd` for that.
   * @throws LatticeError `failed_precondition` with the reason after two virtual minutes
   */
  settled(): Promise<void>;
  /**
   * Resolves with how the task `id` of a key ended, once its `onEnd` has run. It skips idle time,
   * but slows to real time while a step runs, so that steps can make real requests.
   * @throws LatticeError `not_found` for an unknown task, `deadline_exceeded` after a virtual year
   */
  taskEnd<R = Value | undefined>(
    name: keyof F & string,
    key: string,
    id: string,
  ): Promise<TaskEnd<R>>;
  /**
   * Runs `run` in place of the steps of a function's tasks whose name is or matches `step`. The
   * step's retries and timeout still apply. If several replacements match, the latest wins.
   */
  replaceStep(name: keyof F & string, step: string | RegExp, run: StepReplacement): void;
  /** Shuts down the test cluster and its clients, which cannot be used afterwards. */
  close(): Promise<void>;
}

const nodesMax = 15;
const startLimitMs = 60_000;
/**
 * The virtual time after which `settled()` gives up. It far exceeds the ten seconds after which a
 * dead node's partitions move.
 */
const settleLimitMs = 120_000;
const taskLimitMs = 366 * 24 * 3_600_000;
const skipPollMs = 1_000;
/**
 * A jump in virtual time stops this long before its target. The rest passes normally, so that nodes
 * and clients can resume contact.
 */
const wakingMs = 5_000;
const rules = {
  // Nodes check these.
  functions: undefined,
  replicas: undefined,
  acks: undefined,
  auth: undefined,
  dataDir: { ...boolean, wanted: "true or false, since the folders are simulated" },
  nodes: { ...integer(1, nodesMax), default: 3 },
  seed: { ...integer(0), default: 1 },
  partitions: {
    ...integer(1),
    wanted: "a power of two",
    accepts: (value: unknown): value is number => isPartitionCount(value as number),
  },
};

/**
 * Starts a simulated cluster in this process, and waits until it is idle.
 * @throws LatticeError `invalid_argument` for an invalid option, or functions that a node would refuse
 * @example
 * ```ts
 * import { crdt, defineFunction } from "latticework";
 * import { createTestCluster } from "latticework/testing";
 *
 * const counter = defineFunction({
 *   state: { count: crdt.counter() },
 *   handlers: { add: (ctx, by: number) => ctx.state.count.add(by) },
 * });
 * const cluster = await createTestCluster({ functions: { counter } });
 * cluster.crash(cluster.primaryOf("counter", "visits"));
 * await cluster.client.get("counter", "visits").add(1);
 * await cluster.close();
 * ```
 */
export async function createTestCluster<F extends Functions>(
  options: TestClusterOptions<F>,
): Promise<TestCluster<F>> {
  const checked = checkOptions("createTestCluster", options, rules, "{ functions }");
  const { nodes: count, seed, partitions, dataDir } = checked;
  const { functions, replicas, acks, auth } = options;
  checkFunctions("createTestCluster", functions);
  // Disks slow a test down and change what a restart does, so only those who need them get them.
  const needsDisk = (own = functions as Functions): boolean =>
    dataDir ?? (acks === "durable" || isAnyDurable(functions) || isAnyDurable(own));
  const tasks = new TestTasks();
  const cluster: SimulatedCluster = await SimulatedCluster.create({
    auth: typeof auth === "function" ? testAuth(auth, () => cluster.time) : auth,
    buggify: { runStep: tasks.runStep, onUnstoredEnd: tasks.onUnstoredEnd },
    onStart: tasks.observe,
    functions,
    seed,
    ...(replicas === undefined ? {} : { replicas }),
    ...(acks === undefined ? {} : { acks }),
    ...(partitions === undefined ? {} : { partitionCount: partitions }),
  });
  const ids = Array.from({ length: count }, (_, index) => `node-${index + 1}`);
  for (const id of ids)
    cluster.start(id, {
      join: ids.slice(0, 1).filter((first) => first !== id),
      hasDisk: needsDisk(),
    });
  await untilRest(cluster, startLimitMs).catch((error: unknown) => {
    throw cluster.life(ids[0]!).problem ?? error;
  });
  const client = await cluster.time.settled(cluster.connect<F>(ids, auth && { auth: testToken }));
  const running = new RunningCluster<F>(cluster, client, tasks, needsDisk);
  return asyncDisposable(running, () => running.close());
}

function isAnyDurable(functions: Functions): boolean {
  return Object.values(functions).some(({ settings }) => settings.acks === "durable");
}

class RunningCluster<F extends Functions> implements Omit<TestCluster<F>, keyof AsyncDisposable> {
  readonly client: Client<F>;
  readonly #cluster: SimulatedCluster;
  readonly #tasks: TestTasks;
  readonly #driver: Driver;
  /** Whether a node gets a disk if it starts with these functions, or else with the cluster's. */
  readonly #needsDisk: (functions?: Functions) => boolean;
  readonly #otherClients: Client<F>[] = [];
  #isClosed = false;

  constructor(
    cluster: SimulatedCluster,
    client: Client<F>,
    tasks: TestTasks,
    needsDisk: (functions?: Functions) => boolean,
  ) {
    this.#needsDisk = needsDisk;
    this.#tasks = tasks;
    this.#cluster = cluster;
    this.#driver = { time: cluster.time, isInStep: () => tasks.isInStep };
    this.client = drivenClient(this.#driver, client);
  }

  get time(): VirtualTime {
    return this.#cluster.time;
  }

  get network(): SimulatedNetwork {
    return this.#cluster.network;
  }

  get nodes(): readonly TestNode<F>[] {
    return [...this.#cluster.lives.keys()].map((id) => this.node(id));
  }

  async connect(options: Partial<Omit<ConnectOptions, "nodes">> = {}): Promise<Client<F>> {
    const { auth } = options;
    const client = this.#cluster.connect<F>([...this.#cluster.lives.keys()], {
      ...options,
      auth: typeof auth === "function" ? () => awaitOutside(this.time, () => auth()) : auth,
    });
    const driven = drivenClient(this.#driver, await this.time.settled(client));
    this.#otherClients.push(driven);
    return driven;
  }

  node(id: string): TestNode<F> {
    const cluster = this.#cluster;
    cluster.life(id);
    return {
      ...drivenSearcher(this.#driver, () => searcherOf<F, true>(runningNode(cluster, id).searches)),
      id,
      address: cluster.addressOf(id),
      get isRunning() {
        return cluster.life(id).state === "up";
      },
      get: <N extends keyof F & string>(name: N, key: string) =>
        drivenHandle(this.#driver, runningNode(cluster, id), name, key) as HandleOf<F, N, true>,
      session: (options) => {
        const session = runningNode(cluster, id).session(options?.token ?? "");
        return {
          get: <N extends keyof F & string>(name: N, key: string) =>
            drivenHandle(this.#driver, session, name, key) as HandleOf<F, N, true>,
          token: () => session.token(),
        };
      },
      fetch: async (request) => {
        runningNode(cluster, id);
        return fetchFrom(cluster.time, cluster.life(id), request);
      },
      status: () => runningNode(cluster, id).status(),
      stats: (options) => runningNode(cluster, id).stats(options),
      events: () => drivenIterator(this.#driver, runningNode(cluster, id).events()),
      forget: (gone) => {
        runningNode(cluster, id).forget(gone);
      },
      failedSends: (filter = {}) => runningNode(cluster, id).failedSends(filter),
      redeliver: (sender, send) =>
        cluster.time.settled(runningNode(cluster, id).redeliver(sender, send)),
      discardFailed: (sender, send) =>
        cluster.time.settled(runningNode(cluster, id).discardFailed(sender, send)),
    };
  }

  primaryOf(name: keyof F & string, key: string): string {
    const partition = this.#partitionOf(name, key);
    let primary: { readonly id: string; readonly term: number } | undefined;
    for (const node of this.#cluster.running()) {
      const replica = node.parts.partitions.replica(partition);
      const term = replica?.term?.number ?? 0;
      if (replica?.serving !== "primary" || term <= (primary?.term ?? 0)) continue;
      primary = { id: node.identity.id, term };
    }
    if (primary !== undefined) return primary.id;
    throw new LatticeError(
      "failed_precondition",
      `${name}/${key} has no primary right now: await cluster.settled() first`,
    );
  }

  ownersOf(name: keyof F & string, key: string): readonly string[] {
    const partition = this.#partitionOf(name, key);
    return this.#cluster.running()[0]?.parts.routes.ownersOf(partition) ?? [];
  }

  async add(): Promise<string> {
    const id = `node-${this.#cluster.lives.size + 1}`;
    await this.#start(id);
    return id;
  }

  crash(node: string): void {
    this.#cluster.crash(node);
  }

  async restart(node: string, options: RestartOptions = {}): Promise<void> {
    checkOptions("restart", options, { functions: undefined }, "{ functions }");
    const { functions } = options;
    if (functions !== undefined) checkFunctions("restart", functions);
    this.#cluster.life(node);
    // Yjs is loaded before the node starts, because loading takes real time.
    if (functions !== undefined && lacksYjs(functions)) await loadYjs();
    await this.#start(node, functions);
  }

  leave(node: string): Promise<void> {
    return this.time.settled(this.#cluster.leave(node));
  }

  pause(node: string): void {
    this.#cluster.pause(node);
  }

  resume(node: string): void {
    this.#cluster.resume(node);
  }

  split(...groups: readonly (readonly string[])[]): void {
    for (const node of groups.flat()) this.#cluster.life(node);
    this.network.split(...groups);
  }

  heal(): void {
    this.network.heal();
  }

  advance(ms: number): Promise<void> {
    return this.time.sleep(ms);
  }

  async skip(ms: number): Promise<void> {
    checkOption("skip", "ms", ms, milliseconds(timerDelayMsMax));
    const { time } = this;
    const untilAt = time.now + ms;
    while (time.now < untilAt) {
      await time.sleep(Math.min(skipPollMs, untilAt - time.now));
      this.#jumpIfIdle(untilAt);
    }
  }

  settled(): Promise<void> {
    return untilRest(this.#cluster, settleLimitMs);
  }

  async taskEnd<R>(name: string, key: string, id: string): Promise<TaskEnd<R>> {
    const { time } = this;
    const tasks = this.#tasks;
    const isOver = (): boolean => tasks.of(name, key)?.unfinished.has(id) !== true;
    const untilAt = time.now + taskLimitMs;
    // A send that starts the task may still be on its way.
    if (isOver() && tasks.of(name, key)?.ends.has(id) !== true) await this.settled();
    while (!isOver()) {
      if (time.now >= untilAt) {
        const what = `the task ${id} of ${name}/${key} has not ended in a virtual year`;
        const why = whyUnfinished(tasks.of(name, key)!.unfinished.get(id)!, time);
        throw new LatticeError("deadline_exceeded", `${what}: ${why}`);
      }
      this.#jumpIfIdle(untilAt);
      await time.run({
        condition: () => isOver() || tasks.isInStep,
        untilAt: time.now + skipPollMs,
      });
      await runAtRealPace(time, () => isOver() || !tasks.isInStep);
    }
    const end = tasks.of(name, key)?.ends.get(id);
    if (end !== undefined) return end as TaskEnd<R>;
    throw new LatticeError("not_found", `${name}/${key} has no task ${id}`);
  }

  replaceStep(functionName: string, step: string | RegExp, run: StepReplacement): void {
    this.#tasks.replace({ functionName, step, run });
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    // The edits of open documents end with the cluster, whether they are saved or not.
    await Promise.allSettled([this.client, ...this.#otherClients].map((client) => client.close()));
    // Simulated nodes exist only in virtual time, so stopping that is enough.
    for (const id of this.#cluster.lives.keys()) this.#cluster.crash(id);
  }

  #jumpIfIdle(untilAt: number): void {
    const { time } = this;
    const jumpMs = Math.min(idleMs(this.#cluster.running()), untilAt - time.now) - wakingMs;
    if (jumpMs > wakingMs && whyNotAtRest(this.#cluster) === undefined) time.jump(jumpMs);
  }

  async #start(id: string, functions?: Functions): Promise<void> {
    // If no node is running or starting, there is nothing to join: without a disk, a new cluster is created.
    const lives = [...this.#cluster.lives.values()];
    const join = lives.filter(({ state }) => state === "up").map((life) => life.id);
    const life = this.#cluster.start(id, { join, functions, hasDisk: this.#needsDisk(functions) });
    const isOver = (): boolean => life.state !== "up" || life.node?.isReady === true;
    await this.time.run({ condition: isOver, untilAt: this.time.now + startLimitMs });
    if (life.problem !== undefined) throw life.problem;
    if (life.node?.isReady === true) return;
    throw new LatticeError("failed_precondition", `${id} has not become ready: can it be reached?`);
  }

  #partitionOf(name: string, key: string): number {
    return partitionOf(name, key, this.#cluster.partitionCount);
  }
}

function runningNode(cluster: SimulatedCluster, id: string) {
  const { node, state } = cluster.life(id);
  if (node !== undefined && state === "up") return node;
  throw new LatticeError("failed_precondition", `${id} is not running: it is ${state}`);
}

async function untilRest(cluster: SimulatedCluster, limitMs: number): Promise<void> {
  const { time } = cluster;
  const untilAt = time.now + limitMs;
  let why = whyNotAtRest(cluster);
  while (why !== undefined && time.now < untilAt) {
    // Waiting for the end of the period would move the clock, and so fire the test's timers.
    for (const { parts } of cluster.running()) parts.housekeeping.flush();
    await time.sleep(restPollMs);
    why = whyNotAtRest(cluster);
  }
  if (why === undefined) return;
  throw new LatticeError(
    "failed_precondition",
    `seed ${time.seed}: the cluster is not at rest after ${limitMs} virtual ms: ` +
      `${why}; is the network split, or a node paused?`,
  );
}

/** How often to check whether the cluster is idle. */
const restPollMs = 25;

function whyNotAtRest(cluster: SimulatedCluster): string | undefined {
  const running = cluster.running();
  for (const { state, node, id } of cluster.lives.values()) {
    if (state === "up" && node === undefined) return `${id} starts`;
  }
  // Before anybody has noticed a split, everything may look fine.
  const ids = running.map(({ identity }) => identity.id);
  for (const a of ids) {
    const b = ids.find((other) => cluster.network.paths.isCut(a, other));
    if (b !== undefined) return `the path from ${a} to ${b} is cut`;
  }
  return whyBusy(running);
}
