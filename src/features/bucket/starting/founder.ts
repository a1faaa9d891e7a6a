/**
 * What a node with a bucket does until it has a cluster. It watches the head and looks for the
 * members listed there. If it is the one to create the cluster, it claims the head once that is
 * closed or has fallen silent, and loads the newest instant.
 */
import { hash53 } from "../../../codec/hash53.ts";
import { LatticeError } from "../../../model/error.ts";
import { processId } from "../../../model/ids.ts";
import type { Founding } from "../../../runtime/keeper.ts";
import { originIn } from "../../../runtime/cluster/generation.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import { refusal } from "../../../runtime/links/handshake.ts";
import type { RefusedMessage } from "../../../wire/messages.ts";
import { isTransient, type Archive } from "../archive.ts";
import { hasOutlivedFolders } from "../ownership/stamps.ts";
import { checkCode, checkSavedCode } from "./check-code.ts";
import { checkNoneIsNewer, findSequel, markLoaded } from "../aside/aside-list.ts";
import { announceStart } from "./announce-start.ts";
import { checkCount, checkHead, instantToCopy } from "./check-start.ts";
import { renewMs } from "../saving/coordinator.ts";
import { clusterTimeOf, dateOf } from "../format/dating.ts";
import type { Head, Owner } from "../format/head.ts";
import { instantFolder, type Instant } from "../format/instant.ts";
import { storedFormats } from "../../../model/version.ts";
import type { HeadKeeper, NewHead } from "../head-keeper.ts";
import { loadInstant, withWayOut } from "./load.ts";
import { instantOfSuccessor } from "../saving/next-instant.ts";
import type { Buckets } from "../open-buckets.ts";
import { patiently } from "./patiently.ts";
import { RowLog } from "../saving/row-log.ts";
import { honorsConditions } from "./probe.ts";
import { Rendezvous } from "./rendezvous.ts";
import { measureWall } from "../wall-clock.ts";

/** A cluster whose head has not changed for this long is taken to be gone. */
export const silenceMs = 3 * renewMs;
/** The same for a cluster that was stopping, which writes its head more often. */
const stoppingSilenceMs = 10_000;
const sayEveryMs = 10_000;
/** The members that the head lists get this long to answer before the node takes them for unreachable. */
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
  /** The date of the instant that the cluster is a copy of, if this node knows it. */
  heldDate: number | undefined;
  readonly #runtime: Runtime;
  readonly #buckets: Buckets;
  /** Writes the bucket's head; `undefined` for a copy without a bucket of its own. */
  readonly #heads: HeadKeeper | undefined;
  readonly #rendezvous: Rendezvous | undefined;
  readonly #stopping = new AbortController();
  #watched: Watched | undefined;
  /** The last head that was read, which outlasts failed reads. */
  #head: Head | undefined;
  /** When the head first kept this node from creating a cluster. */
  #heldUpAt: number | undefined;
  /** Whether this node would have created a cluster since the last read, but for the head. */
  #wouldFound = false;
  #hasAsked = false;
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
    if (buckets.seeksPeers && buckets.own)
      this.#rendezvous = new Rendezvous(runtime, buckets.own.archive);
    this.heldDate = this.#head?.heldDate;
    const name = buckets.own?.archive.url ?? `a copy of ${buckets.source!.archive.url}`;
    this.feature = `bucket=${hash53(name).toString(36)}`;
  }

  /** Watches the head, or renews it during a load. Call this every second. */
  look(): void {
    const heads = this.#heads;
    if (heads === undefined || this.#isReading) return;
    if (this.#runtime.hasCluster() || this.#stopping.signal.aborted)
      return void this.#rendezvous?.clear();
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
    const { own, source } = this.#buckets;
    // The original of a copy may have a bucket with the same URL, in another store.
    const needsHead = wanted !== undefined || (own && source) !== undefined;
    const fits =
      genesis !== undefined && needsHead
        ? genesis === wanted
        : features.includes(this.feature) || (genesis !== undefined && !source);
    // The head may be about to change, so the other node should try again.
    return fits ? undefined : refusal("not_ready", "it does not belong to this node's bucket");
  }

  async found(founding: Founding): Promise<boolean> {
    const watched = this.#watched;
    if (this.#stopping.signal.aborted) return false;
    this.#wouldFound = true;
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
    void this.#rendezvous?.clear();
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
    const { platform, routes, hasCluster } = this.#runtime;
    const readAt = platform.clock.now();
    const head = await heads.read();
    if (hasCluster()) return;
    if (head !== undefined) checkHead(this.#buckets, head, routes.partitionCount);
    const before = this.#watched;
    const isSame = before !== undefined && before.head?.serial === head?.serial;
    this.#watched = { head, since: isSame ? before.since : platform.clock.now(), readAt };
    if (head?.genesis !== this.#head?.genesis) this.#heldUpAt = undefined;
    this.#head = head;
    await this.#approach(heads, this.#watched);
    await this.#rendezvous?.attend();
  }

  /** Tries to join the cluster that holds the head, and otherwise to take over from it, if wanted. */
  async #approach(heads: HeadKeeper, watched: Watched): Promise<void> {
    const { head, readAt } = watched;
    const mayAsk = this.#wouldFound && this.#buckets.own!.takeOver === true;
    this.#wouldFound = false;
    const obstacle = this.#obstacleIn(watched);
    if (head === undefined || obstacle === undefined) return;
    for (const address of head.members) this.#runtime.dial(address);
    this.#heldUpAt ??= readAt;
    if (readAt < this.#heldUpAt + quietMs) return;
    this.#say(obstacle);
    if (mayAsk && !head.isClosed && head.successor === undefined) await this.#ask(heads, watched);
  }

  /** Names this node in the head as the successor (`handover.ts`), unless it is about to join. */
  async #ask(heads: HeadKeeper, watched: Watched): Promise<void> {
    const { self, boot, requests, cluster } = this.#runtime;
    const old = watched.head!;
    const addresses = requests.peers.map((node) => cluster.members.get(node)?.address);
    if (old.members.some((address) => addresses.includes(address))) return;
    // A node that could not take its place must not stop the cluster.
    if (!this.#hasAsked) {
      await this.#checkPrefix(old);
      await checkSavedCode(this.#runtime, this.#buckets, old);
    }
    this.#hasAsked = true;
    const successor = processId(self, boot);
    const head = await heads.change((found) =>
      found?.serial === old.serial ? { ...old, successor } : undefined,
    );
    // This node's own write is no sign of life from the cluster.
    if (head?.successor === successor) this.#watched = { ...watched, head };
  }

  /** Says why no new cluster may be created yet, if that is so. */
  #obstacleIn({ head, since, readAt }: Watched): string | undefined {
    if (head === undefined) return undefined;
    const { own, isLoadForced } = this.#buckets;
    const waiting = `waiting for the cluster of ${own!.archive.url} (${head.members.join(", ")})`;
    const waitMs = head.isStopping === true ? stoppingSilenceMs : silenceMs;
    const isGone = head.isClosed || readAt - since >= waitMs;
    if (own!.takeOver === true) {
      if (!isGone) return `${waiting} to hand over. If it cannot save, stop it yourself`;
      // A cluster that has handed over has nothing newer in its data folders.
      if (head.isClosed && head.successor !== undefined) return undefined;
    }
    if (head.hasDisks && !isLoadForced && !hasOutlivedFolders(head)) {
      return (
        `${waiting}, whose data folders may be newer than the bucket. If they are lost, add ` +
        `--from ${own!.archive.url}`
      );
    }
    if (isGone) return undefined;
    return `${waiting}: it is taken over only when its head has not changed for ${waitMs / 1_000} s, or with --take-over`;
  }

  #say(text: string): void {
    const { clock, logger } = this.#runtime.platform;
    if (text === this.#said.text && clock.now() < this.#said.at + sayEveryMs) return;
    this.#said = { text, at: clock.now() };
    logger.warn(text);
  }

  async #claimAndLoad(founding: Founding, old: Head | undefined): Promise<boolean> {
    const { fence, hasCluster } = this.#runtime;
    const { genesis } = founding;
    try {
      const head = this.#heads && (await this.#claim(this.#heads, genesis, old));
      if (this.#heads !== undefined && head?.genesis !== genesis) return false;
      if (hasCluster()) {
        await this.#giveBack(genesis, old);
        return false;
      }
      this.#claimed = genesis;
      announceStart(this.#runtime, this.#buckets, old);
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
      format: storedFormats.bucket,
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
      owner: this.#ownerAfter(old, genesis),
      successor: undefined,
      outlived: old && hasOutlivedFolders(old) ? old.genesis : old?.outlived,
    };
    return this.#patiently(() =>
      heads.change((found) => (found?.serial === old?.serial ? head : undefined)),
    );
  }

  #ownerAfter(old: Head | undefined, genesis: string): Owner {
    const { self, boot } = this.#runtime;
    const fingerprints = this.#buckets.fingerprints.for(old ?? { genesis });
    return { genesis, ...fingerprints, writer: processId(self, boot), stamps: [] };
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
    } else if (own!.force !== true) await this.#patiently(() => checkNoneIsNewer(archive, old));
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
      if (await this.#loadSequel(founding, archive, key)) return head!.heldAt;
      const instant = await this.#fill(founding, archive, () => archive.readInstant(key));
      RowLog.maintain(founding.replicas.entries(), this.#runtime.platform.heapBytesMax);
      const mark = founding.replicas[0]!.history!.at;
      const wallAheadMs = await measureWall(this.#runtime);
      const now = {
        at: this.#runtime.clusterNow(),
        wallAheadMs,
        generation: head!.generation,
        mark,
      };
      const first = instantOfSuccessor({ key, instant }, now);
      const firstKey = await this.#patiently(() => archive.writeInstant(first));
      await this.#changeOwn({ format: first.format, instant: firstKey });
      return head!.heldAt;
    }
    if (source === undefined) return 0;
    const find = (): Promise<Instant> => instantToCopy(source, this.#runtime.platform);
    const copied = await this.#fill(founding, source.archive, find);
    this.heldDate = dateOf(copied);
    await this.#changeOwn({ heldAt: clusterTimeOf(copied), heldDate: this.heldDate });
    return clusterTimeOf(copied);
  }

  /** Loads what was saved aside after an instant, if it may. The first save then uploads everything. */
  async #loadSequel(founding: Founding, own: Archive, instant: string): Promise<boolean> {
    const sequel = await this.#patiently(() => findSequel(own, instant));
    if (sequel === undefined) return false;
    const { archive, key } = sequel;
    this.#runtime.platform.logger.warn(
      `going on from the newer state saved aside in ${archive.url}`,
    );
    await this.#fill(founding, archive, () => archive.readInstant(key));
    await this.#patiently(() => markLoaded(this.#runtime, sequel));
    return true;
  }

  async #fill(
    founding: Founding,
    archive: Archive,
    find: () => Promise<Instant>,
  ): Promise<Instant> {
    const { platform, routes } = this.#runtime;
    try {
      const instant = await this.#patiently(find);
      checkCount(archive.url, instant.partitions.length, routes.partitionCount);
      await loadInstant({ platform, archive, instant, founding, signal: this.#stopping.signal });
      await checkCode(this.#runtime, this.#buckets, archive, (partition, name) =>
        founding.replicas[partition]!.stateBytes(name),
      );
      return instant;
    } catch (error) {
      throw await withWayOut(error, archive);
    }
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
