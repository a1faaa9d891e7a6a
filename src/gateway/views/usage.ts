/** Builds the view of the cluster's usage by function and principal. */
import { Tally } from "../../features/usage/tally.ts";
import { isGrantedForPrefix, type Principal } from "../../model/principal.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import type { UsageView } from "../../views/views.ts";
import { notReported, survey } from "./survey.ts";

export async function usageOf(node: LatticeNode, asker: Principal): Promise<UsageView> {
  const reports = [...(await survey(node, "usage"))].filter(([, rows]) => rows !== null);
  const all = new Tally();
  for (const row of reports.flatMap(([, rows]) => rows!)) {
    // A principal's id is often also a key, so seeing it needs the `list` grant.
    const isShown = row.principal === "" || isGrantedForPrefix(asker, "list", row.function, "");
    all.add(row, isShown ? row.principal : "(hidden)");
    if (row.storedBytes > 0) all.of(row.function, "").storedBytes += row.storedBytes;
  }
  return {
    rows: all.rows.sort((a, b) => b.cpuMs - a.cpuMs || b.calls - a.calls),
    notReported: notReported(node, new Map(reports)),
  };
}
