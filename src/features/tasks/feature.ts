/**
 * The feature for durable background tasks. It implements a function's `tasks`, as well as
 * `ctx.start`, `ctx.notify`, `ctx.cancelTask` and `ctx.tasks`.
 */
import type { Runtime } from "../../runtime/feature.ts";
import type { Goal, Hooks } from "../../runtime/hooks.ts";
import { intervention } from "../../runtime/calls/interventions.ts";
import { answering } from "../../runtime/operations.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import type { TaskRecords } from "../../state/envelope/task-records.ts";
import { eventsFeature } from "../events/feature.ts";
import type { Keeping } from "../events/services.ts";
import { cancellation, cancelTaskOperation, removeTaskOperation, taskMembers } from "./context.ts";
import { callOperation, heartbeatOperation, nudgeOperation, reportOperation } from "./messages.ts";
import { admitRetry, endExpiredTasks } from "./expired-tasks.ts";
import { FirstClaims } from "./first-claims.ts";
import { failedTaskOperations } from "./retry.ts";
import { Runs } from "./runs.ts";
import { StoredTask } from "./stored-task.ts";
import { TakeoverScan } from "./takeover-scan.ts";
import { TaskDriver } from "./task-driver.ts";
import { outputMember, readOutput } from "./task-output.ts";
import { TaskIndex } from "./task-index.ts";
import { TaskTroubles } from "./task-troubles.ts";
import { taskRecordsOperation, taskRecordsTurn, TaskTurns, triggerOf } from "./task-turns.ts";

/**
 * The minimum time for which a function with tasks keeps its events, so that readers get the end of
 * a task's output.
 */
const outputKeptMs = 60_000;

export const tasksFeature = (runtime: Runtime) => {
  const turns = new TaskTurns(runtime);
  const runs = new Runs(runtime);
  const firstClaims = new FirstClaims(runtime, runs);
  const troubles = new TaskTroubles(runtime);
  const driver = new TaskDriver(runtime, turns, runs, troubles);
  const takeover: TakeoverScan = new TakeoverScan(runtime, {
    isKnown: (partition, name) => index.has(partition, name),
    found: (partition, entity) => {
      driver.entityFound(partition, entity);
      index.entityFound(partition, entity);
    },
  });
  const index = new TaskIndex(runtime, driver, takeover);
  const events = runtime.use(eventsFeature);
  events.addKeepRule(keepOutput);
  events.setOutputReader((...read) => readOutput(runtime, ...read));
  return {
    index,
    context: { ...taskMembers(runtime, firstClaims.noteStart), taskOutput: outputMember(runtime) },
    operations: {
      [cancelTaskOperation]: intervention(cancellation(runtime, { skipsOnEnd: false })),
      [removeTaskOperation]: intervention(cancellation(runtime, { skipsOnEnd: true })),
      ...failedTaskOperations(runtime),
      [taskRecordsOperation]: taskRecordsTurn(runtime),
      ...answering(reportOperation, ({ input }) => driver.report(input)),
      ...answering(callOperation, ({ input }) => driver.call(input)),
      ...answering(heartbeatOperation, ({ input }) => driver.heard(input)),
      ...answering(nudgeOperation, ({ input }) => runs.nudge(input)),
    },
    admit: (turn, entity) => admitRetry(runtime, turn, entity),
    beforeHandler: (turn) => triggerOf(turn)?.before?.(turn.draft!),
    beforeCommit: (turn, result) => {
      triggerOf(turn)?.after?.(turn.draft!, result);
      endExpiredTasks(runtime, turn);
    },
    ifUsed: { by: hasTasks, beforeCommit: firstClaims.beforeCommit },
    onCommit: (partition, entity, cause) => {
      if (cause === "fork") return;
      if (cause !== "commit" || !driver.hasOnlyProgressed(entity))
        driver.entityChanged(partition, entity);
      index.entityChanged(partition, entity);
      runs.entityChanged(entity.name);
    },
    onPartition: (partition, leads) => {
      if (leads) return takeover.begin(partition);
      takeover.end(partition);
      driver.partitionEnded(partition);
      index.partitionEnded(partition);
      runs.partitionEnded(partition);
    },
    onNode: ({ type }) => {
      if (type === "leaving" || type === "draining") runs.leave();
      else if (type === "reloaded") {
        runs.codeReplaced();
        for (const name of driver.codeReplaced()) index.invalidate(name);
      } else if (type === "stopped") runs.stop();
    },
    pendingWork: (goal) =>
      takeover.isDone || goal === "leave" ? pendingTasks(goal, driver, runs) : "looks for tasks",
    status: () => troubles.status(),
    metrics: () => [...troubles.metrics(), ...index.metrics()],
  } satisfies Hooks & { index: TaskIndex };
};

function pendingTasks(goal: Goal, driver: TaskDriver, runs: Runs): string | undefined {
  switch (goal) {
    case "leave":
    case "sleep":
      return runs.isWorking ? "runs tasks" : undefined;
    case "settle":
      // A task that sleeps, waits or is inside a step does not count.
      return driver.isBusy || runs.isBusy ? "has tasks that are due" : undefined;
    case "quiesce":
      return driver.count > 0 ? `has ${driver.count} keys with tasks` : undefined;
  }
}

function hasTasks({ definition }: RegisteredFunction): boolean {
  return Object.keys(definition.tasks ?? {}).length > 0;
}

function keepOutput(registered: RegisteredFunction, tasks: () => TaskRecords): Keeping | undefined {
  if (!hasTasks(registered)) return undefined;
  const stamps = StoredTask.all(tasks()).map((task) => task.get("output") ?? Infinity);
  return { forMs: outputKeptMs, since: Math.min(...stamps) };
}
