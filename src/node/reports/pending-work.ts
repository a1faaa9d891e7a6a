/**
 * Reports a key's pending work, as seen by its primary: tasks, timers, expiry and undelivered
 * sends.
 */
import { waitingCountOf } from "../../features/events/count-events.ts";
import { tasksOf } from "../../features/tasks/stored-task.ts";
import { shownError } from "../../features/tasks/task-summary.ts";
import { LatticeError } from "../../model/error.ts";
import type { EntityName } from "../../model/ids.ts";
import { Entity } from "../../state/entity.ts";
import { Feed } from "../../state/envelope/feed.ts";
import { eachFailed } from "../../state/envelope/outbox.ts";
import type { PendingWork, RefusedSendView } from "../../views/views.ts";
import type { NodeParts } from "../node-parts.ts";
import { inputText, refusedSendOf, sendOf, showsState } from "./sends.ts";

/** The maximum number of timers, and of sends, that a report lists. The rest are only counted. */
const listedMax = 100;

/**
 * Lists a key's tasks, timers and sends.
 * @throws LatticeError `unavailable` if this node does not lead the key
 */
export function pendingWorkOf(parts: NodeParts, name: EntityName): PendingWork {
  const { partitions, registry, foundation } = parts;
  const partition = partitions.partitionOf(name);
  const replica = partitions.replica(partition);
  if (replica?.serving !== "primary") {
    throw new LatticeError("unavailable", `${foundation.identity.id} does not lead ${name}`);
  }
  const entity = replica.glance(name) ?? Entity.create(name);
  const { expireAt = Infinity, outbox } = entity;
  // Timers end with the state; what was sent is still delivered.
  const hasExpired = entity.hasExpired(parts.expiryNow());
  const timers = hasExpired ? [] : entity.timers;
  const withInput = showsState(registry, name);
  const sends = parts.outbox.unanswered(partition, entity);
  const refused: RefusedSendView[] = [];
  for (const send of eachFailed(outbox)) {
    if (refused.push(refusedSendOf(name, send, withInput)) === listedMax) break;
  }
  return {
    expireAt: hasExpired || expireAt === Infinity ? undefined : expireAt,
    timerCount: timers.length,
    timers: timers.slice(0, listedMax).map(({ id, operation, at, every, lease, input }) => ({
      id,
      operation,
      at,
      ...(typeof every === "object" ? every : { everyMs: every }),
      whileConnected: lease !== undefined,
      input: withInput ? inputText(input) : undefined,
    })),
    ...waitingEventsOf(entity),
    ...(entity.isReserved && { isUnfinished: true }),
    sendCount: sends.length,
    sends: sends.slice(0, listedMax).map((send) => sendOf(send, withInput)),
    refusedCount: outbox.failedCount,
    refused,
    tasks: tasksOf(entity, parts.expiryNow()).map((task) => ({
      ...task,
      lastError: shownError(task.lastError),
    })),
  };
}

function waitingEventsOf({ feedIfAny }: Entity): Pick<PendingWork, "waitingEventCount"> {
  const waitingEventCount = feedIfAny === undefined ? 0 : waitingCountOf(new Feed(feedIfAny));
  return waitingEventCount > 0 ? { waitingEventCount } : {};
}
