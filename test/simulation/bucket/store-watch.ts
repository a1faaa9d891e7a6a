/** Judges every write of the head as the store sees it, and keeps copies of the store for later audits. */
import { decodeHead, headKey, type Head } from "../../../src/features/bucket/format/head.ts";
import { instantNameOf, type InstantName } from "../../../src/features/bucket/format/instant.ts";
import type { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import type { Violations } from "../judges/invariants.ts";

export const prefix = "prod";
const sweptKey = new RegExp(`^${prefix}/(data|instants)/`);
/** The manual promises that an open head is taken over only after this silence. */
const silenceMs = { running: 30_000, stopping: 10_000 };

/** The store at one moment. */
export interface StoreCopy {
  readonly objects: ReadonlyMap<string, Uint8Array>;
  readonly wallNow: number;
  /** The committed instants that a user may expect to find, oldest first. */
  readonly kept: readonly InstantName[];
}

/** Begins the ids of the nodes that are added at the very end of a run. */
export const latecomerPrefix = "x";

export class StoreWatch {
  head: Head | undefined;
  /** The store after each sweep, by the oldest instant that it kept. */
  readonly swept = new Map<number | undefined, StoreCopy>();
  /** The nodes of the cluster that is to take over. */
  successors: readonly string[] = [];
  isSweptBySuccessor = false;
  #isTakenOver = false;
  readonly #cluster: SimulatedCluster;
  readonly #keepMs: number;
  readonly #violations: Violations;
  readonly #commits: { readonly name: InstantName; readonly committedAt: number }[] = [];
  #writtenAt = -Infinity;

  constructor(cluster: SimulatedCluster, keepMs: number, violations: Violations) {
    this.#cluster = cluster;
    this.#keepMs = keepMs;
    this.#violations = violations;
    cluster.bucket.onChange = (key, node) => {
      const bytes = cluster.bucket.objects.get(key);
      if (key === `${prefix}/${headKey}`) this.#judgeHead(decodeHead(bytes!, prefix), node);
      else if (bytes === undefined && sweptKey.test(key)) {
        this.swept.set(this.head?.oldestAt, this.copy());
        this.isSweptBySuccessor ||= this.successors.includes(node);
      }
    };
  }

  copy(): StoreCopy {
    const { bucket, time } = this.#cluster;
    const { oldestAt = 0 } = this.head ?? {};
    const kept = this.#commits.filter(
      ({ name, committedAt }) => name.at >= oldestAt || committedAt > time.now - this.#keepMs,
    );
    const objects = new Map(bucket.objects);
    return { objects, wallNow: time.exactWallNow, kept: kept.map(({ name }) => name) };
  }

  #judgeHead(head: Head, node: string): void {
    const { now } = this.#cluster.time;
    const before = this.head ?? head;
    // The nodes that join later have names of their own.
    const isSuccessor = this.successors.includes(node) || node.startsWith(latecomerPrefix);
    this.#violations.check("S1", isSuccessor || !this.#isTakenOver, () => {
      return `${node} wrote the head at ${now}, after the takeover`;
    });
    if (head.genesis !== before.genesis) {
      const silentMs = now - this.#writtenAt;
      const dueMs = before.isStopping === true ? silenceMs.stopping : silenceMs.running;
      this.#violations.check("S2", before.isClosed || silentMs >= dueMs, () => {
        return `${node} claimed an open head that had been silent for ${silentMs} ms`;
      });
      this.#isTakenOver ||= isSuccessor;
    }
    if (head.instant !== this.head?.instant) this.#judgeCommit(head, node);
    this.head = head;
    this.#writtenAt = now;
  }

  #judgeCommit({ instant = "", generation }: Head, node: string): void {
    const name = instantNameOf(instant);
    const parent = this.#commits.at(-1)?.name;
    const follows = name?.generation === generation && name.number === (parent?.number ?? 0) + 1;
    this.#violations.check("S1", follows, () => {
      return `${node} committed "${instant}" after "${parent?.key ?? ""}" in generation ${generation}`;
    });
    if (name !== undefined) this.#commits.push({ name, committedAt: this.#cluster.time.now });
  }
}
