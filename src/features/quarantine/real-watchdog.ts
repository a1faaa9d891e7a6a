/**
 * Quarantine support for a real (not simulated) process: the watchdog thread, and the quarantine
 * file in the data folder.
 */
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import path from "node:path";
import { fileModes } from "../../platform/node/file-modes.ts";
import { nodeAllocationMeter } from "../../platform/node/node-allocation-meter.ts";
import { nodeStallMonitor } from "../../platform/node/node-stall-monitor.ts";
import type { Logger } from "../../platform/platform.ts";
import type { QuarantineFile } from "./quarantine.ts";
import type { WatchdogMode } from "./stall.ts";
import type { WatchdogWorld } from "./watchdog-hooks.ts";
import { ownFolder, runsSources } from "../../platform/own-folder.ts";

/** Creates the watchdog's stall monitor, allocation meter and file, without starting anything. */
export function realWatchdog(
  { dataDir, watchdog }: { readonly dataDir: string | undefined; readonly watchdog: WatchdogMode },
  logger: Logger,
): WatchdogWorld {
  return {
    monitor: watchdog === "off" ? undefined : nodeStallMonitor(taskUrl(logger)),
    meter: nodeAllocationMeter,
    file: dataDir === undefined ? undefined : fileAt(path.resolve(dataDir, "quarantine.json")),
  };
}

function taskUrl(logger: Logger): string | undefined {
  // The thread has no loader for the sources of this repository.
  if (runsSources) return undefined;
  const url = ownFolder && new URL("features/quarantine/warning-task.js", ownFolder);
  if (url && existsSync(url)) return url.href;
  logger.info(
    "the watchdog cannot warn other nodes from a bundle: leave the package out of the bundle " +
      "(esbuild: --external:latticework) and install it next to it",
  );
  return undefined;
}

function fileAt(file: string): QuarantineFile {
  return {
    read: () => (existsSync(file) ? readFileSync(file, "utf8") : undefined),
    write: (text) => {
      writeFileSync(`${file}.part`, text, { flush: true, mode: fileModes.file });
      renameSync(`${file}.part`, file);
    },
  };
}
