/** Events: `ctx.emit`, `ctx.follow`, `follows` and their readers. */
import type { Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { eventMembers } from "./context.ts";
import { eventStatsOf } from "./count-events.ts";
import { FeedDriver } from "./feed-driver.ts";
import { eventOperations, unwrapEvent } from "./operations.ts";
import { pump, type EventServices } from "./pump.ts";

/** How many event deliveries an entity may have in its outbox for each following function. */
const eventWindowDefault = 128;

interface EventHooks extends Hooks, Pick<EventServices, "missedBy"> {
  /**
   * Adds an event retention rule. Given a turn, the rule returns a hybrid logical clock time, and
   * the entity keeps its events from that time on.
   */
  readonly addKeepRule: (rule: (turn: Turn) => number) => void;
  /** Returns the `ctx.emit` function of a turn. */
  readonly emitOf: (turn: Turn) => unknown;
}

export const eventsFeature = (runtime: Runtime) => {
  const eventWindow = runtime.buggify.eventWindow ?? eventWindowDefault;
  const services: EventServices = { ...runtime, eventWindow, keepRules: [], missedBy: new Map() };
  const driver = new FeedDriver(runtime, services);
  const context = eventMembers(services);
  return {
    addKeepRule: (rule) => void services.keepRules.push(rule),
    emitOf: context.emit,
    missedBy: services.missedBy,
    context,
    operations: eventOperations(services),
    beforeHandler: (turn) => {
      if (turn.request.metadata.outbox) unwrapEvent(turn, services);
    },
    beforeCommit: (turn) => {
      if (turn.draft!.usesFeed) pump(turn, services);
    },
    onCommit: (_, { name, feedIfAny }, cause) => {
      if (feedIfAny !== undefined && cause !== "fork") driver.changed(name);
    },
    pendingWork: (goal) =>
      goal !== "leave" && driver.busyCount > 0 ? "passes events on" : undefined,
    stats: (names) => {
      const stats = eventStatsOf(runtime, names);
      return names.map((name) => (stats.has(name) ? { events: stats.get(name)! } : {}));
    },
  } satisfies EventHooks;
};
