/** What a run did, in numbers that can be added up over runs and sent between processes. */
import { searchFeature } from "../../src/features/search/feature.ts";
import type { LatticeNode } from "../../src/node/lattice-node.ts";
import { timersFeature } from "../../src/features/timers/feature.ts";
import type { Coordinator } from "../../src/features/transactions/coordinator.ts";
import type { SimulatedCluster } from "../../src/testing/simulated-cluster.ts";
import type { Faults } from "./faults/faults.ts";
import type { InvariantName, Violations } from "./judges/invariants.ts";
import type { Observer } from "./judges/observer.ts";
import type { Transfer } from "./judges/serial-order.ts";
import type { Scenario } from "./scenario.ts";
import type { Workload } from "./workload/workload.ts";

export interface RunReport {
  readonly seed: number;
  readonly hash: string;
  readonly virtualMs: number;
  readonly events: number;
  readonly nodes: number;
  /** Enough happened for it to count. */
  readonly counts: boolean;
  /** By fault. */
  readonly faults: Readonly<Record<string, number>>;
  /** Calls by outcome and kind. */
  readonly calls: Readonly<Record<string, number>>;
  /** What the cluster had to do. */
  readonly mechanisms: Readonly<Record<string, number>>;
  /** How often each invariant was looked at. */
  readonly checks: Readonly<Partial<Record<InvariantName, number>>>;
}

const callsMin = 200;
const entitiesMin = 20;
/** A run lasts at least so long. */
export const virtualMsMin = 60_000;
const faultsMin = 3;
/** Faults that come alone last so long that a run has room for few. */
const loneFaultsMin = 2;

export function reportOf(run: {
  readonly scenario: Scenario;
  readonly cluster: SimulatedCluster;
  readonly violations: Violations;
  readonly transfers: readonly Transfer[];
  /** What the workloads have counted themselves. */
  readonly counted: RunReport["mechanisms"];
  readonly lostBatches: number;
  readonly hash: string;
  readonly faults?: Faults;
  readonly workload?: Workload;
  readonly observer?: Observer;
}): RunReport {
  const { scenario, cluster, faults, workload } = run;
  const { time } = cluster;
  const called = new Set(workload?.calls.map(({ functionName, key }) => `${functionName}/${key}`));
  return {
    seed: scenario.seed,
    hash: run.hash,
    virtualMs: time.now,
    events: time.eventCount,
    nodes: scenario.nodeCount,
    counts:
      (workload?.calls.length ?? 0) >= callsMin &&
      called.size >= entitiesMin &&
      time.now >= virtualMsMin &&
      (faults?.count ?? 0) >= (scenario.hasLoneFaults ? loneFaultsMin : faultsMin),
    faults: Object.fromEntries(faults?.counts ?? []),
    calls: callTotals(workload),
    mechanisms: {
      ...mechanismTotals(cluster, run.observer),
      ...run.counted,
      "transfers committed": run.transfers.filter(
        ({ answer, writes }) => answer === "ok" && writes.length > 1,
      ).length,
      "batches of replication lost": run.lostBatches,
    },
    checks: Object.fromEntries(run.violations.checked),
  };
}

function callTotals(workload: Workload | undefined): Record<string, number> {
  const totals: Record<string, number> = {};
  const add = (name: string): void => {
    totals[name] = (totals[name] ?? 0) + 1;
  };
  for (const { answer, operation } of workload?.calls ?? []) {
    add(`op ${operation}`);
    if (answer === undefined) add("unanswered");
    else if (answer.type === "ok") add(answer.degraded ? "ok, degraded" : "ok");
    else add(answer.indeterminate ? `${answer.code}, may have run` : answer.code);
  }
  return totals;
}

function mechanismTotals(
  cluster: SimulatedCluster,
  observer: Observer | undefined,
): Record<string, number> {
  const totals: Record<string, number> = {
    takeovers: observer?.takeovers ?? 0,
    "owner changes": observer?.ownerChanges ?? 0,
    "forks made": observer?.forks.madeCount ?? 0,
    "forks merged": observer?.forks.mergedCount ?? 0,
    "entities with retired writers": observer?.retired.size ?? 0,
    "nodes damped after restarts": observer?.damped.size ?? 0,
    // Only the reads that the nodes made by themselves count.
    "cold keys read": -(observer?.coldReadCount ?? 0),
  };
  const add = (name: string, count: number): void => {
    totals[name] = (totals[name] ?? 0) + count;
  };
  for (const { node } of cluster.allLives) {
    if (node === undefined) continue;
    const { turns, calls, outbox, counts, partitions, clockMonitor } = node.parts;
    const timers = node.parts.feature(timersFeature)!.driver.delivery;
    add("dedupe hits", turns.outcomes.dedupeHitCount);
    add("asks that let go", turns.outcomes.abortedCount);
    add("degraded replies", turns.outcomes.degradedReplyCount);
    add("retried calls", calls.retriedCount);
    add("forwards", calls.forwardCount);
    add("reads of several owners", calls.newestReads.count);
    add("stages passed on", calls.pipes.passedOnCount);
    add("owners told to catch up", calls.newestReads.toldCount);
    add("outbox deliveries", outbox.deliveredCount);
    add("outbox redeliveries", outbox.redeliveredCount);
    add("timers fired", timers.firedCount);
    const { woundCount, commitment } = node.parts.hooks.transactor as Coordinator;
    add("transactions wounded", woundCount);
    add("intents inherited", commitment.shares.inheritedCount);
    add("changes undone behind another", commitment.shares.cutCount);
    add("intents discarded", commitment.shares.discardedCount);
    add("fork commits merged", counts.forksMerged);
    add("tombstones reaped", counts.reaped);
    add("late commits refused", counts.lateCommits);
    add("copies sent in pieces", partitions.cutImageCount);
    const cold = node.parts.foundation.disk?.cold ?? { readCount: 0, branchCount: 0 };
    for (const [name, count] of sparedReadsOf(node)) add(name, count);
    add("cold keys read", cold.readCount - cold.branchCount);
    add("cold pages read", cold.branchCount);
    add("clocks told to be wrong", clockMonitor.toldCount);
  }
  return totals;
}

function sparedReadsOf({ parts }: LatticeNode): [string, number][] {
  return [
    ["cold keys fetched ahead", parts.foundation.disk?.cold?.ahead.takenCount ?? 0],
    ["excerpts used", parts.feature(searchFeature)?.indexes.excerpts.foundCount ?? 0],
  ];
}
