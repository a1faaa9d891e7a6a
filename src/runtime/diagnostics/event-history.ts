/**
 * A short history of a node's recent events, for operators. A burst of events is one entry. Entries
 * contain no keys or messages, because those are user data.
 */
import type { NodeId, PartitionId } from "../../model/ids.ts";
import type { NodeEvent } from "./node-event.ts";

export interface HistoryEntry {
  readonly type: NodeEvent["type"] | "functions.reloaded";
  /** The member that a membership event is about. */
  readonly member: NodeId | undefined;
  readonly at: number;
  lastAt: number;
  count: number;
}

export const historyLengthMax = 256;
/** Events of one type that are less than this far apart share one history entry. */
const burstGapMs = 3_000;

/**
 * Event types that the history omits. They are computed only while events have a reader, so their
 * history would have gaps.
 */
const unsteady: ReadonlySet<NodeEvent["type"]> = new Set([
  "placement.changed",
  "owners.changed",
  "underReplicated.changed",
]);

export class EventHistory {
  /** The node's recent events, oldest first. */
  readonly entries: HistoryEntry[] = [];
  /** When this node last took each partition over. */
  readonly takenAt = new Map<PartitionId, number>();

  take(event: NodeEvent): void {
    const { type, at } = event;
    if (unsteady.has(type)) return;
    if (type === "primary.began" && event.term > 1) this.takenAt.set(event.partition, at);
    this.note(type, at, type.startsWith("member.") && "node" in event ? event.node : undefined);
  }

  note(type: HistoryEntry["type"], at: number, member?: NodeId): void {
    // A membership event gets its own entry and ends all bursts, because later events have a new
    // cause.
    const last = this.entries.findLast(
      (entry) => entry.type === type || entry.member !== undefined,
    );
    if (member === undefined && last?.type === type && Math.abs(at - last.lastAt) < burstGapMs) {
      last.lastAt = at;
      last.count += 1;
      return;
    }
    this.entries.push({ type, member, at, lastAt: at, count: 1 });
    if (this.entries.length > historyLengthMax) this.entries.shift();
  }
}
