/**
 * `migrate`: the command migrates all keys while calls are made by the clock, and the node that it
 * was given is killed. Then the old field is removed, and every key must have its exact amount.
 */
import { setTimeout as pause } from "node:timers/promises";
import type { NodeStats } from "latticework/node";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import { Latencies } from "../../../src/cli/latencies.ts";
import { CliProcess } from "../../cli/cli-process.ts";
import { exactly, none } from "../proof.ts";
import { clusterProof, type Stage } from "../support/cluster-proof.ts";
import type { functions } from "./migrate/cents.ts";

type Accounts = Stage<typeof functions>;

const full = { keyCount: 200_000, callsPerS: 500, beforeMs: 15_000, flags: [] };
const small = { keyCount: 2_000, callsPerS: 50, beforeMs: 1_000, flags: ["--rate", "500"] };
const fileOf = (name: string): string => `test/proof/failover/migrate/${name}.ts`;

export const proof = clusterProof<typeof functions>(fileOf("euros"), {
  control: "the walk skips the first key of each partition",
  fault: [
    "src/runtime/scheduler/walk-keys.ts",
    "bisect(names, (name) => name > last)",
    "Math.max(1, bisect(names, (name) => name > last))",
  ],
  async run(stage) {
    const { cluster, client, say } = stage;
    const { keyCount, callsPerS, beforeMs, flags } = stage.smoke ? small : full;
    const euros = Array.from({ length: keyCount }, (_, n) => 1 + (n % 97));
    await fill(stage, euros);
    await restartAll(stage, "both");
    // Restarted nodes get their partitions back late, which would disturb the measurement.
    if (!stage.smoke) await cluster.balanced();
    const load = startLoad(stage, euros, callsPerS);
    await pause(beforeMs / 3);
    const before = load.measure();
    await pause(beforeMs);

    say("migrating");
    const ledCounts = (await cluster.statuses()).map(({ primaries }) => primaries.length);
    const victim = cluster.nodes[ledCounts.indexOf(Math.max(...ledCounts))]!;
    // The victim leads at least a third of the keys, so this is at most half of the work.
    const killAt = (await callsOf(victim.address)) + keyCount / 6;
    const [during, startedAt] = [load.measure(), performance.now()];
    const command = new CliProcess([
      "migrate",
      "account",
      "--json",
      "--node",
      victim.address,
      ...flags,
    ]);
    const isOver = (): boolean => command.output !== "";
    await until(
      "half of the keys",
      patienceMs,
      async () => isOver() || (await callsOf(victim.address)) > killAt,
    );
    const afterKill = load.measure();
    await victim.kill();
    const wasOver = isOver();
    const { how, stdout } = await command.ended;
    const seconds = (performance.now() - startedAt) / 1_000;
    const failedCount = await load.stop();
    say(command.output.trim());
    const report = JSON.parse(stdout) as { versions: Record<number, number> };

    await restartAll(stage, "cents");
    let rightCount = 0;
    for await (const { key, values } of client.find("account", {}))
      if (values.cents === euros[Number(key)]! * 100) rightCount += 1;
    const { sum } = await client.total("account", { sum: "cents" });
    return {
      counts: {
        "time of the command (s)": seconds.toFixed(1),
        "calls before": textOf(before),
        "calls during it, until the kill": textOf(during),
        "calls during it, from the kill on": textOf(afterKill),
      },
      figures: [
        exactly("exit code", how, 0),
        exactly("keys reported at version 2", report.versions[2] ?? 0, keyCount),
        exactly("keys with their exact amount", rightCount, keyCount),
        exactly("total in cents", sum, euros.reduce((a, b) => a + b) * 100),
        none("failed calls", failedCount),
      ],
      provedNothing: wasOver ? "the command ended before the kill" : undefined,
    };
  },
});

async function fill({ client }: Accounts, euros: readonly number[]): Promise<void> {
  const entries = euros.entries();
  const work = async (): Promise<void> => {
    for (const [n, amount] of entries) await client.get("account", `${n}`).add(amount);
  };
  await Promise.all(Array.from({ length: 256 }, work));
}

async function restartAll({ cluster, say }: Accounts, name: string): Promise<void> {
  say(`restarting the nodes with ${name}.ts`);
  for (const [index, node] of cluster.nodes.entries()) {
    await node.kill();
    await cluster.restart(index, fileOf(name));
    await until("all copies are back", patienceMs, () => cluster.isWhole());
  }
}

/** Adds a euro to one key after another. A call's time counts from when it was due. */
function startLoad({ client }: Accounts, euros: number[], callsPerS: number) {
  const startedAt = performance.now();
  const calls: Promise<boolean>[] = [];
  let current = new Latencies();
  const call = async (n: number, dueAt: number, latencies: Latencies): Promise<boolean> => {
    await client.get("account", `${n}`).add(1);
    latencies.add(performance.now() - dueAt);
    euros[n]! += 1;
    return true;
  };
  const dueAt = (): number => startedAt + (calls.length * 1_000) / callsPerS;
  const timer = setInterval(() => {
    // Calls migrate their keys too, so they keep to a tenth of them.
    while (dueAt() <= performance.now())
      calls.push(call((calls.length * 10) % euros.length, dueAt(), current).catch(() => false));
  }, 1).unref();
  return {
    /** Returns the times of the calls that begin between now and the next `measure`. */
    measure: () => (current = new Latencies()),
    /** Resolves with the number of failed calls. */
    async stop(): Promise<number> {
      clearInterval(timer);
      return (await Promise.all(calls)).filter((isAnswered) => !isAnswered).length;
    },
  };
}

/** The calls that a node has run, which include the keys that it has migrated. */
async function callsOf(address: string): Promise<number> {
  const response = await fetch(`${address.replace("ws", "http")}/admin/stats?function=account`);
  return ((await response.json()) as NodeStats).functions[0]!.calls;
}

function textOf(times: Latencies): string {
  return `${times.count}: p50 ${times.quantile(0.5)} ms, p99 ${times.quantile(0.99)} ms`;
}
