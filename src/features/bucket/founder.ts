/**
 * What a node with a bucket does until it has a cluster. It watches the head and looks for the
 * members listed there. If it is the one to create the cluster, it claims the head once that is
 * closed or has fallen silent, and loads the newest instant.
 */
import { hash53 } from "../../codec/hash53.ts";
import { LatticeError } from "../../model/error.ts";
import { partitionOf } from "../../ring/partition.ts";
import type { Founding } from "../../runtime/keeper.ts";
import { originIn } from "../../runtime/cluster/generation.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { refusal } from "../../runtime/links/handshake.ts";
import type { RefusedMessage } from "../../wire/messages.ts";
import { codeFunction, historyName } from "../deploy/code-store.ts";
import { isTransient, type Archive } from "./archive.ts";
import { checkCount, checkHead, instantToCopy } from "./check-start.ts";
import { renewMs } from "./coordinator.ts";
import type { Head } from "./format/head.ts";
import { instantFolder, type Instant } from "./format/instant.ts";
import { firstBucketFormat, stagesAt } from "./format/version.ts";
import type { HeadKeeper, NewHead } from "./head-keeper.ts";
import { loadInstant, withWayOut } from "./load.ts";
import { instantOfSuccessor } from "./next-instant.ts";
import type { Buckets } from "./open-buckets.ts";
import { patiently } from "./patiently.ts";
import { honorsConditions } from "./probe.ts";

/** A cluster whose head has not changed for this long is taken to be gone. */
export const silenceMs = 3 * renewMs;
/** The same for a cluster that was stopping, which writes its head more often. */
const stoppingSilenceMs = 10_000;
const sayEveryMs = 10_000;
/** The members that the head lists get this long to answer before the node says that it waits. */
const quietMs = 3_000;

/** The head as this node has watched it. */
interface Watched {
  readonly head: Head | undefined;
  /** When this version was first read, and when last, with no failed read in between. */
  readonly since: number;
  readonly readAt: number;
}

export class Founder {
  /** Tells other nodes which bucket this one starts from. */
  readonly feature: string;
  readonly #runtime: Runtime;
  readonly #buckets: Buckets;
  /** It is `undefined` for a copy without a bucket of its own. */
  readonly #heads: HeadKeeper | undefined;
  readonly #stopping = new AbortController();
  #watched: Watched | undefined;
  /** The last head that was read, which outlasts failed reads. */
  #head: Head | undefined;
  /** When the head first kept this node from creating a cluster. */
  #heldUpAt: number | undefined;
  #isReading = false;
  #founding: Promise<boolean> | undefined;
  /** The id of the cluster for which this node has claimed the head, and is loading. */
  #claimed: string | undefined;
  #said = { text: "", at: -Infinity };

  constructor(runtime: Runtime, buckets: Buckets, heads: HeadKeeper | undefined) {
    this.#runtime = runtime;
    this.#buckets = buckets;
    this.#heads = heads;
    this.#head = buckets.firstHead;
    const name = buckets.own?.archive.url ?? `a copy of ${buckets.source!.archive.url}`;
    this.feature = `bucket=${hash53(name).toString(36)}`;
  }

  /** Watches the head, or renews it during a load. Call this every second until there is a cluster. */
  look(): void {
    const heads = this.#heads;
    if (heads === undefined || this.#isReading) return;
    this.#isReading = true;
    const work = this.#founding === undefined ? this.#watch(heads) : this.#renew(heads);
    void work
      .catch((error: unknown) => {
        this.#watched = undefined;
        if (isTransient(error)) this.#say(`waiting for the bucket: ${error.message}`);
        else this.#fail(error);
      })
      .then(() => (this.#isReading = false));
  }

  /** Keeps a node without a cluster from joining any but the one that its bucket belongs to. */
  refuse(features: readonly string[]): RefusedMessage | undefined {
    const { genesis } = originIn(features);
    const wanted = this.#claimed ?? this.#head?.genesis;
    const fits =
      genesis !== undefined && wanted !== undefined
        ? genesis === wanted
        : features.includes(this.feature) || (genesis !== undefined && !this.#buckets.source);
    // The head may be about to change, so the other node should try again.
    return fits ? undefined : refusal("not_ready", "it does not belong to this node's bucket");
  }

  async found(founding: Founding): Promise<boolean> {
    const watched = this.#watched;
    if (this.#stopping.signal.aborted) return false;
    if (this.#heads !== undefined && (watched === undefined || this.#obstacleIn(watched)))
      return false;
    this.#founding = this.#claimAndLoad(founding, watched?.head).catch((error: unknown) => {
      this.#fail(error);
      return false;
    });
    const mayCreate = await this.#founding;
    this.#founding = undefined;
    this.#watched = undefined;
    return mayCreate;
  }

  /** Gives up a load that is under way, and resolves once the head is free again. */
  async stop(): Promise<void> {
    if (!this.#stopping.signal.aborted && !this.#runtime.hasCluster()) this.#buckets.abort();
    this.#stopping.abort();
    await this.#founding;
  }

  #fail(error: unknown): void {
    if (this.#stopping.signal.aborted) return;
    this.#stopping.abort();
    if (!(error instanceof LatticeError)) this.#runtime.defects.note(error);
    const cause = new LatticeError("internal", "loading from the bucket failed", { cause: error });
    this.#runtime.fatal(error instanceof LatticeError ? error : cause);
  }

  async #watch(heads: HeadKeeper): Promise<void> {
    const { platform, routes, dial, hasCluster } = this.#runtime;
    const readAt = platform.clock.now();
    const head = await heads.read();
    if (hasCluster()) return;
    if (head !== undefined) checkHead(this.#buckets, head, routes.partitionCount);
    const before = this.#watched;
    const isSame = before !== undefined && before.head?.serial === head?.serial;
    this.#watched = { head, since: isSame ? before.since : platform.clock.now(), readAt };
    this.#head = head;
    const obstacle = this.#obstacleIn(this.#watched);
    if (obstacle === undefined) return;
    for (const address of head!.members) dial(address);
    this.#heldUpAt ??= readAt;
    if (readAt >= this.#heldUpAt + quietMs) this.#say(obstacle);
  }

  /** Says why no new cluster may be created yet, if that is so. */
  #obstacleIn({ head, since, readAt }: Watched): string | undefined {
    if (head === undefined) return undefined;
    const { own, isLoadForced } = this.#buckets;
    const waiting = `waiting for the cluster of ${own!.archive.url} (${head.members.join(", ")})`;
    if (head.hasDisks && !isLoadForced) {
      return (
        `${waiting}, whose data folders may be newer than the bucket. If they are lost, add ` +
        `--from ${own!.archive.url}`
      );
    }
    const waitMs = head.isStopping === true ? stoppingSilenceMs : silenceMs;
    if (head.isClosed || readAt - since >= waitMs) return undefined;
    return `${waiting}: it is taken over only when its head has not changed for ${waitMs / 1_000} s`;
  }

  #say(text: string): void {
    const { clock, logger } = this.#runtime.platform;
    if (text === this.#said.text && clock.now() < this.#said.at + sayEveryMs) return;
    this.#said = { text, at: clock.now() };
    logger.warn(text);
  }

  async #claimAndLoad(founding: Founding, old: Head | undefined): Promise<boolean> {
    const { format, fence, hasCluster } = this.#runtime;
    const { genesis } = founding;
    try {
      const head = this.#heads && (await this.#claim(this.#heads, genesis, old));
      if (this.#heads !== undefined && head?.genesis !== genesis) return false;
      if (hasCluster()) {
        await this.#giveBack(genesis, old);
        return false;
      }
      this.#claimed = genesis;
      format.require(10, "a bucket");
      const heldAt = await this.#load(founding, head);
      await founding.finish();
      fence.begin(genesis, heldAt);
      return true;
    } catch (error) {
      await this.#giveBack(genesis, old);
      throw error;
    }
  }

  /** Makes the head this cluster's if it is still `old`. Returns the head that then stands. */
  async #claim(
    heads: HeadKeeper,
    genesis: string,
    old: Head | undefined,
  ): Promise<Head | undefined> {
    const { cluster, source } = this.#buckets;
    const { members } = this.#runtime.cluster;
    await this.#checkPrefix(old);
    const { partitionCount } = this.#runtime.routes;
    const first = {
      format: firstBucketFormat,
      cluster,
      partitionCount,
      hasDisks: false,
      heldAt: 0,
    };
    const head: NewHead = {
      ...(old ?? { ...first, sweptAt: 0 }),
      ...(old?.instant === undefined && { copyOf: source?.archive.url, copyAt: source?.at }),
      generation: (old?.generation ?? 0) + 1,
      genesis,
      members: [members.get(this.#runtime.self)!.address],
      isClosed: false,
      isStopping: undefined,
    };
    return this.#patiently(() =>
      heads.change((found) => (found?.serial === old?.serial ? head : undefined)),
    );
  }

  /** @throws LatticeError `failed_precondition` if starting a cluster here could lose data */
  async #checkPrefix(old: Head | undefined): Promise<void> {
    const { own, source, isLoadForced } = this.#buckets;
    const { archive } = own!;
    const refuse = (why: string): never => {
      throw new LatticeError("failed_precondition", `${archive.url} ${why}`);
    };
    if (old?.copyOf !== undefined && old.instant === undefined && source === undefined)
      refuse(`was to be a copy, and has no state yet: add --from ${old.copyOf}`);
    if (old === undefined) {
      const { done } = await this.#patiently(() => archive.list(instantFolder).next());
      const advice = `start a copy with another --bucket and --from ${archive.url} --at TIME`;
      // A cluster that has just been created writes its head first.
      if (done !== true && (await this.#patiently(() => archive.readHead())) === undefined)
        refuse(`has instants, but its head is missing: ${advice}`);
    }
    const probe = (): Promise<boolean> => honorsConditions(archive, this.#runtime.platform);
    if (isLoadForced || (await this.#patiently(probe))) return;
    const why = "is in a store that ignores conditional writes, so two clusters could both use it";
    if (old !== undefined)
      refuse(`${why}: make sure that no other runs, and add --from ${archive.url}`);
    this.#runtime.platform.logger.warn(`${archive.url} ${why}`);
  }

  /** Loads the cluster's first state, and returns the time at which it is held, or 0. */
  async #load(founding: Founding, head: Head | undefined): Promise<number> {
    const { own, source } = this.#buckets;
    const key = head?.instant;
    if (key !== undefined) {
      const { archive } = own!;
      const instant = await this.#fill(founding, archive, () => archive.readInstant(key));
      const mark = founding.replicas[0]!.history!.at;
      const now = { at: this.#runtime.clusterNow(), generation: head!.generation, mark };
      const first = instantOfSuccessor({ key, instant }, now);
      const firstKey = await this.#patiently(() => archive.writeInstant(first));
      await this.#changeOwn({ instant: firstKey });
      return head!.heldAt;
    }
    if (source === undefined) return 0;
    const { at } = await this.#fill(founding, source.archive, () => instantToCopy(source));
    await this.#changeOwn({ heldAt: at });
    return at;
  }

  async #fill(
    founding: Founding,
    archive: Archive,
    find: () => Promise<Instant>,
  ): Promise<Instant> {
    const { platform, routes, format } = this.#runtime;
    try {
      const instant = await this.#patiently(find);
      checkCount(archive.url, instant.partitions.length, routes.partitionCount);
      format.inherit(stagesAt(instant), archive.url);
      await loadInstant({ platform, archive, instant, founding, signal: this.#stopping.signal });
      this.#checkCode(founding, archive);
      return instant;
    } catch (error) {
      throw await withWayOut(error, archive);
    }
  }

  /** The state must not meet other code than the release that it was saved with. */
  #checkCode({ replicas }: Founding, { url }: Archive): void {
    const { acceptDeploys } = this.#buckets;
    if (acceptDeploys || this.#runtime.registry.has(codeFunction)) return;
    const key = historyName.slice(codeFunction.length + 1);
    const replica = replicas[partitionOf(codeFunction, key, replicas.length)]!;
    if (replica.stateBytes(historyName) === 0) return;
    throw new LatticeError(
      "failed_precondition",
      `${url} holds deployed code: start this node with acceptDeploys (--accept-deploys)`,
    );
  }

  async #renew(heads: HeadKeeper): Promise<void> {
    const isDue = this.#runtime.platform.clock.now() >= heads.writtenAt + renewMs;
    if (isDue && this.#claimed !== undefined) await this.#changeOwn({});
  }

  /** Changes the head that this node has claimed, if it has a bucket. */
  async #changeOwn(changes: Partial<Head>): Promise<void> {
    const next = (head: Head | undefined): NewHead => {
      if (head !== undefined && head.genesis === this.#claimed) return { ...head, ...changes };
      const message = `another cluster has taken over ${this.#buckets.own!.archive.url} during the load`;
      throw new LatticeError("failed_precondition", message);
    };
    await this.#patiently(async () => this.#heads?.change(next));
  }

  /** Undoes a claim, so that the next start need not wait. If that fails, it waits. */
  async #giveBack(genesis: string, old: Head | undefined): Promise<void> {
    this.#claimed = undefined;
    const undo = (head: Head | undefined): NewHead | undefined => {
      if (head?.genesis !== genesis) return undefined;
      // The generation stays, because this one may have written an instant.
      return old ? { ...old, generation: head.generation } : { ...head, isClosed: true };
    };
    await this.#heads?.change(undo).catch(() => undefined);
  }

  #patiently<T>(work: () => Promise<T>): Promise<T> {
    return patiently(this.#runtime.platform, this.#stopping.signal, work);
  }
}
