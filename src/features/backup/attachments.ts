/**
 * Finds what a rewind has not put back. It writes only a key's state, so the key's timers, expiry,
 * tasks and subscriptions may differ from those that belonged to that state.
 */
import type { EntityName } from "../../model/ids.ts";
import { isoTime } from "../../platform/iso-time.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { draftOperation, type TurnOperation } from "../../runtime/operations.ts";
import { asDict } from "../../state/crdt/dict-node.ts";
import { followedField } from "../../state/crdt/field-tag.ts";
import type { Entity } from "../../state/entity.ts";
import { TaskRecords } from "../../state/envelope/task-records.ts";
import type { EntityTimer } from "../../state/envelope/timers.ts";
import { failedTasksOf } from "../tasks/failed-tasks.ts";
import { StoredTask } from "../tasks/stored-task.ts";

/** Describes the attachments of a key. */
export const attachmentsOperation = "(attachments)";

export interface NotRestored {
  /** What the key had at the instant, and lacks now. */
  readonly had: readonly string[];
  /**
   * What the key has now, and lacked at the instant. If that could not be read, this is absent, and
   * `had` lists all that the key had.
   */
  readonly has?: readonly string[];
}

export function attachmentsQuery({ registry, expiryNow }: Runtime): TurnOperation {
  return draftOperation(
    registry,
    ({ entity }) => (entity.hasExpired(expiryNow()) ? [] : attachmentsOf(entity)),
    { isQuery: true },
  );
}

/** Compares the key `name` with the saved entity whose state it has got. Returns `undefined` if they agree. */
export async function notRestoredIn(
  runtime: Runtime,
  name: EntityName,
  saved: Entity,
): Promise<NotRestored | undefined> {
  const then = attachmentsOf(saved);
  // The state has been written, so a failure must not make the rewind look as if it had failed.
  const now = await presentAttachments(runtime, name).catch(() => undefined);
  if (now === undefined) return { had: then };
  const [had, has] = [without(then, now), without(now, then)];
  return had.length + has.length === 0 ? undefined : { had, has };
}

async function presentAttachments({ caller }: Runtime, name: EntityName): Promise<string[]> {
  return (await caller.change(name, attachmentsOperation, null, {
    isProtected: false,
  })) as string[];
}

/** Describes each attachment in words, which stay the same for as long as the attachment does. */
function attachmentsOf(entity: Entity): string[] {
  const { timers, expireAt = Infinity, contents } = entity;
  const tasks = StoredTask.all(TaskRecords.of(contents));
  const failedCount = failedTasksOf(entity).count;
  const sources = asDict(contents.getHidden(followedField))?.children.keys() ?? [];
  return [
    ...timers.map(timerText),
    ...(expireAt === Infinity ? [] : [`an expiry at ${isoTime(expireAt)}`]),
    ...tasks.map(({ start }) => `the task ${start.name} (${start.id})`),
    ...(failedCount === 0 ? [] : [`${failedCount} failed task${failedCount === 1 ? "" : "s"}`]),
    ...Array.from(sources, (source) => `a subscription to ${source}`),
  ];
}

function timerText({ operation, at, every, lease }: EntityTimer): string {
  if (lease !== undefined) return `a timer for ${operation} when the client ${lease[0]} leaves`;
  if (typeof every === "object")
    return `a timer for ${operation} at "${every.cron}" in ${every.timeZone}`;
  const when = every === undefined ? `at ${isoTime(at)}` : `every ${every} ms`;
  return `a timer for ${operation} ${when}`;
}

/** Removes one of `texts` for each of `others`, since two timers may read the same. */
function without(texts: readonly string[], others: readonly string[]): string[] {
  const counts = new Map<string, number>();
  for (const text of others) counts.set(text, (counts.get(text) ?? 0) + 1);
  return texts.filter((text) => {
    const count = counts.get(text) ?? 0;
    counts.set(text, count - 1);
    return count <= 0;
  });
}
