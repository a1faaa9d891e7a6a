/**
 * Tracks a cluster's nodes during a long command. Nodes may come and go, and requests for nodes
 * that are out of reach, as behind a tunnel, are forwarded by the others.
 */
import { setTimeout as pause } from "node:timers/promises";
import { LatticeError } from "latticework";
import { allNodes, Operator, type AllNodes, type ReachedNode } from "../operate/operator.ts";
import type { Invocation } from "../verb.ts";

/** How long failures are retried without any progress before the command gives up. */
const patienceMs = 60_000;
const retryMs = 250;

/** Where to ask for the keys of a partition. */
export interface Source {
  readonly operator: Operator;
  /** Whether the node has to forward the request to the node that holds the partition. */
  readonly forwards: boolean;
}

export class Cluster {
  readonly name: string;
  readonly partitionCount: number;
  /** The node that `--node` named. */
  readonly #entry: Operator;
  /** The nodes that this machine can reach. The list is never empty after construction. */
  #reached: readonly ReachedNode[] = [];
  #isAllReached = false;
  #gone: ReadonlySet<string> = new Set();
  #leaders: ReadonlyMap<number, Operator> = new Map();
  #turn = 0;

  private constructor(entry: Operator, all: AllNodes) {
    this.name = all.status.cluster;
    this.partitionCount = all.status.partitionCount;
    this.#entry = entry;
    this.#note(all);
  }

  /**
   * Connects to a node given in `--node` and discovers the rest of its cluster.
   * @throws LatticeError `unavailable` if none of the given nodes answers
   */
  static async reach(invocation: Invocation): Promise<Cluster> {
    const entry = await Operator.reach(invocation);
    return new Cluster(entry, await allNodes(entry));
  }

  /** Whether no node holds a key. */
  async isEmpty(): Promise<boolean> {
    if (this.#reached.some(({ status }) => status.entities > 0)) return false;
    if (this.#isAllReached) return true;
    const { nodes } = await this.next().view("overview");
    return nodes.every(({ keys = 0 }) => keys === 0);
  }

  /** Waits for the next save if the cluster is one node with a bucket, which does not wait for each key. */
  async whenSaved(): Promise<void> {
    const [{ status, operator }] = this.#reached as [ReachedNode];
    if (this.#reached.length === 1 && status.bucket !== undefined) await operator.send("saved", "");
  }

  /** Returns the node to read a partition from: its primary, or else a node that forwards to it. */
  sourceOf(partition: number): Source {
    const leader = this.#leaders.get(partition);
    return { operator: leader ?? this.#reached[0]!.operator, forwards: leader === undefined };
  }

  /**
   * Where to ask for data that only `node` holds, or `undefined` if that node is known to be gone.
   */
  sourceAt(node: string): Source | undefined {
    const reached = this.#reached.find(({ status }) => status.node === node);
    if (reached !== undefined) return { operator: reached.operator, forwards: false };
    return this.#gone.has(node) ? undefined : { operator: this.next(), forwards: true };
  }

  /** Picks the reachable nodes in turn, to spread the work. */
  next(): Operator {
    this.#turn += 1;
    return this.#reached[this.#turn % this.#reached.length]!.operator;
  }

  /**
   * Refreshes the list of nodes and primaries.
   * @throws LatticeError `unavailable` if no node answers
   */
  async look(): Promise<void> {
    for (const { operator, status } of this.#reached) {
      const all = await allNodes(operator).catch(() => undefined);
      // A different process at this address may belong to another cluster.
      if (all?.status.boot !== status.boot) continue;
      this.#note(all);
      return;
    }
    const all = await allNodes(this.#entry);
    if (all.status.cluster === this.name) this.#note(all);
    else {
      const other = `${this.#entry.address} belongs to another cluster, "${all.status.cluster}"`;
      throw new LatticeError("incompatible", other);
    }
  }

  #note({ status: { members }, nodes }: AllNodes): void {
    const reached = nodes.flatMap((node) => node.reached ?? []);
    if (reached.length === 0) {
      throw new LatticeError("unavailable", `${this.#entry.address} has left its cluster`);
    }
    const terms = new Map<number, number>();
    const leaders = new Map<number, Operator>();
    for (const { operator, status } of reached) {
      for (const { partition, term } of status.primaries) {
        if ((terms.get(partition) ?? 0) >= term) continue;
        terms.set(partition, term);
        leaders.set(partition, operator);
      }
    }
    this.#reached = reached;
    this.#isAllReached = reached.length === nodes.length;
    this.#leaders = leaders;
    const gone = members.filter(({ status }) => ["dead", "left", "gone"].includes(status));
    this.#gone = new Set(gone.map(({ id }) => id));
  }
}

/** Repeats a request after temporary failures, as far as `Patience` allows. */
export async function patiently<T>(cluster: Cluster, ask: () => Promise<T>): Promise<T> {
  for (const patience = new Patience(cluster); ;) {
    try {
      return await ask();
    } catch (error) {
      await patience.after(error);
    }
  }
}

/** Paces and limits retries after temporary failures, such as the death of a node. */
export class Patience {
  readonly #cluster: Cluster;
  readonly #pauseMs: number;
  readonly #limitMs: number;
  #since = performance.now();

  /**
   * Creates a retry policy whose pause and time limit grow with the request's `length` in
   * characters. Replicating a large key may outlast the first attempt, and an immediate retry would
   * only slow the replicas down.
   */
  static forLength(cluster: Cluster, length: number): Patience {
    const millions = length / 1e6;
    return new Patience(cluster, retryMs + 50 * millions, patienceMs + 5_000 * millions);
  }

  constructor(cluster: Cluster, pauseMs = retryMs, limitMs = patienceMs) {
    this.#cluster = cluster;
    this.#pauseMs = pauseMs;
    this.#limitMs = limitMs;
  }

  get isOver(): boolean {
    return performance.now() > this.#since + this.#limitMs;
  }

  /** Restarts the time limit for retries, after progress was made. */
  renew(): void {
    this.#since = performance.now();
  }

  /**
   * Pauses after a failure, and refreshes the list of nodes.
   * @throws `error` if it is not retryable, or the time limit has passed
   */
  async after(error: unknown): Promise<void> {
    const isPassing = error instanceof LatticeError && error.retryable;
    if (!isPassing || this.isOver) throw error;
    await pause(this.#pauseMs);
    await this.#cluster.look().catch((failure: unknown) => {
      if (failure instanceof LatticeError && failure.code === "incompatible") throw failure;
    });
  }
}
