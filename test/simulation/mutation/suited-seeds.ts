/**
 * Chooses the seeds on which a mutant is hunted. Each seed has only some of the workloads and faults,
 * so a mistake in one feature cannot show on most of them.
 */
import { scenarioOf, type Scenario } from "../scenario.ts";
import { sharesRelay } from "../workload/motion-calls.ts";

type Need = readonly [isMet: (scenario: Scenario) => boolean, mutants: RegExp];

/** What a scenario must have, and the names of the mutants that need it. A mutant may need several. */
const needs: readonly Need[] = [
  [(s) => s.bucket !== undefined, /^sweep-|head|^generations-/],
  [
    (s) => ["freeze", "cut off"].includes(s.bucket?.ending ?? ""),
    /^generations-|^replaced-|^head-/,
  ],
  [
    (s) => s.watchedCallCount > 0,
    /watche|^only-one-reader|^personal-|^reports-|^sync-|^searches-miss/,
  ],
  [(s) => s.claimBurstCount > 0, /^claims-/],
  [(s) => !s.bucket && s.faults.includes("isolate") && s.faults.includes("join"), /^joiner-/],
  [(s) => s.deployCount > 0, /old-code/],
  [(s) => s.searchCount > 0, /^stale-index/],
  [(s) => s.faults.includes("crash") || s.faults.includes("leave"), /^stale-index-of-a-follower/],
  [(s) => s.tableBurstCount > 0, /-rows$|-page$/],
  [(s) => s.editCount > 0, /edit/],
  [(s) => s.hasText, /^texts-/],
  [(s) => s.buggify.historyBytes !== undefined, /^texts-|^arrived-|^unsaved-/],
  [(s) => s.backupCount > 0, /^backups-|^restore|^frozen-/],
  [(s) => s.taskCount > 0, /steps|^tasks-/],
  [(s) => s.transactionBurstCount > 0, /transaction/],
  [
    (s) => s.transferBurstCount > 0 && s.faults[0] === "ambush",
    /^decisions-|^intents-|^lines-|^read-locks-/,
  ],
  [(s) => s.flowBurstCount > 0, /batch/],
  [(s) => s.motionCallCount > 0, /events|^relays-|^leases-|^searches-skip/],
  [(s) => (s.buggify.eventWindow ?? 1) < 1, /^awaited-events/],
  [(s) => s.leaseCallCount > 0, /^expir/],
  [(s) => s.sessionCallCount > 0, /^sessions-|^token-|^linearizable-|^grants-|need-no-lease$/],
  [(s) => s.newestCallCount > 0, /^oldest-read/],
  [(s) => s.chainCount > 0, /^stages-/],
  [(s) => s.timerCallCount > 0, /^timer-/],
  [(s) => s.relayCallCount > 0, /^stateless-/],
  [(s) => s.renewalBurstCount > 0, /^waiting-holders|^unconfirmed-primary/],
  [(s) => s.faults[0] === "ambush", /^unconfirmed-primary/],
  [(s) => s.slateCallCount > 0, /^reap|^delete-/],
  [(s) => (s.buggify.tombstoneMs ?? Infinity) < 3_000, /^reap/],
  [
    (s) => s.buggify.watermarkLagMs !== undefined,
    /^forwarder-|^primary-trusts|^records-of|^reaping-/,
  ],
  [(s) => s.hasDisks, /disk|^durable-|^journal-/],
  [(s) => s.loss !== undefined && s.bucket === undefined, /^lost-/],
  [(s) => s.hasDisks && s.loss?.returns === "after", /^lost-owners/],
  [(s) => s.coldKeys, /^folding-/],
  [(s) => !s.coldKeys && s.replicas <= 3, /-tail$|^shipments-|-own-records$/],
  [(s) => s.weights.send > 0 && s.bucket === undefined && s.serveShare < 1, /notes/],
  [(s) => s.lostShare > 0.04, /^digest-|^receipts-|^shipments-/],
  // A follower needs a digest to learn of a commit only if there are five owners, and no later call to its partition.
  [(s) => s.replicas === 5 && s.partitionCount === 16, /^digest-/],
  [(s) => s.serveShare > 0 && s.unprotectedShare > 0, /^texts-/],
  [(s) => s.faults.includes("stalled-majority"), /^slow-counts/],
  [(s) => s.faults.filter((fault) => fault === "stalls").length > 1, /^no-drain/],
  [(s) => s.isPatient && s.faults[0] === "bridge", /^live-primary/],
  [(s) => s.faultEveryMs > 4_000 && s.buggify.watermarkLagMs === undefined, /^reaped-/],
  [sharesRelay, /^relays-/],
  [(s) => s.hasLoneFaults, /^stalling-|^silent-|^slowness-/],
  [(s) => s.hasDisks, /^slowness-/],
  [(s) => s.faults.includes("wedge"), /^owner-set/],
  [(s) => s.serveShare > 0.5, /^fork/],
  [(s) => s.weights.send > 0 && s.buggify.settledMin !== undefined, /^senders-/],
  [(s) => s.weights.send > 0 && s.buggify.housekeepingMs === undefined, /undelivered-sends$/],
  [(s) => s.nodeCount > s.replicas, /^removed-/],
  [(s) => s.latencyMs > 1, /^handover-|^stages-|^steps-|^senders-|^arrived-|^dirty-|^token-/],
  [
    (s) => s.faults[0] === "ambush" && s.faultEveryMs < 2_000,
    /^fork|^dirty-|^stages-|^steps-|^senders-|^handover-|^reaping-|^arrived-|^relays-|^token-/,
  ],
  [(s) => s.faults[0] === "ambush" && s.latencyMs > 1, /^forward|^fork|^receipts-|^union-/],
  [(s) => s.faults.includes("clock-jump"), /wall-clock$/],
  [(s) => s.faults.every((fault) => fault === "join" || fault === "leave"), /^leaving-/],
];

/** Whether a mutant needs handlers that only the generated programs have. Any of their seeds suits it. */
export function needsPrograms(mutantName: string): boolean {
  return /^abandoned-|^call-ids-|^callees-|^guards-|^sleeps-/.test(mutantName);
}

/** Lists the first `count` seeds from `from` on that have all that the mutant needs. */
export function seedsFor(mutantName: string, from: number, count: number): number[] {
  const own = needs.filter(([, mutants]) => mutants.test(mutantName));
  const seeds: number[] = [];
  for (let seed = from; seeds.length < count; seed++) {
    const scenario = scenarioOf(seed);
    if (own.every(([isMet]) => isMet(scenario))) seeds.push(seed);
  }
  return seeds;
}

/** Sorts seeds so that those with little else to do come first. They run several times as fast. */
export function cheapestFirst(seeds: readonly number[]): number[] {
  const costs = new Map(seeds.map((seed) => [seed, costOf(scenarioOf(seed))]));
  return seeds.toSorted((a, b) => costs.get(a)! - costs.get(b)!);
}

function costOf(s: Scenario): number {
  const heavy = [
    s.bucket,
    s.flowBurstCount,
    s.transactionBurstCount,
    s.claimBurstCount,
    s.backupCount,
  ];
  const light = [
    s.tableBurstCount,
    s.watchedCallCount,
    s.searchCount,
    s.editCount,
    s.taskCount,
    s.motionCallCount,
    s.hasDisks,
  ];
  // Large clusters are slow, and tiny ones have few faults.
  const isOdd = s.nodeCount < 3 || s.nodeCount > 5;
  return 2 * [...heavy, isOdd].filter(Boolean).length + light.filter(Boolean).length;
}
