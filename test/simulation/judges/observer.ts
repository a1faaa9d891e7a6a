/**
 * Looks into the nodes while a run goes on, for what no caller sees: incarnations that fall, healthy
 * nodes declared dead, commits that were known to stay and are gone, owner sets that shrink, terms
 * that chase each other, queues without bound.
 */
import type { EntityName, PartitionId } from "../../../src/model/ids.ts";
import { hybridTimeToMs, type HybridTime } from "../../../src/model/time.ts";
import { limits } from "../../../src/model/limits.ts";
import { compareTerms, type Term } from "../../../src/model/term.ts";
import type { LatticeNode } from "../../../src/node/lattice-node.ts";
import type { Timer } from "../../../src/platform/platform.ts";
import type { Replica } from "../../../src/replication/replica.ts";
import type { Entity } from "../../../src/state/entity.ts";
import type { Life, SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import type { Faults } from "../faults/faults.ts";
import { clockToleranceMs, type Violations } from "./invariants.ts";
import { MajorityWatch } from "./majority-watch.ts";
import { VerdictWatch, type Verdict } from "./verdict-watch.ts";

const observeEveryMs = 250;
/**
 * Most new terms of one partition while nothing changes around it; more mean that terms chase each
 * other. Normal are one takeover, and three handovers of an empty partition when a node comes back:
 * it gets the role, hands it over by its still incomplete table, and the new primary hands it on.
 */
const termsMax = 4;
/**
 * The same where messages are lost or late: then a term may end before its first messages arrive.
 */
const lateTermsMax = 8;
const chaseWindowMs = 20_000;

/** What was seen of one entity. */
interface KnownEntity {
  /** The highest: odd while it was deleted. */
  readonly mark: number;
  /** Writer → sequence, of its commits since it was reaped last. */
  readonly vector: Map<number, number>;
}

interface PartitionRecord {
  term: Term | undefined;
  ownerCount: number;
  /** Times of recent new terms. */
  termsAt: number[];
  /** How many owners any node's table gave it at the last looks. */
  tableSizes: number[];
}

/** Nodes learn of a new table one after the other. */
const tableLooks = 40;
/** The invariants of the key stores are checked once in this many looks. */
const keyCheckLooks = 16;

export class Observer {
  readonly #cluster: SimulatedCluster;
  readonly #faults: Faults;
  readonly #violations: Violations;
  /** What somebody knew to be committed, by entity. */
  readonly #known = new Map<EntityName, KnownEntity>();
  readonly #digests = new WeakMap<Replica<Entity>, Map<EntityName, number>>();
  readonly #partitions: PartitionRecord[];
  readonly #incarnations = new Map<Life, readonly [number, number]>();
  /** Filled by the loggers of the nodes. */
  readonly #verdicts: Verdict[];
  readonly #isLossy: boolean;
  readonly #watch: VerdictWatch;
  readonly majority: MajorityWatch;
  /** Times a partition got another primary after the first. */
  takeovers = 0;
  ownerChanges = 0;
  /** Times a copy began to hold commits of degraded service, and times it was rid of them all. */
  readonly forks = { madeCount: 0, mergedCount: 0 };
  readonly #forked = new WeakSet<Replica<Entity>>();
  /** The reads of cold keys that this observer has caused. */
  coldReadCount = 0;
  /** Entities some of whose writers are known to be retired. */
  readonly retired = new Set<EntityName>();
  /** Processes that were damped after too many restarts. */
  readonly damped = new Set<Life>();
  #lookCount = 0;
  #ownersSeen: string[] = [];
  #timer: Timer | undefined;

  constructor(
    cluster: SimulatedCluster,
    faults: Faults,
    violations: Violations,
    { verdicts, isLossy }: { readonly verdicts: Verdict[]; readonly isLossy: boolean },
  ) {
    this.#cluster = cluster;
    this.#faults = faults;
    this.#violations = violations;
    this.#verdicts = verdicts;
    this.#isLossy = isLossy;
    this.#watch = new VerdictWatch(cluster, faults.ledger, violations);
    this.majority = new MajorityWatch(violations);
    this.#partitions = Array.from({ length: cluster.partitionCount }, () => ({
      term: undefined,
      ownerCount: 0,
      termsAt: [],
      tableSizes: [],
    }));
  }

  start(): void {
    this.look();
    this.#timer = this.#cluster.time.timers.after(observeEveryMs, () => {
      this.start();
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** One look at everything. */
  look(): void {
    const nodes = this.#cluster.running();
    this.#lookCount += 1;
    this.#watch.look(this.#verdicts.splice(0));
    for (const life of this.#cluster.lives.values()) {
      this.#watchIncarnation(life);
      const isAlive = life.state === "up" || life.state === "paused";
      if (isAlive && life.node !== undefined) this.majority.look(life.node);
    }
    const clusters = new Set(nodes.flatMap(({ parts }) => parts.fence.genesis ?? []));
    this.#violations.check("M5", clusters.size <= 1, () => `there are ${[...clusters].join(", ")}`);
    for (const node of nodes) {
      this.#watchBounds(node);
      this.#countForks(node);
      if (this.#lookCount % keyCheckLooks === 0) checkKeys(node);
      this.#watchClock(node, this.#learnCommitted(node));
    }
    for (let partition = 0; partition < this.#partitions.length; partition++) {
      this.#watchPartition(partition, nodes);
    }
  }

  /**
   * At the end: whatever was known to stay is in the final copies.
   * @param deleted entities that somebody wanted to delete: such a one may have been reaped, and begun anew
   */
  judgeCommitted(
    entityOf: (name: EntityName) => Entity | undefined,
    mayBeGone: (name: EntityName) => boolean,
  ): void {
    if (this.#faults.lossy.length > 0) return;
    const counts = this.#cluster.allLives.flatMap(({ node }) => node?.parts.counts ?? []);
    // A fork that had not heard of a reaped entity begins it anew with a low incarnation.
    const mayBeginLow =
      counts.some(({ reaped }) => reaped > 0) && counts.some(({ forksMerged }) => forksMerged > 0);
    for (const [name, { mark, vector }] of this.#known) {
      const entity = entityOf(name);
      const mayBeNew = (entity?.incarnation ?? Infinity) > mark || (mayBeginLow && mark % 2 === 1);
      if (mayBeNew && mayBeGone(name)) continue;
      for (const [writer, sequence] of vector) {
        this.#violations.check(
          "P7",
          entity?.includes(writer, sequence) === true,
          () => `${name}: commit ${sequence} of writer ${writer} is gone`,
        );
      }
    }
  }

  get #now(): number {
    return this.#cluster.time.now;
  }

  #watchIncarnation(life: Life): void {
    const own = life.node?.parts.cluster.members.get(life.id);
    if (own === undefined) return;
    if (own.damped) this.damped.add(life);
    const before = this.#incarnations.get(life);
    const now = [own.boot, own.refutations] as const;
    this.#incarnations.set(life, now);
    if (before === undefined) return;
    const rose = now[0] > before[0] || (now[0] === before[0] && now[1] >= before[1]);
    this.#violations.check(
      "M1",
      rose,
      () => `${life.id} fell from ${before.join()} to ${now.join()}`,
    );
  }

  #watchBounds(node: LatticeNode): void {
    const { turns, attempts, outbox } = node.parts;
    const busy = `${turns.inFlightCount} turns, ${attempts.count} attempts`;
    const within =
      turns.inFlightCount <= limits.callsPerNodeMax &&
      attempts.count <= limits.callsPerNodeMax &&
      outbox.depth <= limits.callsPerNodeMax;
    this.#violations.check("B1", within, () => `${node.identity.id} has ${busy}`);
  }

  #countForks(node: LatticeNode): void {
    for (const [, replica] of node.parts.partitions.held()) {
      if (replica.forkCommits === 0) {
        if (this.#forked.delete(replica)) this.forks.mergedCount += 1;
      } else if (!this.#forked.has(replica)) {
        this.#forked.add(replica);
        this.forks.madeCount += 1;
      }
    }
  }

  /** Before it is settled, a clock that is wrong hurts nobody: nothing has been stamped by it. */
  #watchClock(node: LatticeNode, latest: HybridTime): void {
    const { clusterClock, foundation } = node.parts;
    const wallNow = this.#cluster.time.exactWallNow;
    const offMs = clusterClock.read(foundation.platform.clock.now()) - wallNow;
    const aheadMs = hybridTimeToMs(latest) - wallNow;
    // A node may adopt the time of one that has only just adopted it, and then the errors add up.
    const toleranceMs = 2 * clockToleranceMs;
    const isFar = clusterClock.isSynchronized && Math.abs(offMs) > toleranceMs;
    this.#violations.check("C9", !isFar && aheadMs <= toleranceMs, () => {
      const off = `its clock is off by ${offMs.toFixed(0)} ms`;
      return `${node.identity.id}: ${off}, its latest stamp ahead by ${aheadMs.toFixed(0)} ms`;
    });
  }

  /** @returns the latest stamp that it holds */
  #learnCommitted(node: LatticeNode): HybridTime {
    let latest: HybridTime = 0;
    for (const [, replica] of node.parts.partitions.held()) {
      for (const name of replica.entityNames()) {
        if (this.#isUnchanged(replica, name)) continue;
        if (replica.isCold(name)) this.coldReadCount += 1;
        // A glance leaves packed and cold keys as they are.
        const entity = replica.glance(name);
        if (entity === undefined) continue;
        latest = Math.max(latest, entity.hybridTime);
        if (entity.context.hasRetired) this.retired.add(name);
        this.#learn(name, entity.incarnation, entity.context.pairs);
      }
    }
    return latest;
  }

  /** Whether a packed or cold key is as it was at an earlier look, which saves decoding it. */
  #isUnchanged(replica: Replica<Entity>, name: EntityName): boolean {
    const digest = replica.summary(name)?.digest;
    if (digest === undefined) return false;
    const digests = this.#digests.get(replica) ?? new Map<EntityName, number>();
    if (digests.get(name) === digest) return true;
    this.#digests.set(replica, digests.set(name, digest));
    return false;
  }

  #learn(name: EntityName, mark: number, pairs: readonly number[]): void {
    const before = this.#known.get(name);
    if (before !== undefined && mark < before.mark) return; // a copy that lags
    // An odd mark is that of a deletion, which may have come and gone since the last look.
    const mayBeNew = before !== undefined && mark > before.mark + (before.mark % 2 === 1 ? 0 : 1);
    const vector = before === undefined || mayBeNew ? new Map<number, number>() : before.vector;
    this.#known.set(name, { mark, vector });
    for (let i = 0; i < pairs.length; i += 2) {
      const writer = pairs[i]!;
      const sequence = pairs[i + 1]!;
      if (sequence > (vector.get(writer) ?? 0)) vector.set(writer, sequence);
    }
  }

  #watchPartition(partition: PartitionId, nodes: readonly LatticeNode[]): void {
    let primary: Replica<Entity> | undefined;
    const record = this.#partitions[partition]!;
    let tableSize = Infinity;
    for (const { parts } of nodes) {
      tableSize = Math.min(tableSize, parts.routes.ownersOf(partition).length);
      const replica = parts.partitions.replica(partition);
      if (replica?.serving !== "primary") continue;
      if (compareTerms(replica.term, primary?.term) > 0) primary = replica;
    }
    record.tableSizes.push(tableSize);
    if (record.tableSizes.length > tableLooks) record.tableSizes.shift();
    if (primary === undefined || compareTerms(primary.term, record.term) < 0) return;
    this.#watchTerm(partition, record, primary);
    this.#watchOwners(partition, record, primary);
  }

  #watchTerm(partition: PartitionId, record: PartitionRecord, primary: Replica<Entity>): void {
    if (compareTerms(primary.term, record.term) <= 0) return;
    if (record.term !== undefined) this.takeovers += 1;
    record.term = primary.term;
    const since = Math.max(this.#faults.ledger.changedAt, this.#now - chaseWindowMs);
    record.termsAt = record.termsAt.filter((at) => at > since);
    record.termsAt.push(this.#now);
    const { length } = record.termsAt;
    const areLate = this.#isLossy || this.#faults.ledger.networkTroubleAt === Infinity;
    this.#violations.check("P3", length <= (areLate ? lateTermsMax : termsMax), () => {
      const window = `${Math.round(this.#now - since)} ms`;
      return `partition ${partition} had ${length} terms in ${window}`;
    });
  }

  #watchOwners(partition: PartitionId, record: PartitionRecord, primary: Replica<Entity>): void {
    const processes = primary.owners?.processes ?? [];
    const key = processes.join(" ");
    const before = this.#ownersSeen[partition];
    if (before !== key) {
      if (before !== undefined) this.ownerChanges += 1;
      this.#ownersSeen[partition] = key;
    }
    const { crashCount, lossy } = this.#faults;
    if (crashCount > 0 || lossy.length > 0) return;
    const most = Math.min(record.ownerCount, ...record.tableSizes);
    this.#violations.check(
      "P8",
      processes.length >= most,
      () => `partition ${partition} went from ${before ?? ""} to ${key} at ${this.#now}`,
    );
    record.ownerCount = processes.length;
  }
}

/** A failed assertion counts as a defect of the node (B2). */
function checkKeys({ parts }: LatticeNode): void {
  for (const [, replica] of parts.partitions.held())
    parts.foundation.defects.run(() => replica.checkKeys());
}
