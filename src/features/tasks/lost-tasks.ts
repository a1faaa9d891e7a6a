/** Reports the tasks that are cut off before their end, above all by the expiry of their key. */
import type { EntityName } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Entity } from "../../state/entity.ts";
import { TaskRecords } from "../../state/envelope/task-records.ts";
import { StoredTask } from "./stored-task.ts";
import type { TaskTroubles } from "./task-troubles.ts";

/** What a primary remembers of a task, to report it when its records are gone. */
export interface SeenTask extends Pick<StoredTask, "token" | "isEnding"> {
  readonly id: string;
  readonly name: string;
  readonly expireAt: number | undefined;
}

/**
 * Lists an entity's tasks. They count until an expiry is final, since `onExpire` may keep the key.
 * @param live the tasks that the caller has read, which are none once the key's time is up
 */
export function seenTasksOf(
  entity: Entity | undefined,
  live: readonly StoredTask[],
  now: number,
): SeenTask[] {
  if (entity === undefined || (entity.lapsedAt > 0 && entity.hasExpired(now))) return [];
  const { contents, expireAt } = entity;
  const tasks = live.length > 0 ? live : StoredTask.all(TaskRecords.of(contents));
  return tasks.map(({ token, start: { id, name }, isEnding }) => ({
    token,
    id,
    name,
    isEnding,
    expireAt,
  }));
}

interface Comparison {
  readonly before: readonly SeenTask[];
  readonly after: readonly SeenTask[];
  /** The tokens of the tasks that were removed with their end. Those that are gone are taken out. */
  readonly retired: Set<string> | undefined;
}

/** Logs the tasks that are in `before` but not in `after`. Those that expired count as failed. */
export function reportLostTasks(
  { platform: { logger }, clusterNow }: Runtime,
  troubles: TaskTroubles,
  entity: EntityName,
  { before, after, retired }: Comparison,
): void {
  if (before.every(({ token }, index) => token === after[index]?.token)) return;
  const kept = new Set(after.map(({ token }) => token));
  for (const { token, id, name, isEnding, expireAt = Infinity } of before) {
    if (kept.has(token) || retired?.delete(token) === true) continue;
    const fields = { entity, task: name, id };
    if (expireAt <= clusterNow()) {
      const message =
        "a task has expired with its key, and is cancelled: raise ttlMs, or call ctx.expireIn";
      logger.warn(message, fields);
      troubles.failed(entity, name, { code: "aborted", message });
    } else if (!isEnding)
      logger.info("a task was removed, or its key was, before it ended", fields);
  }
}
