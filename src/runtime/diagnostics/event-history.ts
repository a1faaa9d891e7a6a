/**
 * What has happened to a node lately, for those who look afterwards. A burst is one entry, and no
 * entry has a key or a message: those belong to users.
 */
import type { NodeId, PartitionId } from "../../model/ids.ts";
import type { NodeEvent } from "./node-event.ts";

export interface HistoryEntry {
  readonly type: NodeEvent["type"] | "functions.reloaded";
  /** Whom an event of membership is about. */
  readonly member: NodeId | undefined;
  readonly at: number;
  lastAt: number;
  count: number;
}

export const historyLengthMax = 256;
/** The same again within this time belongs to one burst. */
const burstGapMs = 3_000;

/** These are only found out while somebody reads events, so a history of them would have holes. */
const unsteady: ReadonlySet<NodeEvent["type"]> = new Set([
  "placement.changed",
  "owners.changed",
  "underReplicated.changed",
]);

export class EventHistory {
  /** The oldest first. */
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
    // News of a member stands alone and ends all bursts: what follows has another cause.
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
