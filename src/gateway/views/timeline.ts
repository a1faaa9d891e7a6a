/** What happened at 14:03? The histories of the running nodes as one, the oldest moment first. */
import type { HistoryEntry } from "../../runtime/diagnostics/event-history.ts";
import type { Moment } from "../../views/views.ts";
import type { Survey } from "./survey.ts";

const momentsMax = 1_000;

export function timelineOf(histories: Survey<"history">): readonly Moment[] {
  const byAge = [...histories].sort(([, a], [, b]) => a.startedAt - b.startedAt);
  const [eldest, second] = byAge.map(([id]) => id);
  // All nodes see what happens to a member. The one that has seen the most speaks for them, and
  // the next one about that one, which it did not see joining but found.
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
