/**
 * Asks other nodes about their indexes, a few times a second while that matters. One question serves
 * three ends: it tells which functions are searched, an heir learns what its primary has indexed
 * (`standby.ts`), and a primary learns whether the target of a handover is ready.
 */
import type { NodeId, PartitionId } from "../../../model/ids.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import { answering, type RequestName } from "../../../runtime/operations.ts";
import type { FunctionIndex } from "../function-index.ts";
import type { Searched, SearchTimes } from "./searched.ts";
import type { Standby } from "./standby.ts";

/** What this needs of the node's `Indexes`. */
interface Indexes {
  readonly searched: Searched;
  readonly standby: Standby;
  readonly running: readonly FunctionIndex[];
  readonly all: readonly FunctionIndex[];
  readonly isSearched: boolean;
  readonly heldPartitions: readonly PartitionId[];
  readonly stepCount: number;
  review(): void;
  resume(): void;
}

interface Question {
  readonly searched: SearchTimes;
  /** The partitions that the asking node wants to hand over. */
  readonly offered: readonly PartitionId[];
}

/** A node answers once it has indexed all changes of the partitions that it leads, except deferred ones. */
interface Answer {
  /** Whether it is building or sweeping an index of those partitions. */
  readonly isBuilding: boolean;
  /** Whether it could search all offered partitions at once, or has no room to prepare for them. */
  readonly isReady: boolean;
  /** Rises for as long as its builds advance. */
  readonly stepCount: number;
}

const indexesOperation: RequestName<Question, Answer> = "(indexes)";
const askEveryMs = 250;
const timeoutMs = 5_000;
/** A handover waits no longer for a target whose build has stood still for this long. */
const stalledMs = 10_000;
/** What is known of a target is forgotten when no handover has asked for it for this long. */
const targetKeptMs = 2 * timeoutMs;
/** Each move costs totals and counts a scan. So a node that stays lets partitions go only this often. */
const batchMs = 10_000;

/** A node to which this one wants to hand partitions. All that are offered go together. */
interface Target {
  readonly offered: Set<PartitionId>;
  ready: ReadonlySet<PartitionId>;
  /** When partitions were last added to `ready`. */
  batchAt: number;
  stepCount: number;
  advancedAt: number;
  wantedAt: number;
}

export class OtherNodes {
  readonly operations = answering(indexesOperation, ({ input }) => this.#answer(input));
  isLeaving = false;
  readonly #runtime: Runtime;
  readonly #indexes: Indexes;
  readonly #targets = new Map<NodeId, Target>();
  /** The nodes that have yet to hear which functions are searched. */
  readonly #untold = new Set<NodeId>();
  readonly #asked = new Set<NodeId>();
  #isDue = false;

  constructor(runtime: Runtime, indexes: Indexes) {
    this.#runtime = runtime;
    this.#indexes = indexes;
  }

  /** Tells nodes which functions are searched. */
  tell(nodes: readonly NodeId[]): void {
    if (this.#indexes.searched.times.length === 0) return;
    for (const node of nodes.filter((one) => this.#mayAsk(one))) {
      this.#untold.add(node);
      void this.#ask(node);
    }
  }

  /** Whether a partition may be handed to a node. If not, its replica is prompted again soon. */
  isReady(partition: PartitionId, node: NodeId): boolean {
    const { platform, partitions, scheduler } = this.#runtime;
    if (!this.#indexes.isSearched || !this.#mayAsk(node)) return true;
    if (partitions.replica(partition)?.entityCount === 0) return true;
    const now = platform.clock.now();
    let target = this.#targets.get(node);
    if (target === undefined || now > target.wantedAt + targetKeptMs) {
      target = {
        offered: new Set(),
        ready: new Set(),
        batchAt: -Infinity,
        stepCount: -1,
        advancedAt: now,
        wantedAt: now,
      };
      this.#targets.set(node, target);
      scheduler.defer(() => void this.#ask(node));
    }
    target.wantedAt = now;
    if (target.ready.has(partition) || now > target.advancedAt + stalledMs) return true;
    target.offered.add(partition);
    this.askSoon();
    return false;
  }

  /** Asks the nodes for whose answers anything waits. This may be called inside replication. */
  askSoon(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#runtime.scheduler.after(askEveryMs, () => {
      this.#isDue = false;
      const offeredTo = [...this.#targets].filter(([, { offered }]) => offered.size > 0);
      const { standby, heldPartitions } = this.#indexes;
      const primaries = heldPartitions.map((partition) => standby.primaryOf(partition));
      const nodes = new Set([...primaries, ...offeredTo.map(([node]) => node), ...this.#untold]);
      if (nodes.delete("")) this.askSoon();
      for (const node of nodes) void this.#ask(node);
    });
  }

  #mayAsk(node: NodeId): boolean {
    return this.#runtime.requests.reaches(node);
  }

  async #ask(node: NodeId): Promise<void> {
    if (this.#asked.has(node)) {
      this.askSoon();
      return;
    }
    const { standby } = this.#indexes;
    const target = this.#targets.get(node);
    const offered = [...(target?.offered ?? [])];
    const round = ++standby.round;
    this.#asked.add(node);
    this.#untold.delete(node);
    const answer = await this.#answerOf(node, offered);
    this.#asked.delete(node);
    if (answer !== undefined) standby.vouch(node, round, answer.isBuilding);
    if (answer !== undefined && target !== undefined) this.#noteAnswer(target, offered, answer);
    this.#runtime.defects.run(() => {
      this.#indexes.resume();
      for (const partition of offered) target!.offered.delete(partition);
      for (const partition of offered) this.#runtime.partitions.look(partition);
    });
  }

  async #answerOf(node: NodeId, offered: readonly PartitionId[]): Promise<Answer | undefined> {
    if (!this.#mayAsk(node)) return undefined;
    const question = { searched: this.#indexes.searched.times, offered };
    return this.#runtime.requests
      .ask(node, indexesOperation, question, { timeoutMs })
      .catch(() => undefined);
  }

  #noteAnswer(target: Target, offered: readonly PartitionId[], answer: Answer): void {
    // The target may be waiting for this node's own build.
    const stepCount = answer.stepCount + this.#indexes.stepCount;
    const now = this.#runtime.platform.clock.now();
    if (stepCount !== target.stepCount || answer.isReady) target.advancedAt = now;
    target.stepCount = stepCount;
    if (!answer.isReady || offered.length === 0) return;
    if (!this.isLeaving && now < target.batchAt + batchMs) return;
    target.ready = new Set([...target.ready, ...offered]);
    target.batchAt = now;
  }

  async #answer({ searched, offered }: Question): Promise<Answer> {
    const indexes = this.#indexes;
    const { pacer } = this.#runtime;
    const hasNews = indexes.searched.merge(searched);
    indexes.standby.offer(offered);
    if (hasNews || offered.length > 0) indexes.review();
    if (offered.length > 0) for (const { queue } of indexes.all) queue.hurry(new Set(offered));
    for (const index of indexes.all)
      for (const _ of index.catchUp())
        if (pacer.mustWait()) await pacer.wait(index.registered.name);
    return {
      isBuilding: indexes.all.some(({ queue }) => [...queue.led].some((one) => one.isPassing)),
      isReady: indexes.running.every((index) => !index.hasStandby || index.isReadyFor(offered)),
      stepCount: indexes.stepCount,
    };
  }
}
