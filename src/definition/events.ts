/** Types and helpers for declaring a function's events, subscribing to them and reading them. */
import type { AnyFunction } from "./function-definition.ts";
import type { Plain } from "./kinds.ts";
import type { Arguments } from "./calling/operation-types.ts";
import { invalid, isRecord } from "./checks/options.ts";
import type { StandardSchema } from "./checks/standard-schema.ts";
import type { IfUntyped, Untyped } from "./untyped.ts";

/** The `events` of a definition: the schema of each one's data, by name. */
export type EventSchemas = Readonly<Record<string, StandardSchema>>;

/** One kind of event of one function, such as `order.events.placed`, with data of the type `D`. */
export interface EventType<D = unknown> {
  readonly name: string;
  readonly source: () => AnyFunction;
  /**
   * The schema of the event's data. Absent for the built-in `gap` event, which reports missed
   * events and is not emitted by handlers.
   */
  readonly schema?: StandardSchema;
  /** Carries the data type for the compiler; absent at run time. */
  readonly "~data"?: { readonly type: D };
}

/**
 * The data of the `gap` event, which is delivered in place of events that are no longer retained.
 */
export interface Gap<S> {
  /** The number of missed events; `null` in a task's output, or if the entity has been recreated. */
  readonly missed: number | null;
  /**
   * The state of the emitting entity after the missed events. It is omitted if it exceeds 512 KiB,
   * and in a task's output.
   */
  readonly state?: Plain<S>;
}

/**
 * The type of a definition's `events` property: an `EventType` for each schema in `E`. Unless `E`
 * is empty, it also has the built-in `gap` event, which reports missed events. `S` is the
 * function's state.
 */
export type EventTypes<S, E> = [keyof E] extends [never]
  ? E
  : {
      readonly [N in keyof E | "gap"]: N extends keyof E
        ? EventType<E[N] extends StandardSchema<unknown, infer Out> ? Out : never>
        : EventType<Gap<S>>;
    };

/** The `emit` member that `ctx` has when a function declares the events `E`. */
export interface Emitter<E> {
  /**
   * Appends an event to this entity, as part of the run's change: a run that throws emits nothing.
   * @throws LatticeError `invalid_argument` if its schema refuses the data, `too_large` above 256
   *   KiB
   * @example
   * ```ts
   * import { defineFunction, event } from "latticework";
   *
   * const order = defineFunction({
   *   state: {},
   *   events: { paid: event<{ amount: number }>() },
   *   handlers: { pay: (ctx, amount: number) => ctx.emit("paid", { amount }) },
   * });
   * ```
   */
  readonly emit: <N extends keyof E & string>(
    name: N,
    ...data: E[N] extends StandardSchema<infer In, unknown>
      ? undefined extends In
        ? [data?: In]
        : [data: In]
      : never
  ) => void;
}

/** An event emitted by an entity, as delivered to readers. */
export interface EntityEvent<N = string, D = unknown> {
  readonly type: N;
  readonly data: D;
  /** When the event was emitted, in milliseconds since the epoch. */
  readonly at: number;
  /** The event's position. Pass it to `events({ after: cursor })` to resume after this event. */
  readonly cursor: string;
}

/** The union of all events of the function `F`, discriminated by `type`. */
export type EventOf<F> = F extends { readonly events: infer T }
  ? { [N in keyof T]: T[N] extends EventType<infer D> ? EntityEvent<N, D> : never }[keyof T]
  : IfUntyped<F>;

export interface EventsOptions {
  /**
   * Starts reading after the event with this `cursor`, or from `"now"`.
   * @default from the oldest event that is kept
   */
  readonly after?: string | undefined;
  /**
   * Reads only what the task with this id emits, and ends when that task is no longer under way.
   * @default all events of the key, without end
   */
  readonly task?: string | undefined;
}

/** The member that `ctx` has when a function declares tasks and the events `E`. */
export interface TaskOutput<E> {
  /**
   * Returns the committed events of a task, oldest first. In `onEnd`, that includes the output of a
   * task that was cancelled. A `gap` event comes first if the beginning is no longer kept.
   */
  readonly taskOutput: (id: string) => EventOf<{ events: EventTypes<unknown, E> }>[];
}

/** One page of an entity's events, as a node returns it to a reader. */
export interface EventPage {
  /** The cursor just before this page's events; `to` is the cursor after them. */
  readonly from: string;
  readonly to: string;
  readonly events: readonly EntityEvent[];
  readonly hasMore: boolean;
  /** For the output of one task: whether the task has ended, and this page is its last. */
  readonly hasEnded?: boolean;
}

/** The key or keys to deliver an event to, or `undefined` for none. */
export type Recipients = string | readonly string[] | undefined;

/**
 * A subscription created by `on`. It delivers events with data of type `D` to the handler named
 * `H`.
 */
export interface Subscription<D = unknown, H = string> {
  readonly event: EventType<D>;
  readonly handler: H;
  /**
   * Chooses the keys that receive an event. If `undefined`, they are the keys that called
   * `ctx.follow`.
   */
  readonly recipients: ((data: never, sourceKey: string) => Recipients) | undefined;
}

/**
 * An event subscription that delivers to one of the handlers `H`. That handler's input type must
 * accept the event's data.
 */
export type SubscriptionOf<H> = string extends keyof H
  ? Subscription
  : {
      [N in keyof H]: Subscription<Arguments<H[N]> extends [] ? unknown : Arguments<H[N]>[0], N>;
    }[keyof H];

export const gapEvent = "gap";

/** Declares an event whose data only the compiler checks: `events: { paid: event<number>() }`. */
export function event<D = undefined>(): StandardSchema<NoInfer<D>> {
  const validate = (value: unknown): { value: D } => ({ value: value as D });
  return { "~standard": { version: 1, vendor: "latticework", validate } };
}

/**
 * Creates a subscription for `follows`: each event calls `handler` on the keys returned by
 * `recipients`, which must be pure. Each event takes effect once, in order per source key.
 * @throws LatticeError `invalid_argument` if an argument has the wrong type
 * @example
 * ```ts
 * import { crdt, defineFunction, event, on } from "latticework";
 *
 * const order = defineFunction({
 *   state: {},
 *   events: { paid: event<number>() },
 * });
 * const revenue = defineFunction({
 *   state: { total: crdt.counter() },
 *   handlers: { add: (ctx, amount: number) => ctx.state.total.add(amount) },
 *   follows: [on(order.events.paid, () => "all", "add")],
 * });
 * ```
 */
export function on<D = Untyped, const H extends string = string>(
  event: EventType<D>,
  recipients: (data: NoInfer<D>, sourceKey: string) => Recipients,
  handler: H,
): Subscription<NoInfer<D>, NoInfer<H>>;
/**
 * Creates a subscription for `follows`: each event calls `handler` on the keys that follow its
 * source with `ctx.follow`.
 * @throws LatticeError `invalid_argument` if an argument has the wrong type
 */
export function on<D = Untyped, const H extends string = string>(
  event: EventType<D>,
  handler: H,
): Subscription<NoInfer<D>, NoInfer<H>>;
export function on(event: EventType, ...rest: readonly unknown[]): Subscription {
  const [recipients, handler] = rest.length > 1 ? rest : [undefined, ...rest];
  if (!isRecord(event) || typeof event.source !== "function") {
    throw invalid("on", "the first argument must be an event, such as order.events.placed");
  }
  if (typeof handler !== "string" || (rest.length > 1 && typeof recipients !== "function")) {
    throw invalid("on", 'write on(event, (data) => key, "handler"), or on(event, "handler")');
  }
  return Object.freeze({ event, handler, recipients: recipients as Subscription["recipients"] });
}
