/**
 * Reads the events that one task has emitted. They are in the feed of its key, each marked with the
 * task's id and with the time of the task's first event. That time says where the output begins,
 * whether the beginning is still kept, and tells apart tasks that have used the same id.
 */
import {
  gapEvent,
  type EntityEvent,
  type EventPage,
  type EventsOptions,
} from "../../definition/events.ts";
import { hybridTimeToMs, type HybridTime } from "../../model/time.ts";
import { withState } from "../../runtime/context/member-checks.ts";
import type { ContextMember } from "../../runtime/context/turn-context.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { Feed } from "../../state/envelope/feed.ts";
import { parseCursor, type Cursor, type StartProofs } from "../events/cursor.ts";
import { firstReadable } from "../events/deletion.ts";
import { pageOf } from "../events/read.ts";
import { checkName, StoredTask, taskRecordsOf } from "./stored-task.ts";

/** Where in a feed a reader continues, and whether it has missed events before that. */
interface Position {
  readonly next: number;
  readonly hasGap: boolean;
}

/** Implements `ctx.taskOutput`. */
export function outputMember(runtime: Runtime): ContextMember {
  return (turn) => (task: string) => {
    let page = readOutput(runtime, withState(turn, "taskOutput"), { task });
    const events: EntityEvent[] = [...page.events];
    while (page.hasMore) {
      page = readOutput(runtime, turn, { task, after: page.to });
      events.push(...page.events);
    }
    return events;
  };
}

/**
 * Returns one page of a task's events.
 * @throws LatticeError `invalid_argument`
 */
export function readOutput(
  runtime: Runtime,
  turn: Turn,
  options: EventsOptions,
  starts?: StartProofs,
): EventPage {
  const { values, expiryNow } = runtime;
  const { task: id, after } = options;
  checkName(id, "the id of a task");
  const { entity, feed, hybridTime } = turn.draft!;
  // These are the records from before the turn, so an `onEnd` handler still finds its task.
  const tasks = StoredTask.all(taskRecordsOf(entity, expiryNow()))
    .filter(({ start }) => start.id === id)
    .sort((a, b) => a.start.at - b.start.at);
  // An id can be used again before its `onEnd` has run. Readers then mean the new task.
  const task = turn.operation.isQuery ? tasks.at(-1) : tasks[0];
  const cursor = parseCursor(after);
  const first = firstReadable(turn, cursor, starts);
  const { next, hasGap } = positionAfter(feed, first, after === "now" ? after : cursor, () =>
    task ? beginningOf(feed, id, task.get("output") ?? Infinity) : lastBeginningOf(feed, first, id),
  );
  const page = pageOf(feed, next, values, id);
  const at = hybridTimeToMs(hybridTime);
  const gaps = hasGap ? [{ type: gapEvent, data: { missed: null }, at, cursor: page.from }] : [];
  const hasEnded = task === undefined && !page.hasMore && !feed.hasUnplaced;
  return { ...page, events: [...gaps, ...page.events], hasEnded };
}

/** @param first the first event that the reader may see */
function positionAfter(
  feed: Feed,
  first: number,
  after: Cursor | "now" | undefined,
  beginning: () => Position | undefined,
): Position {
  if (after === undefined) return beginning() ?? { next: feed.next, hasGap: false };
  if (after === "now") return { next: Math.max(first, feed.next - 1), hasGap: false };
  const { number, stamp } = after;
  if (number + 1 >= first && feed.stampOf(number) === stamp)
    return { next: number + 1, hasGap: false };
  // A cursor that was dropped before the output began has missed nothing of it.
  const { next, hasGap } = beginning() ?? { next: feed.next, hasGap: true };
  return { next, hasGap: hasGap || number >= first };
}

/** Finds the first kept event of the output that began at `since`. */
function beginningOf(feed: Feed, id: string, since: HybridTime): Position {
  let { next } = feed;
  while (next > feed.first && feed.stampOf(next - 1)! >= since) next -= 1;
  if (since === Infinity) return { next, hasGap: false };
  // Events from before format 10 have no mark, and count as missed.
  return { next, hasGap: feed.stampOf(next - 1)! >= since || feed.event(next)?.task?.[0] !== id };
}

/** Finds the beginning of the latest output under the id of a task that has ended. */
function lastBeginningOf(feed: Feed, first: number, id: string): Position | undefined {
  for (let number = feed.next - 1; number >= first; number--) {
    const { task } = feed.event(number)!;
    if (task?.[0] === id) return beginningOf(feed, id, task[1]);
  }
  return undefined;
}
