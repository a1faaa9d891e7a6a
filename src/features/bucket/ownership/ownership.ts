/**
 * Checks before each write of the head that the running cluster is the one that wrote it last, and
 * records who writes now. The cluster's id does not show that, because a clone has the same.
 */
import { LatticeError } from "../../../model/error.ts";
import { processId, type NodeId, type ProcessId } from "../../../model/ids.ts";
import { pause } from "../../../platform/pause.ts";
import { areAllLeaving } from "../../../runtime/cluster/living.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { Stamp } from "../../../runtime/keeper.ts";
import { answering, type RequestName } from "../../../runtime/operations.ts";
import { checkSecret } from "../starting/check-start.ts";
import type { Head, Owner } from "../format/head.ts";
import type { NewHead } from "../head-keeper.ts";
import type { Buckets } from "../open-buckets.ts";
import { answerMs } from "../requests.ts";
import { ageOf, Superseded, supersededText, type FolderAge, type FolderPast } from "./stamps.ts";

/**
 * What a node is to a head. It is `running` if the head names this very process, and a `stranger` if it
 * has a used folder, but neither it nor any node that it has met is listed.
 */
type Relation = FolderAge | "running" | "stranger";

const relationRequest: RequestName<Owner, Relation> = "(bucket-relation)";
/** Asks for a new stamp. The input says whether the head is about to name a new instant. */
const stampRequest: RequestName<boolean, Stamp | null> = "(bucket-stamp)";
const lastStampRequest: RequestName<Stamp, null> = "(bucket-last-stamp)";

/** How long a node may take to sync a new stamp. After that, the head keeps its previous one. */
const stampMs = 1_000;
/** A folder remembers the stamps of this many earlier processes. */
const stampsMax = 16;
/** A running cluster renews its head within this time. */
export const originalMs = 15_000;

export class Ownership {
  readonly #runtime: Runtime;
  readonly #buckets: Buckets;
  readonly #process: ProcessId;
  readonly #past: FolderPast;
  /** The nodes that this process has been linked with, and the stamp with which each began to leave. */
  readonly #met = new Map<NodeId, Stamp | undefined>();
  #stampCount = 0;
  /** The owner's stamps, as JSON, when `#awaitOriginal` last waited. It does not wait again for these. */
  #awaited = "";

  readonly operations = {
    ...answering(relationRequest, ({ input }) => this.#relationTo(input)),
    ...answering(stampRequest, ({ input }) => this.#stamp(input)),
    ...answering(lastStampRequest, ({ input }) => {
      this.#met.set(input.node, input);
      return null;
    }),
  };

  constructor(runtime: Runtime, buckets: Buckets) {
    const { self, boot, previousBoot, disk } = runtime;
    this.#runtime = runtime;
    this.#buckets = buckets;
    this.#process = processId(self, boot);
    this.#past = { stamps: disk?.owner?.stamps ?? [], previousBoot };
  }

  /**
   * Returns the owner for the head `next`, which is to replace `found`.
   * @throws Superseded if the cluster must stop, and any other LatticeError if it must not write now
   */
  async confirm(found: Head | undefined, next: NewHead): Promise<Owner> {
    const owner = found?.owner;
    if (owner !== undefined && owner.writer !== this.#process) await this.#check(found!, owner);
    const stamps = await this.#newStamps(owner?.stamps ?? [], next.instant !== found?.instant);
    const { fingerprints } = this.#buckets;
    return { genesis: next.genesis, ...fingerprints.for(next), writer: this.#process, stamps };
  }

  linked(node: NodeId): void {
    if (this.#buckets.hasDisk) this.#met.set(node, undefined);
  }

  /** Leaves a stamp with the other nodes, which may save the last instant after this one has gone. */
  async leaving(): Promise<void> {
    const { requests } = this.#runtime;
    const stamp = await this.#stamp(false);
    if (stamp !== null) await requests.askAll(lastStampRequest, stamp, { timeoutMs: stampMs });
  }

  async #check(head: Head, owner: Owner): Promise<void> {
    checkSecret(this.#buckets, head);
    if (owner.stamps.length === 0) return;
    const { url } = this.#buckets.own!.archive;
    const { requests } = this.#runtime;
    const relations = await requests.askAll(relationRequest, owner, { timeoutMs: answerMs });
    const count = (wanted: Relation): number => relations.filter((one) => one === wanted).length;
    if (count("running") > 0) return;
    if (count("older") > owner.stamps.length / 2) throw new Superseded(url);
    // The nodes with current folders may yet come.
    if (count("older") + count("stranger") > count("current"))
      throw new LatticeError("unavailable", supersededText(url));
    if (!head.isClosed && count("current") > 0) await this.#awaitOriginal(owner);
  }

  /**
   * A fresh clone looks like a restart after a crash. If the original still runs, it renews the head
   * during this wait. This node's swap then fails, and its next attempt finds newer stamps.
   */
  async #awaitOriginal({ stamps }: Owner): Promise<void> {
    const { platform, scheduler } = this.#runtime;
    const text = JSON.stringify(stamps);
    if (text === this.#awaited) return;
    platform.logger.info(
      `the cluster did not stop in order: saving begins in ${originalMs / 1_000} s, unless it still runs elsewhere`,
    );
    await pause(scheduler, originalMs);
    this.#awaited = text;
  }

  #relationTo({ writer, stamps }: Owner): Relation {
    const { self, boot, previousBoot } = this.#runtime;
    const listed = stamps.find(({ node }) => node === self);
    if (writer === this.#process || listed?.boot === boot) return "running";
    if (this.#buckets.own!.force === true) return "current";
    if (listed !== undefined) return ageOf(this.#past, listed);
    const isNew = previousBoot === undefined || stamps.some(({ node }) => this.#met.has(node));
    return isNew ? "unknown" : "stranger";
  }

  async #newStamps(listed: readonly Stamp[], isInstant: boolean): Promise<Stamp[]> {
    if (!this.#buckets.hasDisk) return [];
    const { self, requests } = this.#runtime;
    const nodes = [self, ...requests.peers];
    const stamps = await requests.askAll(stampRequest, isInstant, { nodes, timeoutMs: stampMs });
    const answers = new Map(nodes.map((node, index) => [node, stamps[index]]));
    // An absent node keeps its stamp, unless a cluster that stays up saves an instant without it.
    const goOn = isInstant && !areAllLeaving(this.#runtime.cluster.members);
    const kept = listed.filter(({ node }) => (answers.has(node) ? !answers.get(node) : !goOn));
    const last = kept.map((stamp) => this.#met.get(stamp.node) ?? stamp);
    return [...last, ...stamps.flatMap((stamp) => stamp ?? [])];
  }

  async #stamp(isInstant: boolean): Promise<Stamp | null> {
    const { self: node, boot, disk, platform } = this.#runtime;
    if (disk === undefined) return null;
    const stamp = { node, boot, count: ++this.#stampCount };
    const until = platform.clock.now() + stampMs;
    disk.note({ stamps: [...this.#past.stamps.slice(-stampsMax), stamp] });
    if (await disk.ownerSynced(() => platform.clock.now() < until)) return stamp;
    // The folder lacks the stamp, so listing it in the head marks the folder as older than the bucket.
    // That is right only if the disk has failed, and so lacks the new instant's changes too.
    return isInstant && disk.failure !== undefined ? { ...stamp, isUnwritten: true } : null;
  }
}
