/**
 * A cluster for the length of a long task. Nodes may come and go meanwhile, and some may be out of
 * reach from here, as behind a tunnel: the others then forward.
 */
import { setTimeout as pause } from "node:timers/promises";
import { LatticeError } from "latticework";
import { allNodes, Operator, type AllNodes, type ReachedNode } from "../operate/operator.ts";
import type { Invocation } from "../verb.ts";

/** What fails for so long, without any progress, fails for good. */
const patienceMs = 60_000;
const retryMs = 250;

/** Where to ask for the keys of a partition. */
export interface Source {
  readonly operator: Operator;
  /** It does not lead the partition, and has to ask the node that does. */
  readonly forwards: boolean;
}

export class Cluster {
  readonly name: string;
  readonly partitionCount: number;
  /** The node that `--node` named. */
  readonly #entry: Operator;
  /** Never empty: the node that told of them is among them. */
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

  /** @throws LatticeError `unavailable` if no node of `--node` answers */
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

  /** @throws LatticeError `unavailable` if the partition is out of reach */
  sourceOf(partition: number): Source {
    const leader = this.#leaders.get(partition);
    if (leader !== undefined) return { operator: leader, forwards: false };
    const forwarder = this.#reached.find(({ status }) => status.members[0]?.boot !== undefined);
    // The version that reports boots is the one that forwards.
    if (forwarder !== undefined) return { operator: forwarder.operator, forwards: true };
    const message =
      `partition ${partition} has no reachable primary: run latticework status, ` +
      "and run this command on a machine that can reach all nodes";
    throw new LatticeError("unavailable", message);
  }

  /** The same for what only this node holds. `undefined` if it is known to be gone. */
  sourceAt(node: string): Source | undefined {
    const reached = this.#reached.find(({ status }) => status.node === node);
    if (reached !== undefined) return { operator: reached.operator, forwards: false };
    return this.#gone.has(node) ? undefined : { operator: this.next(), forwards: true };
  }

  /** One node after the other, to share the work. */
  next(): Operator {
    this.#turn += 1;
    return this.#reached[this.#turn % this.#reached.length]!.operator;
  }

  /** Finds out anew who is there. @throws LatticeError `unavailable` if nobody answers */
  async look(): Promise<void> {
    for (const { operator, status } of this.#reached) {
      const all = await allNodes(operator).catch(() => undefined);
      // Another process at this address may be a stranger.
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

/** Tries again what fails for reasons that pass, such as a node that has just died. */
export class Patience {
  readonly #cluster: Cluster;
  readonly #pauseMs: number;
  readonly #limitMs: number;
  #since = performance.now();

  /**
   * Allows more time for a request of this many characters. The copies of a large key may confirm it too
   * late for the first attempt, and sending it again at once would only slow them down.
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

  /** Something was achieved: patience begins anew. */
  renew(): void {
    this.#since = performance.now();
  }

  /** Waits a moment after a failure, and finds out who is there now. @throws what has failed for good */
  async after(error: unknown): Promise<void> {
    const isPassing = error instanceof LatticeError && error.retryable;
    if (!isPassing || performance.now() > this.#since + this.#limitMs) throw error;
    await pause(this.#pauseMs);
    await this.#cluster.look().catch((failure: unknown) => {
      if (failure instanceof LatticeError && failure.code === "incompatible") throw failure;
    });
  }
}
