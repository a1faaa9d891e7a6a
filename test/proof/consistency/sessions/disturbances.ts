/**
 * What `sessions` does to its nodes while tokens are handed on, one thing after another, and the cluster is
 * whole again before the next. Clients reach every node all the time, but for one that is stopped or killed:
 *
 *   lag    what it sends to other nodes and hears of them comes late
 *   cut    half of the others cannot send to it, though it can send to them: of what these lead it hears nothing
 *   stop   SIGSTOP, until others lead what it led and a while longer; then SIGCONT, and it does not know
 *   kill   SIGKILL, and started again, empty, when others lead what it led
 */
import { patienceMs } from "../../../../scripts/cluster/patience.ts";
import { until } from "../../../../scripts/cluster/until.ts";
import { monotonicMs } from "../../../support/monotonic.ts";
import { othersLead } from "../../../support/others-lead.ts";
import type { RealCluster } from "../../../support/real-cluster.ts";
import type { LagType, SessionDisturbance } from "./story.ts";
import type { ProofOptions } from "../../proof.ts";

export interface LagOptions {
  readonly cluster: RealCluster;
  /** Resolves when a node has lagged, been cut off or been stopped for long enough. */
  readonly lasts: () => Promise<void>;
  readonly delayMs: number;
  readonly say: ProofOptions["say"];
}

/** The node that leads the most gets it, so that there is something to take over. */
export async function disturb(type: LagType, options: LagOptions): Promise<SessionDisturbance> {
  const { cluster, say } = options;
  const statuses = await cluster.statuses();
  const led = statuses.map(({ primaries }) => primaries.length);
  const index = led.indexOf(Math.max(...led));
  const { id: node, pid } = cluster.nodes[index]!;
  const at = monotonicMs();
  await does[type](options, index);
  const backAt = monotonicMs();
  await until("everybody is there and everything has its copies", patienceMs, () =>
    cluster.isWhole(),
  );
  const { copies } = statuses[index]!;
  say(
    `${type} of ${node} (pid ${pid}, led ${String(led[index])} of ${copies} copies) for ` +
      `${(backAt - at).toFixed(0)} ms; whole after ${(monotonicMs() - at).toFixed(0)} ms`,
  );
  return { type, node, pid, led: led[index]!, copies, at, backAt };
}

const does: Readonly<Record<LagType, (options: LagOptions, index: number) => Promise<void>>> = {
  lag,
  cut,
  stop,
  kill,
};

async function lag(
  { cluster: { network }, lasts, delayMs }: LagOptions,
  index: number,
): Promise<void> {
  network.delay([index], delayMs);
  await lasts();
  network.delay([index], 0);
}

async function cut(
  { cluster: { network, nodes }, lasts }: LagOptions,
  index: number,
): Promise<void> {
  const others = [...nodes.keys()].filter((other) => other !== index);
  network.block(others.slice(0, others.length / 2), [index]);
  await lasts();
  network.heal();
}

async function stop({ cluster, lasts }: LagOptions, index: number): Promise<void> {
  const node = cluster.nodes[index]!;
  node.signal("SIGSTOP");
  try {
    await othersLead(cluster, index);
    await lasts();
  } finally {
    node.signal("SIGCONT");
  }
}

async function kill({ cluster }: LagOptions, index: number): Promise<void> {
  await cluster.nodes[index]!.kill();
  await othersLead(cluster, index);
  await cluster.restart(index);
}
