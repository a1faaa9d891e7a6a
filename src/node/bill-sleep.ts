/**
 * Bills the storage of a single node for the time between two of its processes. In a cluster there is no
 * such gap: the others take over the keys of a node that leaves, and bill them.
 */
import { usageFeature } from "../features/usage/feature.ts";
import { readSleep, writeSleep, type Sleep } from "../features/usage/sleep-file.ts";
import { isFinal } from "../membership/member.ts";
import type { LatticeNode } from "./lattice-node.ts";

/** Reports the sleep that has just ended, and records the next one when the node has left. */
export function billSleep({ parts, identity }: LatticeNode, dataDir: string | undefined): void {
  const windows = parts.feature(usageFeature)?.windows;
  if (windows === undefined || dataDir === undefined) return;
  const { disk, platform } = parts.foundation;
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
    [...parts.cluster.members.values()].every(
      ({ id, status }) => id === identity.id || isFinal(status),
    );

  attempt(() => {
    const sleep = readSleep(dataDir);
    // The file of any earlier process is stale: the node has run, and has billed, since then.
    const previousBoot = disk?.owner?.lives.at(-2);
    if (sleep && sleep.boot === previousBoot) windows.slept(sleep.since, new Map(sleep.stored));
  });

  let stored: Sleep["stored"] = [];
  parts.hooks.add({
    onNode: ({ type }) => {
      if (type === "leaving" && isAlone()) stored = [...windows.stored];
      if (type !== "stopped" || stored.length === 0) return;
      const since = Math.floor(platform.clock.wallNow());
      attempt(() => writeSleep(dataDir, { boot: identity.boot, since, stored }));
    },
  });
}
