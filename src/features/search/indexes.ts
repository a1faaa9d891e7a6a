/**
 * Maintains the index of each function that declares one: for the partitions that this node leads,
 * and ahead of need for those that it may take over, and for other releases (`ahead/`). Indexes are built
 * and updated in slices, which take turns with waiting calls. A build that a search waits for gets more (`awaited-builds.ts`).
 */
import type { EntityName, PartitionId } from "../../model/ids.ts";
import type { Timers } from "../../platform/platform.ts";
import type { Runtime } from "../../runtime/feature.ts";
import {
  almostReady,
  type CodeSwitch,
  type NextCode,
  type Preparation,
} from "../../runtime/registry/next-code.ts";
import { PacedScan, type Pace } from "../../runtime/scheduler/paced-scan.ts";
import { sliceMs } from "../../runtime/scheduler/time-slice.ts";
import type { Entity } from "../../state/entity.ts";
import { BuildReport } from "./ahead/build-report.ts";
import { OtherNodes } from "./ahead/other-nodes.ts";
import { meanOf, Releases } from "./ahead/releases.ts";
import { hasRoom, mustGiveWay } from "./ahead/room.ts";
import { Searched } from "./ahead/searched.ts";
import { Standby } from "./ahead/standby.ts";
import { AwaitedBuilds, keysPerVisit } from "./awaited-builds.ts";
import { CheckedWrites } from "./checked-writes.ts";
import { Excerpts } from "./excerpts.ts";
import { FunctionIndex, type IndexHost } from "./function-index.ts";
import type { IndexBuild } from "./index-stats.ts";
import type { IndexGap } from "./query/left-out.ts";
import type { Side } from "./query/split-table.ts";

/**
 * The pace of background indexing: how many keys are indexed at a time, and the pauses in between.
 * The initial pause lets changes accumulate into a batch, but does not delay searches.
 */
const pace: Pace = { sliceSize: 512, pauseMs: 0, firstPauseMs: 50 };

export class Indexes implements IndexHost {
  readonly excerpts: Excerpts;
  readonly checked: CheckedWrites;
  readonly standby: Standby;
  readonly searched: Searched;
  readonly otherNodes: OtherNodes;
  readonly report: BuildReport;
  readonly #runtime: Runtime;
  readonly #releases: Releases;
  readonly #due: PacedScan<FunctionIndex>;
  readonly #awaited: AwaitedBuilds;
  /** The size that each function's standby had when it last gave way. */
  readonly #droppedBytes = new Map<string, number>();
  #clockSetCount = 0;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    this.excerpts = new Excerpts(runtime);
    this.checked = new CheckedWrites(runtime, (name, key) => this.of(name)?.rows.table.get(key));
    this.standby = new Standby(runtime);
    this.searched = new Searched(runtime.clusterNow);
    this.otherNodes = new OtherNodes(runtime, this);
    this.report = new BuildReport(runtime, this);
    this.#releases = new Releases(
      runtime,
      (registered) => new FunctionIndex(runtime, registered, this),
    );
    const { scheduler } = runtime;
    const inShare = (run: () => void) => () => runtime.turns.runInShare("(indexes)", run);
    const timers: Pick<Timers, "after" | "defer"> = {
      after: (delayMs, run) => scheduler.after(delayMs, inShare(run)),
      defer: (run) => scheduler.defer(inShare(run)),
    };
    this.#due = new PacedScan(timers, pace, this.#update);
    this.#awaited = new AwaitedBuilds(runtime);
    runtime.registry.userCode.onRelease.push(() => {
      for (const { rows, registered } of this.all)
        for (const { partition, key } of rows.failedKeys())
          this.changed(partition, `${registered.name}/${key}`);
    });
    this.#releases.switch();
  }

  /** The indexes of the code that this node runs. */
  get running(): FunctionIndex[] {
    return [...this.#releases.running.values()];
  }

  /** The indexes of all releases. */
  get all(): FunctionIndex[] {
    return [...this.#releases.all.values()].flat();
  }

  /** Whether any index is being searched. */
  get isSearched(): boolean {
    return [...this.#releases.running.keys()].some((name) => this.searched.has(name));
  }

  /** The followed partitions whose indexing waits for their primaries. */
  get heldPartitions(): PartitionId[] {
    return this.all.flatMap(({ queue }) => Array.from(queue.held, ({ partition }) => partition));
  }

  /** A number that changes for as long as any build advances. */
  get stepCount(): number {
    return this.all.reduce((sum, { passed }) => sum + passed.count, 0);
  }

  /** The unfinished builds. */
  get builds(): IndexBuild[] {
    const running = [...this.#releases.running].flatMap(([name, index]): IndexBuild[] => {
      const built = (side: Side): number => (index.isComplete ? 1 : meanOf(index.progress(side)));
      const led = built("led");
      const share = led < 1 ? led : index.backlog.shareWith(index.queue.staleCount);
      const standby = Math.min(built("standby"), index.isStandbyBehind ? almostReady : 1);
      return [
        { function: name, purpose: "searches", share },
        { function: name, purpose: "takeover", share: standby },
      ];
    });
    const next = this.#releases.nextShares.map(([name, share]): IndexBuild => ({
      function: name,
      purpose: "deploy",
      share,
    }));
    return [...running, ...next].filter(({ share }) => share < 1);
  }

  of(functionName: string): FunctionIndex | undefined {
    return this.#releases.running.get(functionName);
  }

  /** Takes up the registry's new definitions. Indexes that were not prepared for them are built anew. */
  switchCode(change: CodeSwitch | undefined): void {
    this.#releases.switch(change);
    this.review();
  }

  prepareCode(code: NextCode): Preparation | undefined {
    // The first call creates the indexes, whose partitions the second one counts.
    if (this.#releases.prepare(code) === undefined) return undefined;
    this.review();
    return { ...this.#releases.prepare(code)!, stepCount: this.stepCount };
  }

  noteSearch(functionName: string): void {
    if (!this.searched.note(functionName)) return;
    this.otherNodes.tell(this.#runtime.requests.peers);
    this.review();
  }

  /** Decides anew which rows this node keeps. */
  review(): void {
    if (this.#releases.all.size === 0) return;
    this.#releases.look();
    this.#admitStandbys();
    const epoch = this.standby.epochNow() + this.#clockSetCount;
    for (const index of this.all) index.reviewAll(epoch);
  }

  /** Looks at memory and the heirs of partitions, since no event reports them. Call it every second. */
  look(): void {
    for (const [name, { tracked, backlog, queue }] of this.#releases.running) {
      if (!tracked.isEmpty) this.noteSearch(name);
      backlog.look(this.searched.has(name) ? queue.staleCount : 0);
    }
    this.review();
    this.report.log();
    this.checked.dropOld();
  }

  /** Follows a jump of the cluster's clock, which may bring expired keys back. */
  clockSet(): void {
    this.#clockSetCount += 1;
    this.review();
  }

  /** Follows a change of this node's role in a partition, or of its copy. */
  partitionChanged(partition: PartitionId): void {
    if (this.#releases.all.size === 0) return;
    for (const index of this.all) index.review(partition);
    this.excerpts.dropIfEmpty(partition);
  }

  /** Goes on with the work that has waited for a primary's answer. */
  resume(): void {
    for (const { queue } of this.all) queue.resume();
  }

  /** Ends all indexing. Excerpts are still saved. */
  close(): void {
    this.#releases.close();
  }

  /** Takes what indexes need from a changed key now, because later that may take a read. */
  packed(partition: PartitionId, entity: Entity): void {
    const indexes = this.#indexesOf(entity.name);
    if (indexes === undefined) return;
    this.excerpts.save(partition, entity);
    for (const index of indexes) index.packed(partition, entity);
  }

  /** Marks an entity for reindexing after its committed state has changed. */
  changed(partition: PartitionId, name: EntityName): void {
    const indexes = this.#indexesOf(name);
    if (indexes !== undefined) for (const index of indexes) index.changed(partition, name);
  }

  /** Counts the keys that this node's indexes lack, wholly or in part, by function and cause. */
  gaps(): readonly IndexGap[] {
    return [...this.#releases.running].flatMap(([functionName, index]) =>
      index.gaps().map((gap) => ({ functionName, ...gap })),
    );
  }

  onWork(index: FunctionIndex): void {
    (index.isAwaited ? this.#awaited : this.#due).add(index);
  }

  onHeld(): void {
    this.otherNodes.askSoon();
  }

  #indexesOf(name: EntityName): readonly FunctionIndex[] | undefined {
    const { all } = this.#releases;
    return all.size === 0 ? undefined : all.get(name.slice(0, name.indexOf("/")));
  }

  /** Gives the searched functions a standby if memory has room, and takes it away if not. */
  #admitStandbys(): void {
    const givesWay = mustGiveWay(this.#runtime);
    let admittedBytes = 0;
    for (const [name, indexes] of this.#releases.all) {
      const { hasStandby, rows } = indexes[0]!;
      const { led, standby } = rows.table;
      let keeps = this.searched.has(name) && !givesWay;
      if (hasStandby && givesWay) this.#droppedBytes.set(name, standby.rowBytes);
      if (keeps && !hasStandby) {
        // A node is the heir of about as many keys as it leads.
        const tableCount = indexes.filter(({ twin }) => twin === undefined).length;
        const bytes = tableCount * Math.max(led.rowBytes, this.#droppedBytes.get(name) ?? 0);
        keeps = hasRoom(this.#runtime, admittedBytes + bytes);
        if (keeps) admittedBytes += bytes;
      }
      for (const index of indexes) index.hasStandby = keeps;
    }
  }

  readonly #update = (index: FunctionIndex, most: number): number => {
    // What no search waits for gives up its slice.
    if (!this.#awaited.isIdle) {
      this.onWork(index);
      return most;
    }
    const { clock } = this.#runtime.platform;
    const beganAt = clock.now();
    const count = index.work(Math.min(most, keysPerVisit));
    // A user's index may be slow, so time uses up the slice too.
    return Math.max(count, ((clock.now() - beganAt) / sliceMs) * pace.sliceSize);
  };
}
