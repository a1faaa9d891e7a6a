/** The hooks that find calls which block the event loop or leak memory. They need a real process. */
import type { AllocationMeter } from "../../platform/allocation-meter.ts";
import type { StallMonitor } from "../../platform/stall-monitor.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import { LeakDetector } from "./leak-detector.ts";
import type { Quarantine, QuarantineFile } from "./quarantine.ts";
import { RunningCode } from "./running-code.ts";
import { Watchdog, type WatchdogSettings } from "./watchdog.ts";

export interface WatchdogWorld {
  /** Detects a blocked event loop. Absent if the watchdog is off. */
  readonly monitor?: StallMonitor | undefined;
  readonly meter: AllocationMeter;
  /** The file that stores the quarantine. Absent without a data folder. */
  readonly file?: QuarantineFile | undefined;
}

export interface WatchdogOptions {
  readonly settings: WatchdogSettings;
  readonly world: WatchdogWorld;
}

export function watchdogHooks(
  runtime: Runtime,
  quarantine: Quarantine,
  { settings, world: { monitor, meter } }: WatchdogOptions,
): Required<Pick<Hooks, "aroundHandler" | "onSettled" | "onNode">> | undefined {
  if (monitor === undefined) return undefined;
  const running: RunningCode = new RunningCode(runtime, () => leaks.start());
  runtime.registry.userCode.watch = running.runSite;
  const watchdog = new Watchdog({ runtime, quarantine, monitor, settings, running });
  const leaks = new LeakDetector({ runtime, quarantine, meter, monitor, running });
  let endWatch: (() => void) | undefined;
  return {
    aroundHandler: running.runTurn,
    onSettled: (turn) => {
      running.settled(turn);
      watchdog.turnEnded(turn);
    },
    onNode: ({ type }) => {
      if (type === "started") endWatch = monitor.watch(watchdog);
      // A node that is alone has nobody to warn, and saves loading the code for that.
      else if (type === "linked") monitor.prepareTasks();
      else if (type === "leaving") leaks.stop();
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
