/** Merges the event histories of the running nodes into one timeline, oldest first. */
import type { HistoryEntry } from "../../runtime/diagnostics/event-history.ts";
import type { Moment } from "../../views/views.ts";
import type { Survey } from "./survey.ts";

const momentsMax = 1_000;

export function timelineOf(histories: Survey<"history">): readonly Moment[] {
  const byAge = [...histories].sort(([, a], [, b]) => a.startedAt - b.startedAt);
  const [eldest, second] = byAge.map(([id]) => id);
  // Every node records membership events, so only those of the oldest node are used. Events about
  // that node come from the second oldest, except its joining, which happened earlier.
  const isToldBy = (id: string, { member, type }: HistoryEntry): boolean => {
    if (member === undefined) return true;
    return member === eldest ? id === second && type !== "member.joined" : id === eldest;
  };
  return byAge
    .flatMap(([id, { startedAt, entries }]): Moment[] => [
      { at: startedAt, node: id, type: "node.started", count: 1 },
      ...entries
        .filter((entry) => isToldBy(id, entry))
        .map(({ at, member = id, type, count }) => ({ at, node: member, type, count })),
    ])
    .sort((a, b) => a.at - b.at)
    .slice(-momentsMax);
}
