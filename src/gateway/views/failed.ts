/** Builds one list from the failed sends, the failed tasks and the messages that sinks have set aside. */
import { checkKnownNames } from "../../definition/checks/known-names.ts";
import { handlerOf } from "../../features/failed-sends/send-filter.ts";
import { isOfEarlierRun } from "../../model/earlier-runs.ts";
import { entityName } from "../../model/ids.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { Visibility } from "../../node/reports/visibility.ts";
import {
  messagesId,
  taskIdPrefix,
  type FailedItem,
  type FailedView,
} from "../../views/failed-work.ts";
import { withoutLabel } from "../../views/failure-rows.ts";
import { sum } from "../../views/sum.ts";
import { stores, type FailedQuery } from "./failed-query.ts";
import { gatherRefused } from "./refused.ts";
import { setAsideOf, sinksIn } from "./set-aside.ts";
import { survey } from "./survey.ts";
import { cursorOf } from "./task-query.ts";
import { gatherTasks } from "./tasks.ts";

/** How long a list may spend on the keys of sinks. */
const sinksPatienceMs = 10_000;

/** What one store adds to the list. It has more entries than the page takes if another page follows. */
interface Part extends Pick<
  FailedView,
  "count" | "hiddenCount" | "missingPartitions" | "notReported" | "unreadSinks" | "stalledCount"
> {
  readonly entries: readonly { readonly cursor: string; readonly item: FailedItem }[];
}

const nothing: Part = {
  count: 0,
  hiddenCount: 0,
  missingPartitions: 0,
  entries: [],
  notReported: [],
  unreadSinks: [],
  stalledCount: 0,
};

/** Returns one page. @throws LatticeError for an unknown function, handler or task */
export async function failedOf(node: LatticeNode, query: FailedQuery): Promise<FailedView> {
  const { limit, after } = query;
  const [removedFunctions, ...parts] = await Promise.all([
    removedFunctionsOf(node, query),
    callsOf(node, query),
    tasksOf(node, query),
    messagesOf(node, query),
  ]);
  const [calls, tasks, messages] = parts;
  const count = sum(parts, (part) => part.count);
  // A misspelt name must not read as good news. Code that was removed may still have failed work.
  if (count === 0) checkNames(node, query);
  const first = stores.findIndex((store) => store in after);
  const entries = stores.flatMap((store, at) =>
    at < first ? [] : parts[at]!.entries.map((entry) => ({ store, ...entry })),
  );
  const last = entries.length > limit ? entries[limit - 1] : undefined;
  return {
    count,
    counts: { calls: calls.count, tasks: tasks.count, messages: messages.count },
    hiddenCount: sum(parts, (part) => part.hiddenCount),
    items: entries.slice(0, limit).map(({ item }) => item),
    next: last && String(new URLSearchParams({ [last.store]: last.cursor })),
    missingPartitions: Math.max(calls.missingPartitions, tasks.missingPartitions),
    notReported: [...new Set([...calls.notReported, ...tasks.notReported])],
    unreadSinks: messages.unreadSinks,
    stalledCount: messages.stalledCount,
    removedFunctions,
    skipsSinks: query.hasMessages && query.isNarrow && sinksIn(node, query.target).length > 0,
  };
}

async function callsOf(node: LatticeNode, { principal, calls, limit }: FailedQuery): Promise<Part> {
  if (calls === undefined) return nothing;
  const { found, ...view } = await gatherRefused(node, principal, calls, limit + 1);
  const entries = found.map(({ cursor, send, kind }) => {
    const { sender: key, operation, message, ...rest } = send;
    const name = handlerOf(operation);
    const reason = message && withoutLabel(message, `${send.target} ${operation}`);
    const force = isOfEarlierRun(send) && { needsForce: true };
    return { cursor, item: { kind, key, count: 1, name, ...rest, message: reason, ...force } };
  });
  return { ...nothing, ...view, entries };
}

async function tasksOf(node: LatticeNode, { tasks, limit }: FailedQuery): Promise<Part> {
  if (tasks === undefined) return nothing;
  const view = await gatherTasks(node, { ...tasks, limit: limit + 1 });
  const entries = view.tasks.map((task) => {
    const { name, step, error, needsForce } = task;
    const item: FailedItem = {
      kind: "task",
      key: entityName(task.function, task.key),
      id: taskIdPrefix + task.token,
      count: 1,
      at: task.failedAt,
      name,
      step,
      code: error?.code,
      message: error?.message && withoutLabel(error.message, `task ${name}, step ${step ?? ""}`),
      needsForce,
    };
    return { cursor: cursorOf(task), item };
  });
  return { ...nothing, ...view, entries };
}

async function messagesOf(node: LatticeNode, query: FailedQuery): Promise<Part> {
  if (!query.hasMessages || query.isNarrow) return nothing;
  const { found, ...rest } = await setAsideOf(node, query.target, sinksPatienceMs);
  const visibility = new Visibility(query.principal, node.registry);
  const entries = found
    .filter(({ key }) => visibility.seesName(key) && key > (query.after.messages ?? ""))
    .slice(0, query.limit + 1)
    .map(({ key, count, problem }) => {
      const message = visibility.seesMessages(key) ? problem : undefined;
      return {
        cursor: key,
        item: { kind: "message", key, id: messagesId, count, message } as const,
      };
    });
  const hiddenCount = sum(found, ({ key, count }) => (visibility.seesName(key) ? 0 : count));
  return { ...nothing, count: sum(found, ({ count }) => count), hiddenCount, ...rest, entries };
}

async function removedFunctionsOf(node: LatticeNode, query: FailedQuery): Promise<string[]> {
  if (!query.hasMessages || query.isNarrow || query.target !== "") return [];
  const reports = [...(await survey(node, "health")).values()];
  return [
    ...new Set(reports.flatMap(({ status }) => status.undefinedFunctions.map(({ name }) => name))),
  ];
}

function checkNames({ registry }: LatticeNode, { target, name }: FailedQuery): void {
  if (target !== "") registry.find(target.split("/", 1)[0]!);
  if (name === "") return;
  const known = registry.names.flatMap((each) => {
    const { handlers, tasks } = registry.find(each).definition;
    return Object.keys({ ...handlers, ...tasks });
  });
  checkKnownNames("failed", "handler or task", [name], [...new Set(known)]);
}
