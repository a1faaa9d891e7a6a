/**
 * `defineSink`: a function whose keys are queues. A task publishes the front of the queue, and its end
 * removes that and starts the next. So a slow endpoint holds neither the key nor those who send to it.
 */
import { valueToJson } from "../codec/value-json.ts";
import { checkOptions, hidden, integer, isRecord } from "../definition/checks/options.ts";
import { markConnector, portOf } from "../definition/connector.ts";
import type { HandlerContext, QueryContext } from "../definition/contexts.ts";
import { defineFunction } from "../definition/define-function.ts";
import { event, type EventType, type Subscription } from "../definition/events.ts";
import type { FunctionDefinition } from "../definition/function-definition.ts";
import { internal, type Internal } from "../definition/internal.ts";
import { crdt, type Shape } from "../definition/kinds.ts";
import type { StartOptions, TaskEnd } from "../definition/tasks.ts";
import { fullJitterMs } from "../model/back-off.ts";
import { limits } from "../model/limits.ts";
import type { Value } from "../model/value.ts";
import type { SinkAdapter } from "./adapter.ts";
import { problemOf, within } from "./attempt.ts";
import { Places } from "./places.ts";

export interface SinkParts<D> {
  readonly to: SinkAdapter;
  /** The events to publish: a list of `on(event, (data) => key, "put")`. */
  readonly follows?: readonly Subscription<unknown, "put">[] | undefined;
  /** The id of a message, by which receivers recognize repeats. @default a unique one */
  readonly id?: ((data: D) => string) | undefined;
  /** How many keys may publish at the same time, on each node. @default 64 */
  readonly concurrency?: number | undefined;
  /** One or two sentences that describe the sink in tools. */
  readonly description?: string | undefined;
}

export interface SinkStatus {
  /** Messages that wait in this key. */
  readonly lag: number;
  /** Why they do; "" if nothing is wrong. */
  readonly problem: string;
}

/** The data of a sink's event `rejected`. */
export interface Unpublishable {
  readonly id: string;
  readonly error: string;
  /** Absent if it is too large for an event. */
  readonly data?: Value;
}

/** Each of its keys publishes its messages in order. */
export type SinkDefinition<D> = FunctionDefinition<
  Shape,
  { readonly put: Internal<never, [data: D], void> },
  { readonly status: (ctx: never) => SinkStatus }
> & { readonly events: { readonly rejected: EventType<Unpublishable> } };

type Queued = readonly [id: string, at: number, bytes: number, data: Value];
type Job = readonly [delayMs: number, messages: readonly Queued[]];
/** The first `count` messages are done with. A rejection is that of the last of them. */
type Outcome = Readonly<{ count: number; rejection?: string; problem?: string }>;

const state = {
  /** By their numbers, from `first` on. */
  queue: crdt.map<Queued>(),
  first: crdt.counter(),
  bytes: crdt.counter(),
  problem: crdt.register(""),
  /** In a row. */
  failures: crdt.register(0),
};
type Context = HandlerContext<typeof state> & {
  readonly emit: (name: "rejected", data: Unpublishable) => void;
  readonly start: (name: "publish", job: Job, options: StartOptions) => string;
};

/** Below the limits of a state and of a task's input. */
const queueBytesMax = 900 * 1024;
const entryBytes = 96;
const batchSizeMax = 256;
const patienceMs = 30_000;
/** A batch ends early after this, so that a crash repeats little. */
const batchMs = 2_000;
const heartbeatMs = 30_000;
const afterFailure = { baseMs: 250, maxMs: 30_000 };

const rules = {
  to: {
    ...{ default: null, got: hidden },
    wanted: "an adapter that publishes, such as webhook({ url, secret })",
    accepts: (value: unknown) => isRecord(value) && typeof value["publish"] === "function",
  },
  follows: undefined,
  id: {
    wanted: "a function: (data) => id",
    accepts: (value: unknown) => typeof value === "function",
  },
  concurrency: { ...integer(1), default: 64 },
  description: undefined,
};

/**
 * Defines a function that publishes what it is sent: at least once, and in order for each key.
 * @throws LatticeError `invalid_argument` that names what cannot be used and why.
 */
export function defineSink<D = Value>(parts: SinkParts<D>): SinkDefinition<D> {
  const places = new Places(checkOptions("defineSink", parts, rules, "{ to }").concurrency);
  const put = (ctx: Context, data: Value = null): void => {
    const id = parts.id === undefined ? ctx.callId : encodeURI(parts.id(data as D));
    enqueue(ctx, id ?? ctx.trace.traceId + ctx.trace.spanId, data);
  };
  const definition = defineFunction({
    ...{ state, whenSplit: "refuse", eventsKept: 1_000, description: parts.description },
    events: { rejected: event<Unpublishable>() },
    follows: parts.follows as readonly never[] | undefined,
    tasks: {
      async publish(task, [delayMs, messages]: Job): Promise<Outcome> {
        if (delayMs > 0) await task.sleep("back off", delayMs);
        return task.step("publish", ({ signal }) =>
          places.use(() => publish(parts.to, task.key, messages, signal)),
        );
      },
    },
    handlers: {
      put: markConnector("sink", internal(put)),
      published: internal(published),
      resume: internal(resume),
    },
    queries: { status: statusOf },
  });
  return definition as unknown as SinkDefinition<D>;
}

function enqueue(ctx: Context, id: string, data: Value): void {
  const { queue, first, bytes } = ctx.state;
  const port = portOf(ctx);
  const size = port.inputBytes + id.length + entryBytes;
  if (size > queueBytesMax) {
    const most = `${queueBytesMax / 1024} KiB`;
    ctx.fail(
      "invalid_argument",
      `a sink takes messages of up to ${most}: send a reference instead`,
    );
  }
  if (bytes.value + size > queueBytesMax) port.overloaded("its queue is full");
  queue.set(String(first.value + queue.size), [id, Math.floor(ctx.now()), size, data]);
  bytes.add(size);
  if (queue.size === 1) {
    startJob(ctx, 0);
    ctx.schedule("resume", { every: heartbeatMs });
  }
  report(ctx, 0, []);
}

/** An import, for one, brings a queue without its task. */
function resume(ctx: Context): void {
  if (ctx.tasks().length === 0) startJob(ctx, 0);
  report(ctx, 0, []);
}

function report(ctx: Context, passedCount: number, rejections: readonly string[]): void {
  portOf(ctx).report({ state: "publishing", ...statusOf(ctx), passedCount, rejections });
}

function startJob(ctx: Context, delayMs: number): void {
  const { queue, first, failures } = ctx.state;
  // While the other side is away, one message is enough to find that out.
  const length = Math.min(queue.size, failures.value > 0 ? 1 : batchSizeMax);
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
    return { count, problem: problemOf(error) };
  }
}

function published(ctx: Context, end: TaskEnd<Outcome>): void {
  const { queue, failures } = ctx.state;
  const {
    count,
    rejection,
    problem = "",
  } = end.result ?? { count: 0, problem: end.error?.message };
  const last = dequeue(ctx, count);
  const rejections = rejection === undefined ? [] : [reject(ctx, last!, rejection)];
  if (problem !== "" && problem !== ctx.state.problem.value) {
    ctx.log.warn("a sink cannot publish: trying again", { problem });
  }
  ctx.state.problem.set(problem);
  failures.set(problem === "" ? 0 : failures.value + 1);
  report(ctx, count - rejections.length, rejections);
  if (queue.size === 0) ctx.delete();
  else
    startJob(ctx, problem === "" ? 0 : fullJitterMs(afterFailure, failures.value - 1, ctx.random));
}

/** @returns the last one */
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

function reject(ctx: Context, [id, , bytes, data]: Queued, error: string): string {
  const fits = bytes + 4 * error.length < limits.eventBytesMax;
  ctx.emit("rejected", { id, error, ...(fits && { data }) });
  ctx.log.warn("a sink has skipped a message that was refused", { id, problem: error });
  return `${id}: ${error}`;
}

function statusOf({ state: { queue, problem } }: QueryContext<typeof state>): SinkStatus {
  return { lag: queue.size, problem: problem.value };
}
