/** Implements the `ctx` members with which a handler manages its entity's timers. */
import { sameValue } from "../../codec/same-value.ts";
import { operationNotFound } from "../../definition/calling/handle.ts";
import {
  checkTimerId,
  dueOf,
  graceOf,
  repetitionOptions,
  type CalendarOptions,
  type PresenceOptions,
  type ScheduleOptions,
  type TimerView,
} from "../../definition/timers.ts";
import { noBytes } from "../../model/empty.ts";
import { DataError } from "../../model/data-error.ts";
import { LatticeError } from "../../model/error.ts";
import { unconnectedSuffix } from "../../model/ids.ts";
import { hybridTimeToMs } from "../../model/time.ts";
import { checkOptionalValue } from "../../model/value-check.ts";
import { drawId } from "../../runtime/context/drawing.ts";
import {
  active,
  checkEnd,
  committedKey,
  refuseExcess,
  writing,
} from "../../runtime/context/member-checks.ts";
import type { ContextMember } from "../../runtime/context/turn-context.ts";
import { firstTimeOf } from "../../state/envelope/calendar.ts";
import { callDigest } from "../../state/envelope/outcome.ts";
import {
  leasesMax,
  timerLimits,
  totalOf,
  timerInputBytesMax,
  withTimeOf,
  type TimerSetting,
} from "../../state/envelope/timers.ts";
import { isInternalName } from "../../runtime/registry/internal-name.ts";
import { checkFailedRoom } from "../../runtime/outbox/failed-room.ts";
import { outboxSender } from "../../runtime/outbox/outbox-caller.ts";
import { turnError } from "../../runtime/turns/turn-failures.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import {
  clusterMs,
  type TurnServices,
  type ValueCodec,
} from "../../runtime/turns/turn-services.ts";
import { noteOneOff } from "./late-timers.ts";

export function timerMembers(services: TurnServices): Record<string, ContextMember> {
  return {
    schedule:
      (turn) =>
      (handler: unknown, when: ScheduleRequest["when"], input: unknown, ...extra: unknown[]) => {
        checkEnd("schedule", input, extra);
        return schedule(writing(turn, "schedule"), services, { handler, when, input });
      },
    whileConnected:
      (turn) =>
      (handler: unknown, input: unknown, options?: PresenceOptions, ...extra: unknown[]) => {
        checkEnd("whileConnected", options, extra);
        const request = { handler, input, options };
        return whileConnected(writing(turn, "whileConnected"), services, request);
      },
    cancelTimer: (turn) => (id: string) => {
      const { draft } = writing(turn, "cancelTimer");
      checkTimerId(id);
      return draft!.timers.cancel(id);
    },
    timers: (turn) => () => timersOf(active(turn), services.values),
  };
}

interface ScheduleRequest {
  /** The handler's name as the user passed it, not yet validated. */
  readonly handler: unknown;
  readonly when: ScheduleOptions | CalendarOptions;
  readonly input: unknown;
}

/**
 * Sets a timer as part of the turn, and returns its id.
 * @throws LatticeError `not_found`, `invalid_argument`, `too_large` or `overloaded`
 */
function schedule(turn: Turn, services: TurnServices, request: ScheduleRequest): string {
  const { handler, when } = request;
  checkHandler(turn, handler);
  const { store, platform, values } = services;
  const isTaken = (id: string): boolean => turn.draft!.timers.has(id);
  const now = hybridTimeToMs(store.hybridTime(platform.clock.now()));
  const due = dueOf(when, now, firstTimeOf);
  const { id = drawId(turn, services, `timer ${handler}`, isTaken) } = when;
  checkTimerId(id);
  const input = inputOf(request.input, values);
  const timer = { id, operation: handler, input, ...due };
  if (due.every === undefined) {
    checkFailedRoom(turn, turn.request.address.functionName);
    noteOneOff(turn, { id, at: due.at, delayMs: due.at - now });
  }
  return typeof due.every === "object"
    ? setByCalendar(turn, services, timer)
    : set(turn, services, timer);
}

/**
 * Sets a calendar timer. If it replaces one with the same calendar, it keeps that one's next time,
 * which may be due already and must not be skipped.
 */
function setByCalendar(turn: Turn, services: TurnServices, timer: TimerSetting): string {
  const pending = turn.draft!.timers.get(timer.id);
  const continued = pending && withTimeOf(timer, pending);
  if (pending === undefined || continued === undefined) return set(turn, services, timer);
  const isSame =
    pending.operation === timer.operation &&
    sameValue(pending.input, timer.input) &&
    (pending.principal ?? "") === turn.request.metadata.principal;
  // A timer that stays is still the same work, so a run that was interrupted repeats no calls.
  return isSame ? timer.id : set(turn, services, continued);
}

/**
 * Sets a timer that fires only once the calling client is no longer connected.
 * @throws LatticeError as `schedule` does; `failed_precondition` if the caller is not a connected
 *   client
 */
function whileConnected(
  turn: Turn,
  services: TurnServices,
  request: Omit<ScheduleRequest, "when"> & { readonly options: PresenceOptions | undefined },
): string {
  const { handler } = request;
  checkHandler(turn, handler);
  const { caller, number } = turn.request.metadata;
  if (number === 0 || outboxSender(caller) !== undefined || caller.endsWith(unconnectedSuffix)) {
    const message =
      "ctx.whileConnected needs the call of a connected client: not one by HTTP, a send or a " +
      "timer, with an idempotency key or without protection; a client with `offline` gives a key " +
      "to each call that it keeps: call with .with({ timeoutMs }), which is not kept";
    throw turn.refuse(turnError(turn, "failed_precondition", message));
  }
  const input = inputOf(request.input, services.values);
  return set(turn, services, {
    id: `connected:${callDigest(handler, input, caller).toString(36)}`,
    operation: handler,
    input,
    at: Math.floor(clusterMs(services)),
    every: undefined,
    lease: [caller, graceOf(request.options)],
  });
}

function inputOf(given: unknown, values: ValueCodec): Uint8Array {
  const value = checkOptionalValue(given, "input");
  // A copy, because the encoded bytes are a view into a larger buffer, and a timer may be kept for
  // years.
  const input = value === undefined ? noBytes : values.encode(value).slice();
  if (input.length > timerInputBytesMax) {
    const most = `${timerInputBytesMax} bytes`;
    throw new DataError("too_large", "a timer", `its input is above ${most}`);
  }
  return input;
}

function set(turn: Turn, services: TurnServices, setting: TimerSetting): string {
  checkRoom(turn, services, setting);
  const { principal } = turn.request.metadata;
  turn.draft!.timers.set(principal === "" ? setting : { ...setting, principal });
  return setting.id;
}

function checkRoom(turn: Turn, services: TurnServices, timer: TimerSetting): void {
  const { timers } = turn.draft!;
  // A client that joins a crowded key should not have to read the timers of all the others.
  if (timer.lease !== undefined && timers.size < leasesMax) return;
  for (const limit of timerLimits) {
    const total = timers.totalWith(limit, timer);
    if (total <= limit.max) continue;
    const others = committedKey(turn, services).timers.filter(
      ({ id }) => id !== timer.id && timers.isUntouched(id),
    );
    refuseExcess(turn, { ...limit, total, waiting: totalOf(limit, others) });
  }
}

/** Lists the timers of the turn's entity in their public form, earliest first. */
function timersOf(turn: Turn, values: ValueCodec): readonly TimerView[] {
  return turn.draft!.timers.list().map((timer) => viewOf(timer, values));
}

function viewOf({ id, operation, at, every, input }: TimerSetting, values: ValueCodec): TimerView {
  const value = input.length === 0 ? undefined : values.decode(input);
  return { id, handler: operation, at, input: value, ...repetitionOptions(every) };
}

function checkHandler(turn: Turn, handler: unknown): asserts handler is string {
  const { name, handlers, operations } = turn.operation.function;
  if (typeof handler !== "string") {
    throw new LatticeError("invalid_argument", "ctx.schedule takes the name of a handler");
  }
  if (operations.get(handler)?.isQuery === false && !isInternalName(handler)) return;
  throw operationNotFound(name, handler, { handlers, queries: [] });
}
