/**
 * The timers feature. It implements `ctx.schedule` and `ctx.whileConnected`, and runs the timers'
 * handlers when they fire.
 */
import type { Runtime } from "../../runtime/feature.ts";
import type { Goal, Hooks } from "../../runtime/hooks.ts";
import { intervention } from "../../runtime/calls/interventions.ts";
import { answering } from "../../runtime/operations.ts";
import { cancelTimerOperation, timerCancellation } from "./cancel-timer.ts";
import type { FailingTimerHandler } from "./failing-timers.ts";
import { checkLateTimers } from "./late-timers.ts";
import { presentClients, presentOperation } from "./leases.ts";
import { timerMembers } from "./schedule.ts";
import { TimerDriver } from "./timer-driver.ts";
import { takeTimer } from "./timer-turn.ts";

declare module "../../runtime/hooks.ts" {
  interface FeatureReports {
    failingTimers(): readonly FailingTimerHandler[];
  }
}

export const timersFeature = (runtime: Runtime) => {
  const driver = new TimerDriver(runtime);
  const { delivery, failing } = driver;
  return {
    driver,
    context: timerMembers(runtime),
    operations: {
      [cancelTimerOperation]: intervention(timerCancellation(runtime)),
      ...answering(presentOperation, presentClients(runtime)),
    },
    beforeHandler: (turn) => takeTimer(turn, runtime),
    ifUsed: { by: ({ settings }) => settings.ttlMs !== undefined, beforeCommit: checkLateTimers },
    onCommit: (partition, entity, cause) => {
      if (cause !== "fork") driver.entityChanged(partition, entity);
    },
    onPartition: (partition, leads) => driver.partitionChanged(partition, leads),
    onDormant: (...change) => driver.dormancyChanged(...change),
    onNode: ({ type }) => {
      if (type === "second-passed") failing.look();
    },
    wakeAt: (name, summary) => (driver.countOf(name, summary) > 0 ? summary.wakeAt : Infinity),
    pendingWork: (goal) => pendingTimers(goal, driver, runtime),
    status: () => ({ timers: driver.count }),
    counters: () => ({ timersFired: delivery.firedCount, timersFailed: delivery.failedCount }),
    metrics: () => [
      { name: "timers", help: "timers waiting", value: driver.count },
      { name: "timers_failed_total", help: "timers given up", value: delivery.failedCount },
      {
        name: "timers_failing",
        help: "repeating timers whose runs keep failing",
        value: countsByFunction(failing.all, runtime),
      },
    ],
    reports: { failingTimers: () => failing.all },
  } satisfies Hooks & { driver: TimerDriver };
};

function countsByFunction(all: readonly FailingTimerHandler[], { registry }: Runtime) {
  const counts = new Map(registry.names.map((name) => [name, 0]));
  for (const { functionName, count } of all)
    counts.set(functionName, (counts.get(functionName) ?? 0) + count);
  return counts;
}

function pendingTimers(goal: Goal, driver: TimerDriver, runtime: Runtime): string | undefined {
  switch (goal) {
    case "leave":
      return undefined;
    case "sleep":
      return driver.holdsTimers ? "holds timers back" : undefined;
    case "settle": {
      const dueCount = driver.delivery.dueCount(runtime.clusterNow());
      return dueCount > 0 ? `has ${dueCount} timers that are due` : undefined;
    }
    case "quiesce":
      return driver.count > 0 ? `has ${driver.count} timers` : undefined;
  }
}
