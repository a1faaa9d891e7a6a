/** Writes the head for a running cluster, on its coordinator, as long as the prefix is the cluster's. */
import { isLive } from "../../../membership/member.ts";
import { LatticeError } from "../../../model/error.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { Head } from "../format/head.ts";
import { storedFormats } from "../../../model/version.ts";
import type { HeadKeeper, NewHead } from "../head-keeper.ts";
import type { Buckets } from "../open-buckets.ts";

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
  /** Whether all nodes are leaving, and an instant has been saved since they began to. */
  isStopping = false;
  /** Whether the head was found missing since the last save began. Other objects may be gone too. */
  wasMissing = false;
  /** What the head was when this node last wrote it. */
  #last: Head | undefined;

  constructor(runtime: Runtime, buckets: Buckets, heads: HeadKeeper) {
    this.#runtime = runtime;
    this.#buckets = buckets;
    this.#heads = heads;
  }

  /** Whether the cluster's members or its hold have changed since the head was written. */
  get isOutdated(): boolean {
    if (this.current === undefined) return false;
    const { members, heldAt, isStopping } = this.current;
    if (isStopping === true && !this.isStopping) return true;
    return heldAt !== this.#runtime.fence.heldAt || members.join() !== this.#members().join();
  }

  /**
   * Writes the head with the cluster's current facts and any other changes.
   * @throws Taken if the head is another cluster's
   */
  async change(changesTo: (head: NewHead) => Partial<Head> = () => ({})): Promise<Head> {
    const { fence } = this.#runtime;
    fence.begin();
    const { genesis } = fence.generation!;
    const { hasDisk: hasDisks, own } = this.#buckets;
    const next = (found: NewHead): NewHead | undefined => {
      if (found.genesis !== genesis) throw new Taken(own!.archive.url);
      if (found.isClosed && this.hasEnded) return undefined;
      // Nodes with data folders hold no answers back.
      const isStopping = (this.isStopping && !hasDisks) || undefined;
      const facts = { members: this.#members(), heldAt: fence.heldAt, hasDisks, isStopping };
      const head = { ...found, ...facts, keepMs: own!.keepMs ?? found.keepMs, isClosed: false };
      return { ...head, ...changesTo(head) };
    };
    if (this.current === undefined) this.#heads.forget();
    this.current = undefined;
    let head = await this.#heads.change((found) => found && next(found));
    if (head === undefined) {
      this.wasMissing = true;
      const first = await this.#first(genesis);
      head = await this.#heads.change((found) => next(found ?? first));
    }
    return (this.#last = this.current = head!);
  }

  /**
   * The head of a prefix that has none. If someone has deleted it, the new one must name an instant
   * from the start, or a crash would leave a prefix that passes for empty.
   */
  async #first(genesis: string): Promise<NewHead> {
    const { cluster, hasDisk: hasDisks, source, own, firstHead } = this.#buckets;
    const { routes, fence, platform } = this.#runtime;
    const known = this.#last ?? (firstHead?.genesis === genesis ? firstHead : undefined);
    const owner = { cluster, partitionCount: routes.partitionCount, genesis, generation: 1 };
    const facts = { members: [], isClosed: false, hasDisks, heldAt: fence.heldAt, sweptAt: 0 };
    const head = {
      ...owner,
      copyOf: source?.archive.url,
      ...known,
      ...facts,
      format: storedFormats.bucket,
    };
    const [newest] = (await own!.archive.instantsUpTo(Infinity).next()).value ?? [];
    if (newest ?? known)
      platform.logger.warn(`the head of ${own!.archive.url} has vanished: writing it again`);
    if (newest === undefined) return head;
    const { key: instant, generation, at } = newest;
    const oldestAt = head.oldestAt ?? Math.min(at, fence.generation!.restoredAt);
    return { ...head, instant, generation, oldestAt };
  }

  #members(): readonly string[] {
    const members = [...this.#runtime.cluster.members.values()].filter(isLive);
    return members.map(({ address }) => address).sort();
  }
}
