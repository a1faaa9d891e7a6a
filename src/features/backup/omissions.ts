/** Finds what hangs on a key but has no place in an export, so that the command can report it. */
import { expireOperation } from "../../definition/expiry.ts";
import { splitEntityName } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { followedField } from "../../state/crdt/field-tag.ts";
import type { Entity } from "../../state/entity.ts";
import { carriesEvent, Feed } from "../../state/envelope/feed.ts";
import { hasIntent } from "../../state/envelope/ledger.ts";
import { TaskRecords } from "../../state/envelope/task-records.ts";
import { historyName } from "../deploy/code-store.ts";
import { failedTasksOf } from "../tasks/failed-tasks.ts";
import { StoredTask } from "../tasks/stored-task.ts";

type Services = Pick<Runtime, "registry" | "expiryNow">;

/** The tests for each kind of omission, by the name under which the command knows the kind. */
const kinds = Object.entries<(entity: Entity, services: Services, hasExpired: boolean) => boolean>({
  sends: ({ outboxIfAny }) => outboxIfAny?.entries.some((send) => !carriesEvent(send)) === true,
  failedSends: ({ hasFailedSends }) => hasFailedSends,
  events: ({ outboxIfAny, feedIfAny }) =>
    outboxIfAny?.entries.some(carriesEvent) === true ||
    (feedIfAny !== undefined && !new Feed(feedIfAny).isIdle),
  subscriptions: ({ contents }, _, hasExpired) =>
    !hasExpired && contents.getHidden(followedField) !== undefined,
  tasks: ({ hasTasks, contents }, _, hasExpired) =>
    !hasExpired && hasTasks && StoredTask.all(TaskRecords.of(contents)).length > 0,
  failedTasks: (entity) => entity.hasFailedTasks && failedTasksOf(entity).count > 0,
  onExpire: ({ name, lapsedAt }, { registry }, hasExpired) =>
    hasExpired &&
    lapsedAt === 0 &&
    registry.hasOperation(splitEntityName(name).functionName, expireOperation),
  transactions: hasIntent,
  code: ({ name, isBlank }) => name === historyName && !isBlank,
});

/** The kinds of things that an export of `entity` leaves out. */
export function omissionsOf(entity: Entity, services: Services): readonly string[] {
  const hasExpired = entity.hasExpired(services.expiryNow());
  return kinds.filter(([, has]) => has(entity, services, hasExpired)).map(([kind]) => kind);
}
