/**
 * Holds this node's part of each cut, a consistent snapshot for a backup (`take-cut.ts`). The part
 * consists of frozen copies of the partitions that the node led at that instant. A cut that takes
 * too much memory is dropped, which fails only its backup.
 */
import { assert } from "../../model/assert.ts";
import { LatticeError } from "../../model/error.ts";
import type { EntityName, NodeId, PartitionId } from "../../model/ids.ts";
import { sharesWithinKeys } from "../../model/memory-shares.ts";
import type { Replica } from "../../replication/replica.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Entity } from "../../state/entity.ts";
import { decisionsOf } from "../../state/envelope/ledger.ts";
import type { RequestName } from "../../runtime/operations.ts";
import type { StreamPosition } from "../../wire/replication-messages.ts";

export const cutOperation: RequestName<CutRequest, LedPartitions> = "(cut)";

/** Asks whether a root had decided to commit an attempt at the instant of a cut. Only its holder answers. */
export const decisionOperation: RequestName<DecisionRequest, boolean> = "(cut-decision)";

interface DecisionRequest {
  readonly id: string;
  readonly root: EntityName;
  readonly attempt: string;
}

export type CutRequest =
  | { readonly step: "survey" }
  /**
   * Pauses the execution of calls for at most `pauseMs`, and takes a snapshot of the partitions
   * that the node leads.
   */
  | { readonly step: "freeze"; readonly id: string; readonly pauseMs: number }
  | { readonly step: "confirm" | "keep" | "end"; readonly id: string };

/**
 * A node's answer to one step of taking a backup snapshot. Depending on the step, it lists the
 * partitions that the node leads, has frozen, or has confirmed.
 */
export interface LedPartitions {
  readonly node: NodeId;
  readonly partitions: readonly PartitionId[];
  /** Whether the node holds changes that were made without a majority and are not merged yet. */
  readonly hasFork: boolean;
}

/** One partition as it was at the instant of a backup. */
export interface FrozenPartition {
  readonly copy: ReturnType<Replica<Entity>["freeze"]>;
  /** The position of the partition's stream at which it was frozen. */
  readonly at: StreamPosition;
  /** The incarnation with which new entities begin. */
  readonly newIncarnation: number;
  /** Deduplication records that expired before this cluster time no longer count. */
  readonly watermark: number;
  /** The cluster time at which the expiry of its keys is judged. */
  readonly frozenAt: number;
  /**
   * Set if the copy has changes that may never be committed, and that its history does not describe.
   * Only the `changed` keys may then be read, unless that is `undefined`.
   */
  readonly uncommitted?: { readonly changed: readonly EntityName[] | undefined };
}

/** A backup's snapshot is dropped if its reader has not renewed it for this long. */
const idleMsMax = 60_000;
const lookMs = 1_000;
const cutsMax = 8;
const decisionMs = 10_000;

interface Part extends FrozenPartition {
  readonly replica: Replica<Entity>;
  readonly leadership: object | undefined;
  /** Lets the log delete the images of cold keys that only the frozen copy still needs. */
  readonly unpin: (() => void) | undefined;
  bytes: number;
}

interface HeldCut {
  readonly parts: Map<PartitionId, Part>;
  /**
   * Resumes the calls that were paused for the snapshot. It is `undefined` once they have resumed.
   */
  resume: (() => void) | undefined;
  keptAt: number;
  /** The error that readers get if the snapshot was dropped for lack of memory. */
  problem: LatticeError | undefined;
}

export class HeldCuts {
  readonly #runtime: Runtime;
  /** The backup snapshots that this node holds, by id, oldest first. */
  readonly #cuts = new Map<string, HeldCut>();
  #bytes = 0;
  #isLooking = false;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    runtime.partitions.budget.lendTo(this);
  }

  /** The estimated memory that all backup snapshots take. */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Performs one step of taking, renewing or ending a backup snapshot.
   * @throws LatticeError `unavailable` or `overloaded` if this attempt has failed
   */
  async answer(request: CutRequest): Promise<LedPartitions> {
    switch (request.step) {
      case "survey":
        return this.#answerWith(this.#led().map(([partition]) => partition));
      case "freeze":
        return this.#answerWith(this.#freeze(request.id, request.pauseMs));
      case "confirm":
        // A fork that began after the instant of the cut does not affect the cut.
        return { ...this.#answerWith(await this.#confirm(request.id)), hasFork: false };
      case "keep": {
        const cut = this.#cuts.get(request.id);
        if (cut !== undefined) cut.keptAt = this.#runtime.platform.clock.now();
        return this.#answerWith([]);
      }
      case "end":
        this.#end(request.id);
        return this.#answerWith([]);
    }
  }

  /**
   * Returns one partition of the backup snapshot with this id.
   * @throws LatticeError `not_found` if it is not held here, `too_large` if it was dropped for lack
   *   of memory
   */
  partOf(id: string, partition: PartitionId): FrozenPartition {
    const cut = this.#cuts.get(id);
    const part = cut?.parts.get(partition);
    if (part !== undefined) return part;
    const lost = `${this.#runtime.self} no longer holds partition ${partition} of this backup`;
    throw cut?.problem ?? new LatticeError("not_found", lost);
  }

  answerDecision({ id, root, attempt }: DecisionRequest): boolean {
    const entity = this.partOf(id, this.#runtime.partitions.partitionOf(root)).copy.glance(root);
    return entity !== undefined && decisionsOf(entity).has(attempt);
  }

  /**
   * Whether a transaction had committed at the instant of a cut, so that its intents count.
   * @throws LatticeError `not_found` if no node holds the root's partition any more
   */
  async isDecided(request: DecisionRequest): Promise<boolean> {
    const { self, requests } = this.#runtime;
    const answers = [self, ...requests.peers].map((node) =>
      requests.ask(node, decisionOperation, request, { timeoutMs: decisionMs }),
    );
    return Promise.any(answers).catch(() => {
      throw new LatticeError("not_found", `the node that held ${request.root} is gone`);
    });
  }

  /** Frees one partition of a backup snapshot after it has been read to the end. */
  release(id: string, partition: PartitionId): void {
    const cut = this.#cuts.get(id);
    if (cut !== undefined) this.#release(cut, partition);
  }

  /**
   * Pauses calls, and freezes all of this node's copies with their forks, whether it leads them or not.
   * @param since for each partition, the position after which its changes will be read
   */
  salvage(id: string, pauseMs: number, since: readonly (StreamPosition | null)[]): void {
    const { parts } = this.#begin(id, pauseMs);
    for (const [partition, replica] of this.#runtime.partitions.held()) {
      const { salvage } = replica;
      if (salvage === undefined) continue;
      const from = since[partition];
      const changed = salvage.isAhead && from ? salvage.changedSince(from) : undefined;
      const part = this.#partFrom(replica, (grew) => salvage.freeze(grew, changed));
      if (salvage.isAhead) Object.assign(part, { at: salvage.at, uncommitted: { changed } });
      parts.set(partition, part);
    }
  }

  /** Resumes calls after `salvage`, and frees the copies for which another node was chosen. */
  goOn(id: string, holders: readonly NodeId[]): void {
    const cut = this.#paused(id);
    for (const partition of cut.parts.keys())
      if (holders[partition] !== this.#runtime.self) this.#release(cut, partition);
    resume(cut);
  }

  #answerWith(partitions: readonly PartitionId[]): LedPartitions {
    const held = [...this.#runtime.partitions.held()];
    const hasFork = held.some(([, { forkCommits }]) => forkCommits > 0);
    return { node: this.#runtime.self, partitions, hasFork };
  }

  #led(): readonly (readonly [PartitionId, Replica<Entity>])[] {
    const held = [...this.#runtime.partitions.held()];
    return held.filter(([, replica]) => replica.showsAll && !replica.isHandingOver);
  }

  #freeze(id: string, pauseMs: number): readonly PartitionId[] {
    const { parts } = this.#begin(id, pauseMs);
    for (const [partition, replica] of this.#led())
      parts.set(
        partition,
        this.#partFrom(replica, (grew) => replica.freeze(grew)),
      );
    return [...parts.keys()];
  }

  #begin(id: string, pauseMs: number): HeldCut {
    const { self, platform, scheduler, turns } = this.#runtime;
    if (this.#cuts.size >= cutsMax) {
      const message = `${self} takes part in ${cutsMax} backups already: wait until one has ended`;
      throw new LatticeError("overloaded", message);
    }
    assert(!this.#cuts.has(id), "a cut is frozen once, or its first pause would never end");
    const keptAt = platform.clock.now();
    const cut: HeldCut = { parts: new Map(), resume: turns.pause(), keptAt, problem: undefined };
    this.#cuts.set(id, cut);
    scheduler.after(pauseMs, () => {
      if (cut.resume !== undefined) this.#end(id);
    });
    this.#lookSoon();
    return cut;
  }

  #partFrom(replica: Replica<Entity>, freeze: Replica<Entity>["freeze"]): Part {
    const { leadership, forgottenBefore: watermark } = replica;
    const { at, newIncarnation } = replica.history!;
    const frozenAt = this.#runtime.expiryNow();
    const part = { replica, leadership, at, newIncarnation, watermark, frozenAt, bytes: 0 };
    const copy = freeze((bytes) => {
      part.bytes += bytes;
      this.#bytes += bytes;
    });
    return Object.assign(part, { copy, unpin: this.#runtime.pinLog() });
  }

  /**
   * Resumes turns, and returns the frozen partitions that were still unchanged and led by this node
   * at the instant of the snapshot.
   */
  async #confirm(id: string): Promise<readonly PartitionId[]> {
    const cut = this.#paused(id);
    const unchanged = [...cut.parts].filter(([, { copy }]) => copy.isCurrent);
    resume(cut);
    const confirming = unchanged.map(([partition, part]) => this.#confirmTerm(partition, part));
    const confirmed = await Promise.all(confirming);
    const kept = new Set(
      unchanged.filter((_, at) => confirmed[at]).map(([partition]) => partition),
    );
    // A primary that has been replaced must not answer for its partition.
    for (const partition of cut.parts.keys())
      if (!kept.has(partition)) this.#release(cut, partition);
    return [...kept];
  }

  /** @throws LatticeError `unavailable` unless calls have been paused ever since the cut was frozen */
  #paused(id: string): HeldCut {
    const cut = this.#cuts.get(id);
    if (cut?.resume !== undefined) return cut;
    const message = `the nodes did not answer each other in time, so ${this.#runtime.self} resumed its calls before the backup's snapshot was taken`;
    throw new LatticeError("unavailable", message);
  }

  /**
   * Checks with a majority, as a linearizable read does, that the frozen state is committed and
   * that no later term has begun.
   */
  #confirmTerm(partition: PartitionId, { replica, leadership }: Part): Promise<boolean> {
    if (replica.leadership !== leadership) return Promise.resolve(false);
    return new Promise((resolve) => {
      this.#runtime.partitions.confirmTerm(partition, "majority", {
        confirmed: ({ type }) => resolve(type === "ok"),
      });
    });
  }

  #lookSoon(): void {
    if (this.#isLooking) return;
    this.#isLooking = true;
    this.#runtime.scheduler.after(lookMs, () => {
      this.#isLooking = false;
      const now = this.#runtime.platform.clock.now();
      for (const [id, cut] of this.#cuts) {
        if (now > cut.keptAt + idleMsMax) this.#end(id);
        else if (cut.parts.size > 0 && this.#isTooMuch()) this.#giveUp(cut);
      }
      if (this.#cuts.size > 0) this.#lookSoon();
    });
  }

  #isTooMuch(): boolean {
    const { platform, memory } = this.#runtime;
    const shareMax =
      memory.level === "ample" ? sharesWithinKeys.snapshots : sharesWithinKeys.tightSnapshots;
    return this.#bytes > shareMax * platform.heapBytesMax;
  }

  /** Drops a backup snapshot to free memory. Failing the backup is better than refusing calls. */
  #giveUp(cut: HeldCut): void {
    const { self, platform } = this.#runtime;
    const message =
      `${self} has no memory left for the keys that change while the backup is read: write it to a ` +
      "faster place, take it when fewer keys change, or give the nodes more memory";
    platform.logger.warn("a backup was given up: it takes too much memory", { bytes: this.#bytes });
    cut.problem = new LatticeError("too_large", message);
    for (const partition of cut.parts.keys()) this.#release(cut, partition);
  }

  #end(id: string): void {
    const cut = this.#cuts.get(id);
    if (cut === undefined) return;
    this.#cuts.delete(id);
    for (const partition of cut.parts.keys()) this.#release(cut, partition);
    resume(cut);
  }

  #release({ parts }: HeldCut, partition: PartitionId): void {
    const part = parts.get(partition);
    if (part === undefined) return;
    parts.delete(partition);
    part.copy.release();
    part.unpin?.();
    this.#bytes -= part.bytes;
    assert(this.#bytes >= 0, "a cut frees no more memory than it has counted");
  }
}

function resume(cut: HeldCut): void {
  const goOn = cut.resume;
  cut.resume = undefined;
  goOn?.();
}
