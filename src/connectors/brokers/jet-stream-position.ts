/**
 * Represents a source's read position in a JetStream stream, and detects whether unread messages
 * were lost.
 */
import type { StreamInfo } from "@nats-io/jetstream";
import type { Loss } from "../adapter.ts";
import { detailsMark } from "../position.ts";

export interface Position {
  readonly sequence: number;
  /**
   * When the stream was created. A recreated stream of the same name restarts its sequence numbers.
   */
  readonly created: string;
  /** The time of the stream's newest message when it was last read; "" if unknown. */
  readonly newestTime: string;
  /**
   * Gaps up to this sequence number do not count as lost messages, because the stream already had
   * gaps when `start` or `seek` was called.
   */
  readonly gapsUpTo: number;
}

/** The position at which a source starts, or to which it seeks. */
export function positionAt(sequence: number, info: StreamInfo): Position {
  return { sequence, ...identityOf(info), gapsUpTo: hasGaps(info) ? info.state.last_seq : 0 };
}

export function identityOf({
  created,
  state,
}: StreamInfo): Pick<Position, "created" | "newestTime"> {
  return { created, newestTime: state.last_ts };
}

export function hasGaps({ state }: StreamInfo): boolean {
  return state.messages > 0 && state.messages <= state.last_seq - state.first_seq;
}

/**
 * Whether a read position belongs to this stream, rather than to an earlier one of the same name.
 * Comparing `created` is not enough, because a server may report a later value after a restart. So
 * the stream also counts as the same if it already existed at the position's `newestTime`.
 */
export function isSameStream({ created, newestTime }: Position, info: StreamInfo): boolean {
  if (created === info.created) return true;
  const times = [info.created, info.state.first_ts, info.state.last_ts];
  // The times of an empty stream may be zero.
  return times.some((time) => Date.parse(time) > 0 && sortable(time) <= sortable(newestTime));
}

/**
 * Detects a loss from the stream's identity and its first and last sequence: it was replaced,
 * rolled back or trimmed.
 */
export function lossAtEnds(position: Position, info: StreamInfo): Loss | undefined {
  const { first_seq: first, last_seq: last } = info.state;
  const name = `the stream ${info.config.name}`;
  const lastId = String(position.sequence);
  if (!isSameStream(position, info)) return { lost: `${name} was replaced`, lastId };
  if (last < position.sequence) {
    return {
      lost: `${name} was replaced by an older copy, which ends at ${last}`,
      lastId,
      resumeAfter: String(last),
    };
  }
  const count = first - position.sequence - 1;
  if (count <= 0) return undefined;
  return { lost: `${name} was trimmed, and has lost up to ${count} unread messages`, lastId };
}

export function lossInside({ sequence }: Position, { config }: StreamInfo): Loss {
  const why =
    "messages ahead of the source were deleted, or removed by a limit such as max_msgs_per_subject";
  const lastId = String(sequence);
  return { lost: `the stream ${config.name} has gaps: ${why}`, lastId, resumeAfter: lastId };
}

export function textOf({ sequence, created, gapsUpTo, newestTime }: Position): string {
  return `${sequence} ${created}${detailsMark}${gapsUpTo} ${newestTime}`;
}

export function positionFrom(text: string): Position {
  const [plain = "", details = "0"] = text.split(detailsMark);
  const [, sequence, created] = /^(\d+) (\S+)$/.exec(plain) ?? [];
  if (created === undefined) throw new Error("the stored position is not of JetStream: call seek");
  const [gapsUpTo, newestTime = ""] = details.split(" ");
  return { sequence: Number(sequence), created, newestTime, gapsUpTo: Number(gapsUpTo) };
}

/**
 * Strips the trailing "Z" from a server timestamp (UTC, up to nine decimals), so that timestamps
 * sort correctly as strings.
 */
function sortable(time: string): string {
  return time.slice(0, -1);
}
