/** Reads, page by page, the cluster's list of `ctx.send` calls that their targets refused. */
import { json } from "node:stream/consumers";
import { refusedPageMax, type RefusedSendView, type RefusedView } from "../../views/views.ts";
import type { Operator } from "./operator.ts";

/**
 * Reads the oldest `limit` refused `ctx.send` calls, and returns them as one page. It reads at most
 * as many as existed at the start, so it finishes even if new ones keep arriving.
 * @param sender a function, `function/key`, or "" for all
 */
export async function readRefused(
  operator: Operator,
  sender: string,
  limit = Infinity,
): Promise<RefusedView> {
  const sends: RefusedSendView[] = [];
  const notReported = new Set<string>();
  let missingPartitions = 0;
  let wanted = limit;
  for (let after = ""; ;) {
    const pageLength = Math.min(refusedPageMax, wanted - sends.length);
    const query = String(new URLSearchParams({ after, limit: String(pageLength) }));
    const path = `refused/${encodeURIComponent(sender)}?${query}`;
    const page = (await json(operator.read(path))) as RefusedView;
    if (after === "") wanted = Math.min(wanted, page.count);
    missingPartitions = Math.max(missingPartitions, page.missingPartitions);
    sends.push(...page.sends);
    for (const node of page.notReported) notReported.add(node);
    if (page.next === undefined || sends.length >= wanted) {
      return { ...page, sends, missingPartitions, notReported: [...notReported] };
    }
    after = page.next;
  }
}
