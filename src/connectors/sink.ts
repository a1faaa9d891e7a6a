/**
 * `defineSink` makes a function whose keys are queues. A task publishes the front of the queue;
 * when it ends, those messages are removed and the next task starts. So a slow endpoint blocks
 * neither the key nor its senders.
 */
import { valueToJson } from "../codec/value-json.ts";
import { checkOptions, hidden, integer, isRecord } from "../definition/checks/options.ts";
import { markConnector, portOf, type ConnectorNews } from "../definition/connector.ts";
import type { HandlerContext, QueryContext } from "../definition/contexts.ts";
import { defineFunction } from "../definition/define-function.ts";
import { event, type EventType, type Subscription } from "../definition/events.ts";
import type { FunctionDefinition } from "../definition/function-definition.ts";
import { forOperators, internal, type Internal } from "../definition/internal.ts";
import { crdt, type Shape } from "../definition/kinds.ts";
import { taskPortOf } from "../definition/task-port.ts";
import type { FailedTaskControls, StartOptions, TaskEnd } from "../definition/tasks.ts";
import { fullJitterMs } from "../model/back-off.ts";
import { limits } from "../model/limits.ts";
import { checkValue } from "../model/value-check.ts";
import { maxValueDepth, type Value } from "../model/value.ts";
import type { SinkAdapter } from "./adapter.ts";
import { problemOf, within } from "./attempt.ts";
import { Overflow, overflowState, type Queued } from "./sink-overflow.ts";

export interface SinkParts<D> {
  readonly to: SinkAdapter;
  /** The events to publish: a list of `on(event, (data) => key, "put")`. */
  readonly follows?: readonly Subscription<unknown, "put">[] | undefined;
  /**
   * Computes the id by which receivers deduplicate a message. Different messages need different
   * ids.
   * @default a unique id, which is also used if this function returns none
   */
  readonly id?: ((data: D) => string) | undefined;
  /**
   * How many keys may publish at the same time, on each node. By default that is 64, and up to
   * 4,096 while keys take over a second each, so that keys that hang do not delay the others.
   */
  readonly concurrency?: number | undefined;
  /** One or two sentences that describe the sink in tools. */
  readonly description?: string | undefined;
}

export interface SinkStatus {
  /** The number of messages in this key's queue. */
  readonly lag: number;
  /**
   * The number of rejected and skipped messages awaiting `resend` or `discard`. Absent if there are
   * none.
   */
  readonly setAside?: number;
  /** Why the sink's messages are delayed or were set aside; "" if nothing is wrong. */
  readonly problem: string;
}

/** The data of the `rejected` event, which a sink emits for a message that it could not publish. */
export interface Unpublishable {
  readonly id: string;
  readonly error: string;
  /** The rejected message's data. Absent if it is too large for an event. */
  readonly data?: Value;
}

/** The function that `defineSink` returns. Each of its keys publishes its messages in order. */
export type SinkDefinition<D> = FunctionDefinition<
  Shape,
  {
    readonly put: Internal<never, [data: D], void>;
    /**
     * Requeues the rejected and skipped messages, and resumes publishing without waiting for the
     * next retry.
     */
    readonly resend: (ctx: never) => SinkStatus;
    /**
     * Sets aside the message that keeps failing to publish. Fails with `failed_precondition` if
     * there is none.
     */
    readonly skip: (ctx: never) => SinkStatus;
    /** Deletes the rejected and skipped messages that the sink has set aside. */
    readonly discard: (ctx: never) => SinkStatus;
  },
  { readonly status: (ctx: never) => SinkStatus }
> & { readonly events: { readonly rejected: EventType<Unpublishable> } };

type Job = readonly [delayMs: number, messages: readonly Queued[]];
/**
 * The result of publishing a batch. The first `count` messages can leave the queue. If `rejection`
 * is set, the destination refused the last of those messages.
 */
type Outcome = Readonly<{
  count: number;
  rejection?: string;
  problem?: string;
  retryAfterMs?: number;
  stops?: boolean;
}>;

const state = {
  /** The waiting messages by sequence number, numbered consecutively from `first`. */
  queue: crdt.map<Queued>(),
  first: crdt.counter(),
  bytes: crdt.counter(),
  problem: crdt.register(""),
  /** The number of consecutive failed attempts to publish. */
  failures: crdt.register(0),

  /**
   * The latest rejected and skipped messages, numbered from 0. They share `queueBytesMax` with the
   * queue, and move to the overflow when the queue needs the room.
   */
  aside: crdt.map<Queued>(),
  asideBytes: crdt.counter(),
  /** Whether the receiver has asked for no more messages. */
  isStopped: crdt.register(false),
  /**
   * The ids of publishing tasks whose message was skipped. Their results must no longer change the
   * queue.
   */
  abandoned: crdt.set<string>(),
  ...overflowState,
};
type Context = HandlerContext<typeof state> &
  FailedTaskControls & {
    readonly emit: (name: "rejected", data: Unpublishable) => void;
    readonly start: (name: "publish", job: Job, options: StartOptions) => string;
  };

/**
 * The capacity of a key's queue. It stays below the size limits of a state and of a task's input.
 */
const queueBytesMax = 900 * 1024;
/** The size of all messages that a key holds, whether they are queued or set aside. */
const keyBytesMax = 32 * 1024 * 1024;
const entryBytes = 96;
/**
 * The limits on the depth and node count of a message's data. Three levels are reserved, because a
 * `Job` nests the data in three arrays and must still be a valid `Value`.
 */
const dataBounds = { depthMax: maxValueDepth - 3, nodesMax: limits.valueNodesMax };
/**
 * The length to which a message id is truncated when a rejection is reported, so that it fits in an
 * event.
 */
const reportedIdLengthMax = 16 * 1024;
const batchSizeMax = 256;
const defaultPlaces = { windowSize: 64, placesMax: 4_096 };
const patienceMs = 30_000;
/** Publishing a batch stops after this time, so that few messages are repeated after a crash. */
const batchMs = 2_000;
const heartbeatMs = 30_000;
const afterFailure = { baseMs: 250, maxMs: 30_000 };
const retryAfterMsMax = 24 * 3_600_000;
/**
 * The ids that result when a user's `id` function reads a missing or mistyped field. Many messages
 * would share such an id.
 */
const accidentalIds = ["", "undefined", "null", "NaN", "[object Object]", "[object Promise]"].map(
  encodeURI,
);

const rules = {
  to: {
    default: null,
    got: hidden,
    wanted: "an adapter that publishes, such as webhook({ url, secret })",
    accepts: (value: unknown) => isRecord(value) && typeof value["publish"] === "function",
  },
  follows: undefined,
  id: {
    wanted: "a function: (data) => id",
    accepts: (value: unknown) => typeof value === "function",
  },
  concurrency: integer(1),
  description: undefined,
};

/**
 * Defines a function that publishes what it is sent: at least once, and in order for each key.
 * @throws LatticeError `invalid_argument` that names what cannot be used and why.
 * @example
 * ```ts
 * import { defineFunction, event, on } from "latticework";
 * import { defineSink, redisStream } from "latticework/connectors";
 *
 * const order = defineFunction({
 *   state: {},
 *   events: { paid: event<number>() },
 * });
 * const payments = defineSink({
 *   to: redisStream({ url: "redis://127.0.0.1:6379", stream: "payments" }),
 *   follows: [on(order.events.paid, (amount, key) => key, "put")],
 * });
 * ```
 */
export function defineSink<D = Value>(parts: SinkParts<D>): SinkDefinition<D> {
  const { concurrency } = checkOptions("defineSink", parts, rules, "{ to }");
  const places = {
    windowSize: concurrency ?? defaultPlaces.windowSize,
    placesMax: concurrency ?? defaultPlaces.placesMax,
  };
  const put = (ctx: Context, data: Value = null): void =>
    enqueue(ctx, idOf(ctx, parts, data as D), data);
  const definition = defineFunction({
    state,
    eventsKept: 1_000,
    description: parts.description,
    events: { rejected: event<Unpublishable>() },
    follows: parts.follows as readonly never[] | undefined,
    tasks: {
      async publish(task, [delayMs, messages]: Job): Promise<Outcome> {
        if (delayMs > 0) await task.sleep("back off", delayMs);
        return task.step("publish", async ({ signal }) => {
          const release = await taskPortOf(task).takePlace(places, delayMs > 0);
          return publish(parts.to, task.key, messages, signal).finally(release);
        });
      },
    },
    handlers: {
      put: markConnector("sink", internal(put)),
      published: internal(published),
      resume: internal(resume),
      resend: forOperators(resend),
      skip: forOperators(skip),
      discard: forOperators(discard),
    },
    queries: { status: statusOf },
  });
  return definition as unknown as SinkDefinition<D>;
}

function idOf<D>(ctx: Context, parts: SinkParts<D>, data: D): string {
  if (parts.id !== undefined) {
    const id = encodeURI(parts.id(data));
    if (!accidentalIds.includes(id)) return id;
    ctx.log.warn("a sink's id function returned no id: using a unique one", { got: decodeURI(id) });
  }
  return ctx.callId ?? ctx.trace.traceId + ctx.trace.spanId;
}

function enqueue(ctx: Context, id: string, data: Value): void {
  const size = portOf(ctx).inputBytes + id.length + entryBytes;
  if (size > queueBytesMax) {
    const most = `${queueBytesMax / 1024} KiB`;
    ctx.fail(
      "invalid_argument",
      `a sink takes messages of up to ${most}: send a reference instead`,
    );
  }
  checkValue(data, "a sink's message", dataBounds);
  makeRoom(ctx, size);
  append(ctx, [id, Math.floor(ctx.now()), size, data]);
  if (ctx.state.queue.size === 1) {
    startJob(ctx, 0);
    keepOneHeartbeat(ctx);
  }
  report(ctx, 0, []);
}

/** Makes room for a message of `size` bytes, or fails with `overloaded`, so that it waits at its sender. */
function makeRoom(ctx: Context, size: number): void {
  const { bytes, asideBytes } = ctx.state;
  const port = portOf(ctx);
  const overflow = new Overflow(ctx.state);
  const queuedBytes = bytes.value + size;
  if (queuedBytes > queueBytesMax || overflow.totals.dueCount > 0)
    port.overloaded("its queue is full");
  if (queuedBytes + asideBytes.value > queueBytesMax) spill(ctx);
  if (queuedBytes + asideBytes.value + overflow.totals.bytes > keyBytesMax)
    port.overloaded("messages that were set aside fill its key: call resend or discard");
}

/** Moves the messages that are set aside in the state to the overflow. */
function spill(ctx: Context): void {
  if (ctx.state.aside.size === 0) return;
  new Overflow(ctx.state).add(takeAside(ctx));
}

/** Queues as many as fit of the overflow's messages that `resend` has asked for. */
function refill(ctx: Context): void {
  const overflow = new Overflow(ctx.state);
  if (overflow.totals.dueCount === 0) return;
  spill(ctx);
  for (const message of overflow.takeDue(queueBytesMax - ctx.state.bytes.value))
    append(ctx, message);
}

/** Leaves the key with exactly one timer. A key that version 0.3.0 wrote may have hundreds. */
function keepOneHeartbeat(ctx: Context): void {
  const [kept, ...others] = ctx.timers();
  if (kept === undefined) ctx.schedule("resume", { every: heartbeatMs });
  for (const { id } of others) ctx.cancelTimer(id);
}

/**
 * Starts a publishing task if the queue has none, for example after an import, and reports the
 * sink's status.
 */
function resume(ctx: Context): void {
  if (currentJobs(ctx).length === 0) startJob(ctx, 0);
  report(ctx, 0, []);
}

function resend(ctx: Context): SinkStatus {
  const overflow = new Overflow(ctx.state);
  if (overflow.size === 0) for (const message of takeAside(ctx)) append(ctx, message);
  else {
    spill(ctx);
    overflow.markAllDue();
  }
  // The end of a cancelled task starts the next one without delay.
  if (ctx.state.failures.value > 0) for (const id of currentJobs(ctx)) ctx.cancelTask(id);
  clearFailure(ctx);
  resume(ctx);
  return conclude(ctx);
}

function skip(ctx: Context): SinkStatus {
  const { failures, problem, abandoned } = ctx.state;
  if (failures.value === 0) {
    const why = `no message is failing; an attempt without an answer fails after ${patienceMs / 1_000} s`;
    ctx.fail("failed_precondition", `there is nothing to skip: ${why}`);
  }
  for (const id of currentJobs(ctx)) {
    ctx.cancelTask(id);
    abandoned.add(id);
  }
  const rejection = reject(ctx, dequeue(ctx, 1)!, problem.value);
  clearFailure(ctx);
  startJob(ctx, 0);
  return conclude(ctx, 0, [rejection]);
}

function discard(ctx: Context): SinkStatus {
  const count = takeAside(ctx).length + new Overflow(ctx.state).discard();
  if (count > 0) ctx.log.warn("a sink has discarded the messages that were set aside", { count });
  return conclude(ctx);
}

function currentJobs(ctx: Context): readonly string[] {
  return ctx
    .tasks()
    .map(({ id }) => id)
    .filter((id) => !ctx.state.abandoned.has(id));
}

/**
 * Starts a task that publishes the next batch of queued messages, unless the queue is empty or the
 * sink is stopped.
 */
function startJob(ctx: Context, delayMs: number, batchSize = batchSizeMax): void {
  refill(ctx);
  const { queue, first, failures, isStopped } = ctx.state;
  if (queue.size === 0 || isStopped.value) return;
  // While the destination is failing, one message is enough to probe it.
  const length = Math.min(queue.size, failures.value > 0 ? 1 : batchSize);
  const messages = Array.from({ length }, (_, at) => queue.get(String(first.value + at))!);
  ctx.start("publish", [delayMs, messages], { onEnd: "published" });
}

async function publish(
  adapter: SinkAdapter,
  key: string,
  messages: readonly Queued[],
  outer: AbortSignal,
): Promise<Outcome> {
  const endsAt = performance.now() + batchMs;
  let count = 0;
  try {
    for (const [id, at, , data] of messages) {
      const message = { id, key, at, data, json: JSON.stringify(valueToJson(data)) };
      const answer = await within(patienceMs, outer, (signal) => adapter.publish(message, signal));
      count += 1;
      if (answer?.rejected !== undefined) return { count, rejection: problemOf(answer.rejected) };
      if (performance.now() > endsAt) break;
    }
    return { count };
  } catch (error) {
    const { retryAfterMs: asked = 0 } = Object(error) as { readonly retryAfterMs?: number };
    const stops = asked === Infinity;
    const retryAfterMs = asked > 0 && !stops ? Math.min(asked, retryAfterMsMax) : 0;
    return { count, problem: problemOf(error), retryAfterMs, stops };
  }
}

function published(ctx: Context, end: TaskEnd<Outcome>): void {
  // The queue publishes these messages again, so nobody may retry the task as well.
  if (end.status === "failed") ctx.discardTask(end.id);
  const { abandoned } = ctx.state;
  if (abandoned.has(end.id)) {
    abandoned.delete(end.id);
    return;
  }
  const outcome = end.result ?? { count: 0, problem: end.error?.message ?? "" };
  const { count, rejection, problem = "" } = outcome;
  const last = dequeue(ctx, count);
  const rejections = rejection === undefined ? [] : [reject(ctx, last!, rejection)];
  if (problem === "") {
    clearFailure(ctx);
    // A rejection ends a batch, so where they are frequent most of a full one is copied in vain.
    startJob(ctx, 0, rejection === undefined ? batchSizeMax : Math.min(16 * count, batchSizeMax));
  } else retryOrStop(ctx, outcome);
  conclude(ctx, count - rejections.length, rejections);
}

function retryOrStop(
  ctx: Context,
  { problem = "", retryAfterMs = 0, stops = false }: Outcome,
): void {
  const { failures, isStopped } = ctx.state;
  if (stops) isStopped.set(true);
  if (problem !== ctx.state.problem.value) {
    const next = isStopped.value ? "stopping until resend" : "trying again";
    ctx.log.warn(`a sink cannot publish: ${next}`, { problem });
  }
  ctx.state.problem.set(problem);
  failures.set(failures.value + 1);
  startJob(ctx, retryAfterMs + fullJitterMs(afterFailure, failures.value - 1, ctx.random));
}

function clearFailure({ state: { problem, failures, isStopped } }: Context): void {
  problem.set("");
  failures.set(0);
  if (isStopped.value) isStopped.set(false);
}

function append({ state: { queue, first, bytes } }: Context, message: Queued): void {
  queue.set(String(first.value + queue.size), message);
  bytes.add(message[2]);
}

/** Removes `count` messages from the front of the queue, and returns the last of them. */
function dequeue({ state: { queue, first, bytes } }: Context, count: number): Queued | undefined {
  let last: Queued | undefined;
  for (let at = 0; at < count; at++) {
    const number = String(first.value + at);
    last = queue.get(number)!;
    queue.delete(number);
    bytes.add(-last[2]);
  }
  first.add(count);
  return last;
}

/**
 * Sets aside a message that cannot be published, and emits `rejected`. Returns a one-line
 * description for operators.
 */
function reject(ctx: Context, message: Queued, error: string): string {
  const [wholeId, , bytes, data] = message;
  const id = wholeId.slice(0, reportedIdLengthMax);
  const { aside, asideBytes } = ctx.state;
  aside.set(String(aside.size), message);
  asideBytes.add(bytes);
  const fits = bytes + 4 * error.length < limits.eventBytesMax;
  ctx.emit("rejected", { id, error, ...(fits && { data }) });
  ctx.log.warn("a sink has set aside a message that was refused", { id, problem: error });
  return `${id}: ${error}`;
}

/** Removes the messages that were set aside, and returns them in order. */
function takeAside({ state: { aside, asideBytes } }: Context): readonly Queued[] {
  const messages = Array.from({ length: aside.size }, (_, at) => aside.get(String(at))!);
  for (const [at, [, , bytes]] of messages.entries()) {
    aside.delete(String(at));
    asideBytes.add(-bytes);
  }
  return messages;
}

/** Reports and returns the status of a sink's key. Deletes the key if it holds no messages. */
function conclude(ctx: Context, passedCount = 0, rejections: readonly string[] = []): SinkStatus {
  const status = statusOf(ctx);
  report(ctx, passedCount, rejections);
  if (status.lag === 0 && status.setAside === undefined) ctx.delete();
  return status;
}

function report(ctx: Context, passedCount: number, rejections: readonly string[]): void {
  const { lag, problem } = statusOf(ctx);
  const state = activityOf(ctx);
  const remedy = [state === "retrying" ? "skip" : "resend"];
  portOf(ctx).report({ state, lag, problem, remedy, passedCount, rejections });
}

function activityOf({ state: { queue, failures, isStopped } }: Context): ConnectorNews["state"] {
  if (isStopped.value) return "stopped";
  if (failures.value > 0) return "retrying";
  return queue.size > 0 ? "publishing" : "idle";
}

function statusOf(ctx: QueryContext<typeof state>): SinkStatus {
  const { queue, problem, aside, asideBytes, "(overflow)": rows, "(totals)": totals } = ctx.state;
  const { bytes, dueCount } = totals.value;
  const lag = queue.size + dueCount;
  const setAside = aside.size + rows.size - dueCount;
  if (setAside === 0) return { lag, problem: problem.value };
  const messages = setAside === 1 ? "1 message is" : `${setAside} messages are`;
  const percent = Math.ceil((100 * (asideBytes.value + bytes)) / keyBytesMax);
  const problems = [
    problem.value,
    `${messages} set aside until resend or discard, using ${percent} % of the key`,
  ];
  return { lag, setAside, problem: problems.filter((text) => text !== "").join("; ") };
}
