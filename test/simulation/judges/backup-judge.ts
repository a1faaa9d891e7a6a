/**
 * Restores a backup into a new cluster, months later and key by key. Then counts the money (C29), and
 * judges the busy pairs of keys and the purses.
 */
import { isActive, RestorePlan } from "../../../src/cli/state/restore-plan.ts";
import type { RestoreOptions } from "../../../src/features/backup/restore-key.ts";
import type { ImageEntry } from "../../../src/features/backup/state-entry.ts";
import { entryOf } from "../../../src/features/backup/lines/state-lines.ts";
import type { LatticeNode } from "../../../src/node/lattice-node.ts";
import { untoldSendMs } from "../../../src/runtime/turns/retention.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { timersWaiting, whyBusy } from "../../../src/testing/why-busy.ts";
import { accountKeys, backedUpFunctions } from "../workload/backups.ts";
import { tillsOf, tillTags, type bankFunctions } from "../workload/bank-functions.ts";
import { judgeFlow } from "./flow-judge.ts";
import type { Violations } from "./invariants.ts";
import { judgePurses, judgeReceipts } from "./transfer-judge.ts";

/** The restore happens this long after the backup, when the records of its sends would have expired. */
const laterMs = 2 * untoldSendMs;
/** So that the second pass finds the first one's records at a later watermark. */
const betweenPassesMs = 20_000;
const restLimitMs = 60_000;

export async function judgeBackup(
  lines: readonly string[],
  { seed, wasDegraded }: { readonly seed: number; readonly wasDegraded: boolean },
  violations: Violations,
): Promise<void> {
  const options = { functions: backedUpFunctions, seed, partitionCount: 2, verifyFrames: false };
  const cluster = await SimulatedCluster.create(options);
  const { time } = cluster;
  await time.sleep(laterMs);
  cluster.start("anew", { join: [] });
  await time.sleep(100);
  const nodes = cluster.running();
  const node = nodes[0]!;
  const plan = new RestorePlan();
  for (const [at, line] of lines.entries()) plan.note(at + 1, line);
  const pass = async (step: RestoreOptions["step"], some: readonly string[]): Promise<void> => {
    for (const line of some) {
      const entry = entryOf(plan.trimmed(line)) as ImageEntry;
      await time.settled(node.restoreKey(entry, { step, backup: "simulated" }));
      await time.sleep(20);
    }
  };
  await time.settled(node.backups.pause(Infinity));
  // An operator may resume a cluster whose restore was interrupted, and finish that later.
  const isResumedEarly = seed % 2 === 0;
  if (isResumedEarly) await time.settled(node.bucket.resume());
  await pass("reserve", lines);
  await time.sleep(betweenPassesMs);
  await pass("fill", lines.filter(isActive));
  const { depth } = node.parts.outbox;
  violations.check(
    "C29",
    isResumedEarly || depth === 0,
    () => `a paused cluster delivers ${depth} sends`,
  );
  await time.settled(node.bucket.resume());
  await time.sleep(1_000);
  const busyReason = (): string | undefined => whyBusy(nodes) ?? timersWaiting(nodes);
  for (const untilAt = time.now + restLimitMs; time.now < untilAt && busyReason() !== undefined;) {
    await time.sleep(250);
  }
  const sum = await time.settled(moneyIn(node));
  violations.check("C29", sum === 0 && busyReason() === undefined, () => {
    return `a restored backup adds up to ${sum}, not 0; ${busyReason() ?? "it is at rest"}`;
  });
  // A backup holds no forks, as if their processes had ended.
  const setting = { wasDegraded, endCount: 1, where: "after a restore" };
  judgeFlow(nodes, setting, violations);
  judgePurses(nodes, setting.where, violations);
  judgeReceipts(nodes, setting.where, violations);
  cluster.crash("anew");
}

async function moneyIn(node: LatticeNode): Promise<number> {
  let sum = 0;
  for (const key of tillTags.flatMap(tillsOf)) {
    sum += await node.get<typeof bankFunctions.till>("till", key).balance();
  }
  for (const key of accountKeys) {
    sum += await node.get<typeof bankFunctions.account>("account", key).balance();
    sum += await node.get<typeof bankFunctions.safe>("safe", key).balance();
    const name = `clerk/${key}`;
    const replica = node.parts.partitions.replica(node.parts.partitions.partitionOf(name));
    // Each is of 1.
    sum += replica?.committedEntity(name)?.outbox.failed.length ?? 0;
  }
  return sum;
}
