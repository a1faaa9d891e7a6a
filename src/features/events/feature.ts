/** Events: `ctx.emit`, `ctx.follow`, `follows` and their readers. */
import type { Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { eventMembers } from "./context.ts";
import { eventStatsOf } from "./count-events.ts";
import { FeedDriver } from "./feed-driver.ts";
import { MissedEvents } from "./missed-events.ts";
import { eventOperations, unwrapEvent } from "./operations.ts";
import { pump } from "./pump.ts";
import type { EventServices, KeepRule, OutputReader } from "./services.ts";

interface EventHooks extends Hooks {
  /** How many events each following function has missed since the node started. */
  readonly missedBy: ReadonlyMap<string, number>;
  readonly addKeepRule: (rule: KeepRule) => void;
  readonly setOutputReader: (read: OutputReader) => void;
  /** Returns the `ctx.emit` function of a turn. */
  readonly emitOf: (turn: Turn) => unknown;
}

export const eventsFeature = (runtime: Runtime) => {
  const missed = new MissedEvents(runtime.platform);
  const services: EventServices = { ...runtime, keepRules: [], missed };
  const driver = new FeedDriver(runtime, services);
  const context = eventMembers(services);
  return {
    addKeepRule: (rule) => void services.keepRules.push(rule),
    setOutputReader: (read) => void (services.readTaskOutput = read),
    emitOf: context.emit,
    missedBy: missed.byFollower,
    context,
    operations: eventOperations(services),
    beforeHandler: (turn) => {
      if (turn.request.metadata.outbox) unwrapEvent(turn, services);
    },
    beforeCommit: (turn) => {
      if (turn.draft!.usesFeed) pump(turn, services, driver.owns(turn.draft!));
    },
    onCommit: (_, { name, feedIfAny }, cause) => {
      if (feedIfAny !== undefined && cause !== "fork") driver.changed(name);
    },
    onPartition: (partition, leads) => {
      if (!leads) driver.partitionEnded(partition);
    },
    status: () => {
      const { problem } = missed;
      return problem === undefined ? {} : { followers: { problem } };
    },
    pendingWork: (goal) =>
      goal !== "leave" && driver.busyCount > 0 ? "passes events on" : undefined,
    stats: (names) => {
      const stats = eventStatsOf(runtime, names);
      return names.map((name) => (stats.has(name) ? { events: stats.get(name)! } : {}));
    },
  } satisfies EventHooks;
};
