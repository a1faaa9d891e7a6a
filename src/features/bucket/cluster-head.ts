/** Writes the head for a running cluster, on its coordinator, as long as the prefix is the cluster's. */
import { isLive } from "../../membership/member.ts";
import { LatticeError } from "../../model/error.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Head } from "./format/head.ts";
import { firstBucketFormat } from "./format/version.ts";
import type { HeadKeeper, NewHead } from "./head-keeper.ts";
import type { Buckets } from "./open-buckets.ts";

/** Another cluster has claimed the prefix. */
export class Taken extends LatticeError {
  constructor(url: string) {
    super("failed_precondition", `another cluster has taken over ${url}`);
  }
}

export class ClusterHead {
  readonly #runtime: Runtime;
  readonly #buckets: Buckets;
  readonly #heads: HeadKeeper;
  /** The head as this node last wrote it, unless another node may have written it since. */
  current: Head | undefined;
  /** Whether the cluster has closed the head or lost the prefix. A closed head then stays closed. */
  hasEnded = false;

  constructor(runtime: Runtime, buckets: Buckets, heads: HeadKeeper) {
    this.#runtime = runtime;
    this.#buckets = buckets;
    this.#heads = heads;
  }

  /** Whether the cluster's members or its hold have changed since the head was written. */
  get isOutdated(): boolean {
    if (this.current === undefined) return false;
    const { members, heldAt } = this.current;
    return heldAt !== this.#runtime.fence.heldAt || members.join() !== this.#members().join();
  }

  /**
   * Writes the head with the cluster's current facts and any other changes.
   * @throws Taken if the head is another cluster's
   */
  async change(changesTo: (head: NewHead) => Partial<Head> = () => ({})): Promise<Head> {
    const { format, fence } = this.#runtime;
    format.require(10, "a bucket");
    fence.begin();
    const { genesis } = fence.generation!;
    const { cluster, hasDisk: hasDisks, source, own } = this.#buckets;
    const { partitionCount } = this.#runtime.routes;
    const first = { format: firstBucketFormat, cluster, partitionCount, genesis, sweptAt: 0 };
    const next = (found: Head | undefined): NewHead | undefined => {
      if (found !== undefined && found.genesis !== genesis) throw new Taken(own!.archive.url);
      if (found?.isClosed === true && this.hasEnded) return undefined;
      const old = found ?? { ...first, generation: 1, copyOf: source?.archive.url };
      // Another node may have recorded that a copy was let go before this one hears of it.
      if (found?.heldAt === 0) fence.resume();
      const facts = { members: this.#members(), heldAt: fence.heldAt, hasDisks, isClosed: false };
      return { ...old, ...facts, ...changesTo({ ...old, ...facts }) };
    };
    if (this.current === undefined) this.#heads.forget();
    this.current = undefined;
    return (this.current = (await this.#heads.change(next))!);
  }

  #members(): readonly string[] {
    const members = [...this.#runtime.cluster.members.values()].filter(isLive);
    return members.map(({ address }) => address).sort();
  }
}
