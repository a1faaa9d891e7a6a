/** Implements the `ctx` members with which a handler manages its entity's tasks. */
import { tooManyArguments } from "../../definition/calling/one-input.ts";
import { checkKnownNames, didYouMean, quote } from "../../definition/checks/known-names.ts";
import { isRecord } from "../../definition/checks/options.ts";
import type { StartOptions, Tasks } from "../../definition/tasks.ts";
import { equalJitterMs, type BackOff } from "../../model/back-off.ts";
import { LatticeError } from "../../model/error.ts";
import { splitEntityName, type EntityName } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import { drawId } from "../../runtime/context/drawing.ts";
import {
  checkEnd,
  committedKey,
  refuseExcess,
  withState,
  writing,
} from "../../runtime/context/member-checks.ts";
import type { ContextMember } from "../../runtime/context/turn-context.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { draftOperation, type TurnOperation } from "../../runtime/operations.ts";
import { noRoom } from "../../runtime/outbox/failed-room.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import { messageOf } from "../../runtime/turns/turn-failures.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { Draft } from "../../state/draft.ts";
import { taskRecordsBytes } from "../../state/envelope/task-records.ts";
import { FailedTasks } from "./failed-tasks.ts";
import { changeableFailedTasks, forceStuck, retire, retry, supersede } from "./retry.ts";
import {
  checkName,
  decoded,
  encoded,
  hasRoom,
  isOutcome,
  taskRecordsBytesMax,
  taskRecordsOf,
  StoredTask,
  viewsOf,
} from "./stored-task.ts";

/**
 * The operation with which operators cancel a task. It takes the task's id, and returns whether the
 * task existed.
 */
export const cancelTaskOperation = "(cancel-task)";

/**
 * The bytes that each turn (one run of a handler) has added to its entity's task records so far.
 */
const addedBytes = new WeakMap<Turn, number>();

/** The time from a repeated failure to the next run, so that code that always retries cannot spin. */
const retryBackOff: BackOff = { baseMs: 250, maxMs: 60_000 };

/** @param onStart is told the token of each task that a turn starts */
export function taskMembers(runtime: Runtime, onStart: OnStart): Record<string, ContextMember> {
  return {
    start:
      (turn) =>
      (name: string, input: unknown, options: StartOptions = {}, ...extra: unknown[]) => {
        checkEnd("start", options, extra);
        return start(writing(turn, "start"), runtime, { name, input, options }, onStart);
      },
    notify:
      (turn) =>
      (id: string, name: string, data: unknown = null, ...extra: unknown[]) => {
        checkEnd("notify", data, extra, "a notification has one value as its data: use an object");
        return notify(writing(turn, "notify"), runtime, { id, name, given: data });
      },
    cancelTask: (turn) => (id: string) => cancel(underWay(writing(turn, "cancelTask").draft!, id)),
    tasks: (turn) => () => viewsOf(withState(turn, "tasks").draft!.taskRecords),
    failedTasks: (turn) => () => {
      const failed = new FailedTasks(withState(turn, "failedTasks").draft!.failedTaskRecords);
      return failed
        .all()
        .map((task) => failed.viewOf(task))
        .sort((a, b) => a.failedAt - b.failedAt || (a.id < b.id ? -1 : 1));
    },
    retryTask:
      (turn) =>
      (id: string, options: unknown = {}) =>
        retryTask(runtime, writing(turn, "retryTask"), id, options),
    discardTask: (turn) => (id: string) => {
      checkName(id, "the id of a task");
      const failed = changeableFailedTasks(writing(turn, "discardTask"));
      const task = failed.withId(id);
      if (task !== undefined) failed.remove(task);
      return task !== undefined;
    },
  };
}

/** The operation that cancels a task without running its `onEnd` handler, which may hang. */
export const removeTaskOperation = "(remove-task)";

/**
 * Creates the operation that cancels a task. Unlike `ctx.cancelTask`, it also cancels a task that
 * has finished but is stuck because its `onEnd` handler is missing.
 */
export function cancellation(
  runtime: Runtime,
  { skipsOnEnd }: { readonly skipsOnEnd: boolean },
): TurnOperation {
  const { registry, expiryNow } = runtime;
  return draftOperation(registry, (draft, { request }) => {
    const { entity, taskRecords } = draft;
    const id = decoded(request.input);
    const tasks = entity.hasExpired(expiryNow()) ? [] : StoredTask.all(taskRecords);
    const named = tasks.filter(({ start }) => start.id === id);
    if (!skipsOnEnd) return cancel(named);
    for (const task of named) retire(runtime, draft, task);
    return named.length > 0;
  });
}

/** Returns the implementation of the named task, if this version of the function defines it. */
export function codeOf(
  { definition }: RegisteredFunction,
  name: string,
): Tasks[string] | undefined {
  const { tasks = {} } = definition;
  return Object.hasOwn(tasks, name) ? tasks[name] : undefined;
}

/** Whether this node's code has the named handler or query for an entity. */
export function canCall({ registry }: Runtime, entity: EntityName, name: string): boolean {
  const { functionName } = splitEntityName(entity);
  if (!registry.has(functionName)) return false;
  const { handlers, queries } = registry.find(functionName);
  return handlers.includes(name) || queries.includes(name);
}

type OnStart = (draft: Draft, token: string) => void;

interface StartRequest {
  readonly name: string;
  readonly input: unknown;
  readonly options: StartOptions;
}

function start(turn: Turn, runtime: Runtime, request: StartRequest, onStart: OnStart): string {
  const { name, options } = request;
  const draft = turn.draft!;
  try {
    checkStart(turn.operation.function, request);
  } catch (error) {
    // A wrong name or option is a bug in the handler, so it must not count as an ordinary refusal.
    if (error instanceof LatticeError) runtime.turns.meter.failures.threw(error, error);
    throw turn.letPass(error);
  }
  const token = runtime.platform.ids.unique();
  const isTaken = (id: string): boolean =>
    underWay(draft, id).length > 0 ||
    new FailedTasks(draft.failedTaskRecords).withId(id) !== undefined;
  const { id = drawId(turn, runtime, `task ${name}`, isTaken), onEnd = "" } = options;
  const input = encoded(request.input, `the input of the task ${name}`);
  if (options.id !== undefined && underWay(draft, id).length > 0) return id;
  if (draft.taskRecords.tokens().length >= limits.tasksMax) checkRoom(turn, runtime);
  if (draft.entity.hasFailedTasks && new FailedTasks(draft.failedTaskRecords).share >= 1) {
    const advice = "retry or discard them with `latticework failed`";
    throw noRoom(turn, `its failed tasks fill their room, so it starts no further ones: ${advice}`);
  }
  reserve(turn, runtime, input);
  const { principal } = turn.request.metadata;
  const at = Math.floor(runtime.clusterNow());
  if (options.id !== undefined) supersede(draft, id);
  StoredTask.add(draft.taskRecords, token, { id, name, input, onEnd, principal, at });
  onStart(draft, token);
  return id;
}

function checkStart(registered: RegisteredFunction, { name, options }: StartRequest): void {
  if (codeOf(registered, name) === undefined) {
    const given = messageOf(name);
    const similar = didYouMean(given, Object.keys(registered.definition.tasks ?? {}));
    const what = `${registered.name} has no task ${quote(given)}${similar}`;
    throw new LatticeError("not_found", `ctx.start: ${what}; declare it in \`tasks\``);
  }
  const unchecked: unknown = options;
  if (!isRecord(unchecked)) throw tooManyArguments("ctx.start");
  checkKnownNames("ctx.start", "option", Object.keys(options), ["id", "onEnd"]);
  if (options.onEnd !== undefined) checkOnEnd(registered, options.onEnd);
}

function checkOnEnd({ name, handlers, forClients }: RegisteredFunction, onEnd: string): void {
  if (!handlers.includes(onEnd)) {
    checkName(onEnd, "onEnd, the name of a handler");
    // The caller sees this message, so it does not list the handlers, which may be internal.
    const what = `${name} has no handler ${quote(onEnd)} for onEnd`;
    throw new LatticeError("not_found", `ctx.start: ${what}${didYouMean(onEnd, handlers)}`);
  }
  if (!forClients.handlers.includes(onEnd)) return;
  const what = `any client could call ${name}.${onEnd} and pretend that the task has ended`;
  throw new LatticeError("invalid_argument", `ctx.start: ${what}: wrap that handler in internal()`);
}

function retryTask(runtime: Runtime, turn: Turn, id: string, options: unknown): boolean {
  const { clusterNow, platform } = runtime;
  checkName(id, "the id of a task");
  if (!isRecord(options)) throw tooManyArguments("ctx.retryTask", "pass id, { force }");
  checkKnownNames("ctx.retryTask", "option", Object.keys(options), ["force"]);
  const force = options["force"] === true;
  if (force && underWay(turn.draft!, id).some((task) => forceStuck(turn, task))) return true;
  const failed = changeableFailedTasks(turn);
  const task = failed.withId(id);
  if (task === undefined) return false;
  const reservedBytes = addedBytes.get(turn) ?? 0;
  const { retryCount, failedAt } = task;
  const delayMs = retryCount > 0 ? equalJitterMs(retryBackOff, retryCount - 1, platform.random) : 0;
  const resolution = retry(runtime, turn.draft!, task, {
    force,
    now: clusterNow(),
    reservedBytes,
    notBefore: Math.min(failedAt, clusterNow()) + Math.floor(delayMs),
  });
  if (resolution === "full") {
    checkRoom(turn, runtime);
    reserve(turn, runtime, task.records);
    // The turn can no longer commit, and the task has not been added to it.
    throw turn.rollback!.error;
  }
  if (resolution === "needs-force") {
    const message = `the task ${quote(id)} is retried only by force: ${failed.viewOf(task).warning!}`;
    throw turn.refuse(new LatticeError("failed_precondition", message));
  }
  if (resolution === "done") addedBytes.set(turn, reservedBytes + task.records.length);
  return resolution === "done";
}

interface Notification {
  readonly id: string;
  readonly name: string;
  readonly given: unknown;
}

function notify(turn: Turn, runtime: Runtime, { id, name, given }: Notification): boolean {
  checkName(name, "the name of a notification");
  const data = encoded(given, `the notification ${name}`);
  const now = runtime.clusterNow();
  const tasks = underWay(turn.draft!, id).filter((task) => canHear(task, name, now));
  for (const task of tasks) {
    reserve(turn, runtime, data);
    task.set(`note:${name}`, data);
    task.set(`noted:${name}`, Math.floor(now));
  }
  return tasks.length > 0;
}

/** Whether a notification would count: it is the first of its name, and its wait is not over. */
function canHear(task: StoredTask, name: string, now: number): boolean {
  const record = task.get(`step:${name}`);
  return !task.hasNote([name]) && !isOutcome(record) && now < (record?.until ?? Infinity);
}

function cancel(tasks: readonly StoredTask[]): boolean {
  for (const task of tasks) task.set("cancel", true);
  return tasks.length > 0;
}

/**
 * Returns the unfinished tasks with this id. There are two if both sides of a network split started
 * one.
 */
function underWay({ taskRecords }: Draft, id: string): StoredTask[] {
  checkName(id, "the id of a task");
  return StoredTask.all(taskRecords).filter((task) => task.start.id === id && !task.isEnding);
}

/** Checks that the key has room for one more task. */
function checkRoom(turn: Turn, runtime: Runtime): void {
  const tasks = StoredTask.all(turn.draft!.taskRecords);
  const max = limits.tasksMax;
  if (tasks.length < max) return;
  const before = new Set(taskRecordsOf(committedKey(turn, runtime), runtime.expiryNow()).tokens());
  const waiting = tasks.filter(({ token }) => before.has(token)).length;
  refuseExcess(turn, { what: "tasks", max, total: tasks.length + 1, waiting });
}

function reserve(turn: Turn, runtime: Runtime, { length }: Uint8Array): void {
  const { entity } = turn.draft!;
  const bytes = (addedBytes.get(turn) ?? 0) + length;
  if (!hasRoom(entity, bytes)) {
    refuseExcess(turn, {
      what: "bytes of task inputs and records",
      max: taskRecordsBytesMax,
      total: taskRecordsBytes(entity.contents) + bytes,
      waiting: taskRecordsBytes(committedKey(turn, runtime).contents),
    });
  }
  addedBytes.set(turn, bytes);
}
