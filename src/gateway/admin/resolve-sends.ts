/**
 * Redelivers or discards all failed sends of a key, a function or the cluster. Each key is visited
 * once, and works through its sends in batches, as fast as its outbox empties.
 */
import {
  resolveBatchOperation,
  type BatchRequest,
  type BatchResult,
} from "../../features/failed-sends/resolve-batch.ts";
import type { SendFilter } from "../../features/failed-sends/send-filter.ts";
import type { EntityName } from "../../model/ids.ts";
import { sendersPageMax } from "../../node/reports/refused-sends.ts";
import { notReportedNotes } from "../../views/failure-rows.ts";
import { notReported, survey } from "../views/survey.ts";
import type { Job, Jobs, Sweep } from "./sweep.ts";

interface Order {
  readonly action: BatchRequest["action"];
  /** A function, `function/key`, or "" for all. */
  readonly sender: string;
  readonly filter?: SendFilter | undefined;
}

/** Yields a job for each key that has failed sends, in the order of their names. */
export async function* sendJobs(sweep: Sweep, order: Order): Jobs {
  for (let after: string | undefined = ""; after !== undefined;) {
    const answers = await survey(sweep.node, "failedSenders", [order.sender, after]);
    sweep.note(...notReportedNotes(notReported(sweep.node, answers)));
    const page: EntityName[] = [...new Set([...answers.values()].flat())].sort();
    for (const key of page.slice(0, sendersPageMax)) yield jobOf(sweep, key, order);
    after = page[sendersPageMax - 1];
  }
}

function jobOf(sweep: Sweep, key: EntityName, { action, filter }: Order): Job {
  let until: BatchRequest["until"] = null;
  return {
    key,
    itemCount: 0,
    fullText: `${key}: its outbox stays full.`,
    async advance() {
      const request = { action, until, ...(filter && { filter }) } satisfies BatchRequest;
      const { caller } = sweep.node.parts;
      const result = (await caller.change(key, resolveBatchOperation, request)) as BatchResult;
      const { ids, hasMore } = result;
      until = result.until;
      sweep.counts.count += ids.length;
      if (hasMore) return ids.length > 0 ? "more" : "full";
      sweep.counts.needForceCount += result.needForceCount;
      return "done";
    },
  };
}
