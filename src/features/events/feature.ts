/** Events: `ctx.emit`, `ctx.follow`, `follows` and their readers. */
import type { Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { eventMembers } from "./context.ts";
import { EventCounts } from "./count-events.ts";
import { FeedDriver } from "./feed-driver.ts";
import { MissedEvents } from "./missed-events.ts";
import { eventOperations, unwrapEvent } from "./operations.ts";
import { pump } from "./pump.ts";
import { earliestTrimAt } from "./retention.ts";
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
  const counts = new EventCounts(runtime);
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
    onCommit: (partition, entity, cause) => {
      if (cause === "fork") return;
      counts.committed(partition, entity);
      if (entity.feedIfAny !== undefined && !runtime.isHeld()) driver.changed(entity.name);
    },
    onPartition: (partition, leads) => {
      counts.reset(partition);
      if (!leads) driver.partitionEnded(partition);
    },
    onDormant: (partition, name, summary, isDormant) => {
      if (summary.feedBytes === 0) return;
      counts.countDormant(partition, name, summary, isDormant ? 1 : -1);
      if (isDormant) driver.forget(partition, name);
    },
    upkeepAt: (name, summary) => earliestTrimAt(name, summary, services),
    status: () => {
      const { problem } = missed;
      return problem === undefined ? {} : { followers: { problem } };
    },
    pendingWork: (goal) =>
      goal !== "leave" && driver.busyCount > 0 ? "passes events on" : undefined,
    stats: (names) => {
      const stats = counts.statsOf(names);
      return names.map((name) => (stats.has(name) ? { events: stats.get(name)! } : {}));
    },
  } satisfies EventHooks;
};
