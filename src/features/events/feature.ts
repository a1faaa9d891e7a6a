/** Events: `ctx.emit`, `ctx.follow`, `follows` and their readers. */
import { LedKeys } from "../../model/led-keys.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import type { FillingRoom } from "../../runtime/outbox/failed-room.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { Feed } from "../../state/envelope/feed.ts";
import { fillingBacklogs } from "./backlog.ts";
import { eventMembers } from "./context.ts";
import { EventCounts } from "./count-events.ts";
import { noteDeletion } from "./deletion.ts";
import { FeedDriver } from "./feed-driver.ts";
import { eventOperations, unwrapEvent } from "./operations.ts";
import { pump } from "./pump.ts";
import { earliestTrimAt } from "./retention.ts";
import { StartProofs } from "./cursor.ts";
import type { EventServices, KeepRule, OutputReader } from "./services.ts";

interface EventHooks extends Hooks {
  /** The backlogs of the keys that this node leads which take much of their room. */
  readonly fillingRooms: () => FillingRoom[];
  readonly addKeepRule: (rule: KeepRule) => void;
  readonly setOutputReader: (read: OutputReader) => void;
  /** Returns the `ctx.emit` function of a turn. */
  readonly emitOf: (turn: Turn) => unknown;
}

export const eventsFeature = (runtime: Runtime) => {
  const filling = new LedKeys<readonly FillingRoom[]>();
  const services: EventServices = {
    ...runtime,
    keepRules: [],
    starts: new StartProofs(runtime.platform.ids),
  };
  const driver = new FeedDriver(runtime, services);
  const counts = new EventCounts(runtime);
  const context = eventMembers(services);
  return {
    addKeepRule: (rule) => void services.keepRules.push(rule),
    setOutputReader: (read) => void (services.readTaskOutput = read),
    emitOf: context.emit,
    fillingRooms: () => [...filling.values()].flat(),
    context,
    operations: eventOperations(services),
    beforeHandler: (turn) => {
      if (turn.request.metadata.outbox) unwrapEvent(turn, services);
    },
    beforeCommit: (turn) => {
      const draft = turn.draft!;
      if (draft.usesFeed) pump(turn, services, driver.owns(draft));
      else if (draft.entity.feedIfAny === undefined) return;
      noteDeletion(turn);
    },
    onCommit: (partition, entity, cause) => {
      if (cause === "fork") return;
      counts.committed(partition, entity);
      const { name, feedIfAny } = entity;
      if (feedIfAny === undefined) return;
      const rooms = fillingBacklogs(name, new Feed(feedIfAny));
      if (rooms.length > 0) filling.set(partition, name, rooms);
      else filling.delete(partition, name);
      if (!runtime.isHeld()) driver.changed(name);
    },
    onPartition: (partition, leads) => {
      counts.reset(partition);
      if (!leads) filling.take(partition);
      if (!leads) driver.partitionEnded(partition);
    },
    onDormant: (partition, name, summary, isDormant) => {
      if (summary.feedBytes === 0) return;
      counts.countDormant(partition, name, summary, isDormant ? 1 : -1);
      if (isDormant) driver.forget(partition, name);
    },
    upkeepAt: (name, summary) => earliestTrimAt(name, summary, services),
    pendingWork: (goal) =>
      goal !== "leave" && driver.busyCount > 0 ? "passes events on" : undefined,
    stats: (names) => {
      const stats = counts.statsOf(names);
      return names.map((name) => (stats.has(name) ? { events: stats.get(name)! } : {}));
    },
  } satisfies EventHooks;
};
