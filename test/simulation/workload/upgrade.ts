/** Finishes an upgrade amid calls and faults, as an operator would who repeats the command until it works. */
import { LatticeError } from "../../../src/model/error.ts";
import { newestFormat } from "../../../src/model/version.ts";
import { finishUpgrade } from "../../../src/runtime/cluster/finish-upgrade.ts";
import type { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import type { Scenario } from "../scenario.ts";

const retryMs = 2_000;

/** The settings with which a cluster begins one step before the newest format. */
export const beforeUpgrade = { format: 12 } as const;

/** Arms the attempts, if the scenario has an upgrade. They end when the faults do. */
export function armUpgrade(cluster: SimulatedCluster, scenario: Scenario): void {
  const { upgradeAfterMs = Infinity, durationMs } = scenario;
  for (let afterMs = upgradeAfterMs; afterMs < durationMs; afterMs += retryMs) {
    cluster.time.timers.after(afterMs, () => {
      const parts = [...cluster.lives.values()].find(({ state }) => state === "up")?.node?.parts;
      if (parts?.isStarted !== true || parts.format.current === newestFormat) return;
      finishUpgrade(parts).catch((error: unknown) => {
        if (!(error instanceof LatticeError)) throw error;
      });
    });
  }
}
