/** Names the nodes that are not in the cluster because their settings or protocols differ. */
import type { Finding } from "../../views/views.ts";
import type { Survey } from "./survey.ts";

/** A node that was met so recently may still be running. After that, it is only a warning. */
const runningMs = 60_000;
const namedMax = 5;

export function misfitFindingsOf(reports: Survey<"misfits">): readonly Finding[] {
  const all = [...reports].flatMap(([by, misfits]) => misfits.map((one) => ({ by, ...one })));
  const latest = all.toSorted((a, b) => a.agoMs - b.agoMs)[0];
  if (latest === undefined) return [];
  const ids = new Map<string, string | undefined>();
  for (const { address, node } of all) ids.set(address, node ?? ids.get(address));
  const names = [...ids].map(([address, id]) => (id ? `${id} at ${address}` : address)).sort();
  const more = names.length > namedMax ? ` and ${names.length - namedMax} more` : "";
  const told = `${latest.node ?? latest.by} was told "${latest.message}"`;
  return [
    {
      ...(latest.agoMs < runningMs ? { isGood: false } : { isGood: true, isWarning: true }),
      what: `nodes with other settings, another protocol or a cluster of their own are not in this cluster: ${names.slice(0, namedMax).join(", ")}${more}; ${told}`,
      advice:
        "restart them with this cluster's settings and version; if they have formed a cluster of their own, export its data first",
    },
  ];
}
