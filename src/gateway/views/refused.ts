/**
 * Builds the view of `ctx.send` calls that their targets refused, by merging the pages of all
 * nodes, oldest first.
 */
import { LatticeError } from "../../model/error.ts";
import { splitEntityName } from "../../model/ids.ts";
import { denial, plainPrincipal, type Principal } from "../../model/principal.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import {
  comparePlaces,
  type RefusedQuery,
  type SendPlace,
} from "../../node/reports/refused-sends.ts";
import { Visibility } from "../../node/reports/visibility.ts";
import { sum } from "../../views/sum.ts";
import type { RefusedView } from "../../views/views.ts";
import { notReported, survey } from "./survey.ts";

interface Wanted {
  /** The sender to filter by: a function, `function/key`, or "" for all. */
  readonly sender: string;
  /** The `next` cursor of the previous page. */
  readonly after?: string | undefined;
  readonly filter?: RefusedQuery["filter"];
}

/** Counts the cluster's refused sends, and finds the oldest. */
export async function refusedOf(node: LatticeNode, principal: Principal): Promise<RefusedView> {
  const { count, found, ...gaps } = await gatherRefused(node, principal, { sender: "" }, 1);
  return { count, oldest: found[0]?.send, ...gaps };
}

/** Returns the oldest `limit` matching sends, each with the cursor that continues behind it. */
export async function gatherRefused(
  node: LatticeNode,
  principal: Principal,
  { sender, after = "", filter }: Wanted,
  limit: number,
) {
  const visibility = new Visibility(principal, node.registry);
  if (sender.includes("/") && !visibility.seesName(sender)) {
    const { functionName, key } = splitEntityName(sender);
    throw denial(principal, "list", functionName, key);
  }
  const query: RefusedQuery = {
    principal,
    sender,
    after: after === "" ? undefined : placeOf(after),
    filter,
    limit,
  };
  const answers = await survey(node, "refusedSends", [
    JSON.stringify({ ...query, principal: plainPrincipal(principal) }),
  ]);
  const reports = [...answers.values()];
  const found = reports
    .flatMap(({ page }) => page)
    .sort((a, b) => comparePlaces(a.place, b.place))
    // While a partition moves, two nodes may report it.
    .filter(({ place }, at, all) => at === 0 || comparePlaces(place, all[at - 1]!.place) !== 0);
  const covered = sum(reports, ({ partitionCount }) => partitionCount);
  return {
    count: sum(reports, ({ count }) => count),
    hiddenCount: sum(reports, ({ hiddenCount }) => hiddenCount),
    found: found.slice(0, limit).map(({ place, send, kind }) => ({
      cursor: textOf(place),
      send: visibility.refusedSend(send),
      kind,
    })),
    missingPartitions: Math.max(0, node.parts.settings.partitionCount - covered),
    notReported: notReported(node, answers),
  };
}

function textOf({ hybridTime, writer, number, sender }: SendPlace): string {
  return `${hybridTime}-${writer}-${number}-${sender}`;
}

function placeOf(text: string): SendPlace {
  const [, hybridTime, writer, number, sender] =
    /^(\d{1,16})-(\d{1,16})-(\d{1,16})-(.+)$/s.exec(text) ?? [];
  if (sender === undefined) {
    throw new LatticeError(
      "invalid_argument",
      "'after' must be the value of 'next' from an earlier page",
    );
  }
  return { hybridTime: Number(hybridTime), writer: Number(writer), number: Number(number), sender };
}
