/**
 * Bills a standalone node's storage for the downtime between a stop and the next start. A cluster
 * has no such gap: the other nodes take over a departing node's keys and bill them.
 */
import { isFinal } from "../../membership/member.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import { readSleep, writeSleep, type Sleep } from "./sleep-file.ts";
import type { UsageWindows } from "./usage-windows.ts";

/**
 * Returns a hook that bills storage for the time that a standalone node was down (its "sleep"). The
 * hook records the stored bytes when the node stops, and bills them at the next start.
 */
export function billSleep(
  runtime: Runtime,
  windows: UsageWindows,
  dataDir: string,
): Hooks["onNode"] {
  const { self, boot, previousBoot, cluster, platform } = runtime;
  const attempt = (work: () => void): void => {
    try {
      work();
    } catch (error) {
      platform.logger.error("storage cannot be billed for the time that the node is down", {
        error,
      });
    }
  };
  const isAlone = (): boolean =>
    [...cluster.members.values()].every(({ id, status }) => id === self || isFinal(status));

  const billLastSleep = (): void => {
    const sleep = readSleep(dataDir);
    // The file of any earlier process is stale: the node has run, and has billed, since then.
    if (sleep && sleep.boot === previousBoot) windows.slept(sleep.since, new Map(sleep.stored));
  };

  let stored: Sleep["stored"] = [];
  return ({ type }) => {
    if (type === "started") attempt(billLastSleep);
    if (type === "leaving" && isAlone()) stored = [...windows.stored];
    if (type !== "stopped" || stored.length === 0) return;
    const since = Math.floor(platform.clock.wallNow());
    attempt(() => writeSleep(dataDir, { boot, since, stored }));
  };
}
