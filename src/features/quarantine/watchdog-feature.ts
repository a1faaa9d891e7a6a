/** The half of the quarantine that needs a real process. Whoever starts a node in one adds it. */
import type { AllocationMeter } from "../../platform/allocation-meter.ts";
import type { StallMonitor } from "../../platform/stall-monitor.ts";
import type { Feature, Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import { quarantineFeature } from "./feature.ts";
import { LeakWatch } from "./leak-watch.ts";
import type { Quarantine, QuarantineFile } from "./quarantine.ts";
import { RunningCode } from "./running-code.ts";
import { Watchdog, type WatchdogSettings } from "./watchdog.ts";

export interface WatchdogWorld {
  /** Absent: the node is not watched. */
  readonly monitor?: StallMonitor | undefined;
  readonly meter: AllocationMeter;
  /** Absent without a data folder. */
  readonly file?: QuarantineFile | undefined;
}

/** It comes after `quarantineFeature`. */
export function watchdogFeature(settings: WatchdogSettings, world: WatchdogWorld): Feature {
  return (runtime) => {
    const { monitor, meter, file } = world;
    const { quarantine } = runtime.use(quarantineFeature);
    if (file !== undefined) quarantine.keepIn(file);
    return monitor === undefined ? {} : watching(runtime, quarantine, { monitor, meter }, settings);
  };
}

function watching(
  runtime: Runtime,
  quarantine: Quarantine,
  { monitor, meter }: { readonly monitor: StallMonitor; readonly meter: AllocationMeter },
  settings: WatchdogSettings,
): Hooks {
  const running = new RunningCode(runtime);
  runtime.registry.userCode.watch = running.runSite;
  const watchdog = new Watchdog({ runtime, quarantine, monitor, settings, running });
  const leaks = new LeakWatch({ runtime, quarantine, meter, running });
  let endWatch: (() => void) | undefined;
  return {
    aroundHandler: running.runTurn,
    onSettled: (turn) => {
      watchdog.turnEnded(turn);
    },
    onNode: ({ type }) => {
      if (type === "started") {
        endWatch = monitor.watch(watchdog);
        leaks.start();
      } else if (type === "leaving") leaks.stop();
      else if (type === "reloaded") running.learn();
      else if (type === "stopped") {
        endWatch?.();
        watchdog.resumed();
        leaks.stop();
        running.stop();
      }
    },
  };
}
