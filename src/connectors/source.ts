/**
 * `defineSource` creates a function that reads batches from a broker on a timer. The outgoing
 * calls, the new read position and the next timer are committed atomically, so a crash can repeat a
 * read but not its effects.
 */
import type { Arguments } from "../definition/calling/operation-types.ts";
import { checkOptions, hidden, invalid, isRecord } from "../definition/checks/options.ts";
import { markConnector, portOf } from "../definition/connector.ts";
import type { HandlerContext, QueryContext } from "../definition/contexts.ts";
import { defineFunction } from "../definition/define-function.ts";
import { event, type EventType } from "../definition/events.ts";
import {
  isFunctionDefinition,
  type AnyFunction,
  type FunctionDefinition,
} from "../definition/function-definition.ts";
import { forOperators, internal } from "../definition/internal.ts";
import { crdt, type Shape } from "../definition/kinds.ts";
import { fullJitterMs } from "../model/back-off.ts";
import { LatticeError } from "../model/error.ts";
import type { Value } from "../model/value.ts";
import type { Batch, BatchEntry, Loss, SourceAdapter } from "./adapter.ts";
import { problemOf, within } from "./attempt.ts";
import { keptOf, messageOf, type KeptMessage } from "./kept-message.ts";
import { withoutDetails } from "./position.ts";

export interface SourceParts<M, F extends AnyFunction, H extends keyof F["handlers"]> {
  readonly from: SourceAdapter<M>;
  /** The function to which the source delivers its messages. */
  readonly to: F;
  readonly handler: H;
  /**
   * Maps a message to the target key and handler input, or to `undefined` to ignore it. It must be
   * synchronous and pure. If it throws, the message is kept as failed work, and the source goes on.
   */
  readonly route: (message: M) => Routed<Arguments<F["handlers"][H]>[0]> | undefined;
  /** One or two sentences that describe the source in tools. */
  readonly description?: string | undefined;
}

export type Routed<I> = { readonly key: string } & (undefined extends I
  ? { readonly input?: I }
  : { readonly input: I });

export interface SourceStatus {
  /**
   * What the source is doing. `stopped` means that the broker lost messages, and the source waits
   * for `seek`.
   */
  readonly state: "paused" | "reading" | "stopped";
  /** The number of messages at the broker that the source has not read yet. */
  readonly lag: number;
  /** The number of messages that have been read but have not taken effect yet. */
  readonly sending: number;
  /** The number of messages read so far, including rejected ones. */
  readonly read: number;
  readonly rejected: number;
  /** Why the source is not making progress; "" if nothing is wrong. */
  readonly problem: string;
  /**
   * The id to pass to `seek` to read all remaining messages. Present only while the source is
   * stopped.
   */
  readonly resumeAfter?: string;
}

/** The data of the `rejected` event, which a source emits for a message that it could not route. */
export interface Unreadable {
  /** The broker's id of the rejected message. */
  readonly id: string;
  readonly error: string;
}

/** The function that `defineSource` returns. Its keys are the partitions of the broker's log. */
export type SourceDefinition = FunctionDefinition<
  Shape,
  {
    /** Begins or resumes reading. Fails with `invalid_argument` if the adapter is misconfigured. */
    readonly start: (ctx: never) => Promise<SourceStatus>;
    readonly pause: (ctx: never) => SourceStatus;
    /**
     * Moves the read position to `"oldest"`, or to just after `"newest"` or the message with this
     * id. Fails with `invalid_argument` for an invalid id, and `failed_precondition` if the broker
     * fails.
     */
    readonly seek: (ctx: never, id: string | number) => Promise<SourceStatus>;
  },
  { readonly status: (ctx: never) => SourceStatus }
> & { readonly events: { readonly rejected: EventType<Unreadable> } };

const state = {
  mode: crdt.register<SourceStatus["state"]>("paused"),
  /** The position after which reading continues; "" starts at the oldest message. */
  position: crdt.register(""),
  /**
   * The read position with its adapter's details. It is stale if `position` has changed without it.
   */
  detailedPosition: crdt.register(""),
  /**
   * Where to resume reading after the broker lost messages. This record is valid only while its
   * `problem` text equals the source's current `problem`.
   */
  loss: crdt.register({ problem: "", resumeAfter: "oldest" }),
  lag: crdt.register(0),
  problem: crdt.register(""),
  /** The number of consecutive runs without progress, which sets the back-off. */
  stalls: crdt.register(0),
  /**
   * The number of messages to read at once. It grows while whole batches fit in the outbox and
   * shrinks when they do not, because messages that do not fit must be read again.
   */
  batchSize: crdt.register(16),
  read: crdt.counter(),
  rejected: crdt.counter(),
};
type Context = HandlerContext<typeof state> & {
  readonly emit: (name: "rejected", data: Unreadable) => void;
};
type Parts = SourceParts<unknown, AnyFunction, string>;

/**
 * The outcome of one read by a source: the messages forwarded and rejected, and the delay before
 * the next read.
 */
interface Progress {
  readonly nextInMs: number;
  readonly passedCount?: number;
  readonly rejections?: readonly string[];
}

const batchSizeMax = 256;
const waitMs = 1_000;
const pollMs = 250;
const patienceMs = 10_000;
/**
 * The period of the timer that restarts reading if it has stalled, and reports the source's status.
 */
const heartbeatMs = 10_000;
const afterFailure = { baseMs: 100, maxMs: 5_000 };
const whileFull = { baseMs: 4, maxMs: 1_000 };
/**
 * The maximum number of concurrent reads that block until a message arrives. Further reads poll
 * instead, because each blocking read occupies one of the node's 256 slots for running timers.
 */
const waitingMax = 64;
let waitingCount = 0;

const tooManyFailed =
  "too many of its calls have failed, so it has stopped reading: fix the handler or `route`, then run `latticework failed --kind event --retry --all`";

const where = "defineSource";
const required = { default: null, got: hidden };
const rules = {
  from: {
    ...required,
    wanted: "an adapter that reads, such as redisStream({ url, stream })",
    accepts: (value: unknown) => isRecord(value) && typeof value["read"] === "function",
  },
  to: {
    ...required,
    wanted: "the definition of a function with state",
    accepts: (value: unknown) => isFunctionDefinition(value) && !value.isStateless,
  },
  handler: undefined,
  route: {
    ...required,
    wanted: "a function: (message) => ({ key, input })",
    accepts: (value: unknown) => typeof value === "function",
  },
  description: undefined,
};

/**
 * Defines a function that turns a broker's messages into calls. Each takes effect once, in order.
 * @throws LatticeError `invalid_argument` that names what cannot be used and why.
 * @example
 * ```ts
 * import { crdt, defineFunction } from "latticework";
 * import { defineSource, redisStream } from "latticework/connectors";
 *
 * const counter = defineFunction({
 *   state: { count: crdt.counter() },
 *   handlers: { add: (ctx, by: number) => ctx.state.count.add(by) },
 * });
 * const visits = defineSource({
 *   from: redisStream({ url: "redis://127.0.0.1:6379", stream: "visits" }),
 *   to: counter,
 *   handler: "add",
 *   route: ({ fields }) => ({ key: fields["page"] ?? "home", input: 1 }),
 * });
 * ```
 */
export function defineSource<M, F extends AnyFunction, H extends keyof F["handlers"] & string>(
  given: SourceParts<M, F, H>,
): SourceDefinition {
  checkOptions(where, given, rules, "{ from, to, handler, route }");
  const parts = given as unknown as Parts;
  const handlers = Object.keys(parts.to.handlers);
  if (!handlers.includes(parts.handler)) {
    throw invalid(where, `handler must be one of the handlers of \`to\`: ${handlers.join(", ")}`);
  }
  return defineFunction({
    state,
    eventsKept: 1_000,
    description: parts.description,
    events: { rejected: event<Unreadable>() },
    handlers: {
      start: markConnector(
        "source",
        forOperators((ctx: Context) => start(ctx, parts)),
      ),
      pause: forOperators(pause),
      seek: forOperators((ctx: Context, id: unknown) => seek(ctx, parts, id)),
      read: internal(async (ctx: Context) => {
        const isReading = ctx.state.mode.value === "reading";
        conclude(ctx, isReading ? await readBatch(ctx, parts, false) : undefined);
      }),
      route: internal((ctx: Context, kept: KeptMessage) => routeAgain(ctx, parts, kept)),
    },
    queries: { status: statusOf },
  });
}

/**
 * Starts the source and reads one batch at once, so that the reply reveals a wrong broker address.
 */
async function start(ctx: Context, parts: Parts): Promise<SourceStatus> {
  ctx.state.mode.set("reading");
  ctx.schedule("read", { id: "heartbeat", every: heartbeatMs });
  conclude(ctx, await readBatch(ctx, parts, true));
  return statusOf(ctx);
}

function pause(ctx: Context): SourceStatus {
  if (ctx.state.mode.value === "reading") {
    ctx.state.mode.set("paused");
    ctx.state.problem.set("");
    conclude(ctx, undefined);
  }
  return statusOf(ctx);
}

async function seek(ctx: Context, { from }: Parts, id: unknown): Promise<SourceStatus> {
  if (typeof id !== "string" && typeof id !== "number") {
    ctx.fail("invalid_argument", 'seek takes "oldest", "newest" or the id of a message');
  }
  const locate = (signal: AbortSignal) => from.locate(String(id), { partition: ctx.key, signal });
  const position =
    id === "oldest"
      ? ""
      : await within(2 * patienceMs, ctx.signal, locate).catch((error: unknown) =>
          ctx.fail(isMistake(error) ? "invalid_argument" : "failed_precondition", problemOf(error)),
        );
  moveTo(ctx, position);
  ctx.state.problem.set("");
  if (ctx.state.mode.value !== "paused") {
    ctx.state.mode.set("reading");
    conclude(ctx, { nextInMs: 0 });
  }
  return statusOf(ctx);
}

function statusOf(ctx: QueryContext<typeof state>): SourceStatus {
  const { mode, lag, problem, loss, read, rejected } = ctx.state;
  const resumeAfter = loss.value.problem === problem.value ? loss.value.resumeAfter : "oldest";
  return {
    state: mode.value,
    lag: lag.value,
    sending: portOf(ctx).outbox.count,
    read: read.value,
    rejected: rejected.value,
    problem: problem.value,
    ...(mode.value === "stopped" && { resumeAfter }),
  };
}

function positionOf({ state: { position, detailedPosition } }: Context): string {
  const isCurrent = withoutDetails(detailedPosition.value) === position.value;
  return isCurrent ? detailedPosition.value : position.value;
}

function moveTo(ctx: Context, position: string): void {
  const plain = withoutDetails(position);
  ctx.state.position.set(plain);
  if (plain !== position) ctx.state.detailedPosition.set(position);
}

/**
 * Schedules the next read and reports the source's status.
 * @param progress `undefined` if reading stops
 */
function conclude(ctx: Context, progress: Progress | undefined): void {
  if (progress === undefined) ctx.cancelTimer("next");
  else ctx.schedule("read", { id: "next", inMs: progress.nextInMs });
  const { state, lag, sending, problem, resumeAfter } = statusOf(ctx);
  // There is nothing more to report, and the timer would keep the node from sleeping.
  if (state === "paused" && sending === 0) ctx.cancelTimer("heartbeat");
  portOf(ctx).report({
    state: state === "reading" && problem !== "" ? "retrying" : state,
    lag: lag + sending,
    problem,
    remedy: resumeAfter === undefined ? undefined : ["seek", resumeAfter],
    passedCount: progress?.passedCount ?? 0,
    rejections: progress?.rejections ?? [],
  });
}

async function readBatch(
  ctx: Context,
  parts: Parts,
  isStart: boolean,
): Promise<Progress | undefined> {
  if (!hasRoom(ctx)) return stall(ctx, whileFull);
  const beganAt = ctx.now();
  let batch: Batch<unknown> | Loss;
  try {
    batch = await fetchBatch(ctx, parts, !isStart && waitingCount < waitingMax);
  } catch (error) {
    if (isStart && isMistake(error)) ctx.fail("invalid_argument", problemOf(error));
    noteProblem(ctx, "a source cannot read: trying again", problemOf(error));
    // The batch may have been too large for the broker's buffers, or for a slow link.
    ctx.state.batchSize.set(Math.ceil(ctx.state.batchSize.value / 4));
    return stall(ctx, afterFailure);
  }
  // A read can outlast a deploy or rollback. The code that runs now reads the batch again.
  if (portOf(ctx).isOutdated()) return { nextInMs: 0 };
  if ("lost" in batch) {
    stop(ctx, batch);
    return undefined;
  }
  ctx.state.problem.set("");
  const { takenCount, rejections } = pass(ctx, parts, batch);
  if (takenCount === 0 && batch.entries.length > 0) return stall(ctx, whileFull);
  ctx.state.stalls.set(0);
  const nextInMs = takenCount > 0 ? 0 : Math.max(0, beganAt + pollMs - ctx.now());
  return { nextInMs, passedCount: takenCount - rejections.length, rejections };
}

/** Whether another batch can be sent, and kept if it fails. Otherwise it stays at the broker. */
function hasRoom(ctx: Context): boolean {
  const { outbox, isFullOfFailures } = portOf(ctx);
  if (isFullOfFailures)
    noteProblem(ctx, "a source waits: too many calls have failed", tooManyFailed);
  else if (ctx.state.problem.value === tooManyFailed) ctx.state.problem.set("");
  return !isFullOfFailures && outbox.room >= ctx.state.batchSize.value;
}

function stop(ctx: Context, { lost, lastId, resumeAfter = "oldest" }: Loss): void {
  const place = lastId ?? (ctx.state.position.value || "the beginning");
  const problem = `${problemOf(lost)}; the source has read up to ${problemOf(place)}`;
  ctx.state.mode.set("stopped");
  ctx.state.loss.set({ problem, resumeAfter });
  noteProblem(ctx, "a source has stopped, until seek", problem);
}

async function fetchBatch(
  ctx: Context,
  { from }: Parts,
  waits: boolean,
): Promise<Batch<unknown> | Loss> {
  const request = {
    partition: ctx.key,
    after: positionOf(ctx) || undefined,
    limit: ctx.state.batchSize.value,
    waitMs: waits ? waitMs : 0,
  };
  waitingCount += Number(waits);
  try {
    return await within(patienceMs, ctx.signal, (signal) => from.read({ ...request, signal }));
  } finally {
    waitingCount -= Number(waits);
  }
}

/**
 * Sends as many messages of the batch as fit in the outbox, and advances the position past them.
 */
function pass(ctx: Context, parts: Parts, { entries, position, lag }: Batch<unknown>) {
  const rejections: string[] = [];
  const take = (entry: BatchEntry<unknown>, at: number): boolean => {
    try {
      return send(ctx, parts, entry.message);
    } catch (thrown) {
      const { id } = entry;
      const error = problemOf(thrown);
      const kept = keptOf(parts.from, entry, entries[at - 1]?.position ?? positionOf(ctx));
      const reason = `the message ${id} could not be routed: ${error}`;
      if (!portOf(ctx).keepFailed("route", kept, reason)) return false;
      ctx.emit("rejected", { id, error });
      rejections.push(`${id}: ${error}`);
      return true;
    }
  };
  const fullAt = entries.findIndex((entry, at) => !take(entry, at));
  const takenCount = fullAt < 0 ? entries.length : fullAt;
  const { batchSize } = ctx.state;
  if (fullAt !== 0) moveTo(ctx, fullAt < 0 ? position : entries[fullAt - 1]!.position);
  if (fullAt >= 0) batchSize.set(Math.max(1, takenCount));
  else if (takenCount === batchSize.value) batchSize.set(Math.min(batchSizeMax, 2 * takenCount));
  ctx.state.lag.set(lag + entries.length - takenCount);
  ctx.state.read.add(takenCount);
  ctx.state.rejected.add(rejections.length);
  if (rejections.length > 0) {
    const fields = { count: rejections.length, first: rejections[0] };
    ctx.log.warn("a source keeps messages that it cannot route as failed work", fields);
  }
  return { takenCount, rejections };
}

/** Routes a message, and sends its call. Returns false if the outbox is full. */
function send(ctx: Context, { route, to, handler }: Parts, message: unknown): boolean {
  const routed = checkRouted(route(message));
  return routed === undefined || portOf(ctx).send(to, routed.key, handler, routed.input);
}

/** Runs when a message that could not be routed is retried. If this throws, it is kept again. */
async function routeAgain(ctx: Context, parts: Parts, kept: KeptMessage): Promise<void> {
  const message = await within(patienceMs, ctx.signal, (signal) =>
    messageOf(parts.from, kept, { partition: ctx.key, signal }),
  );
  if (!send(ctx, parts, message)) portOf(ctx).overloaded("its outbox is full");
}

function checkRouted(routed: unknown): Routed<Value | undefined> | undefined {
  if (routed === undefined) return undefined;
  if (isRecord(routed) && typeof routed["key"] === "string") return routed as Routed<undefined>;
  // The rejection of an async `route` would otherwise be unhandled.
  Promise.resolve(routed).catch(() => undefined);
  throw new Error("route must return { key, input } with a string as key, and must not be async");
}

function stall(ctx: Context, backOff: typeof whileFull): Progress {
  const stalls = ctx.state.stalls.value;
  ctx.state.stalls.set(stalls + 1);
  return { nextInMs: fullJitterMs(backOff, stalls, ctx.random) };
}

function noteProblem(ctx: Context, what: string, problem: string): void {
  if (ctx.state.problem.value !== problem) ctx.log.warn(what, { problem });
  ctx.state.problem.set(problem);
}

function isMistake(error: unknown): boolean {
  return error instanceof LatticeError && error.code === "invalid_argument";
}
