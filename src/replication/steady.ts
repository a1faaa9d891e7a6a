/**
 * The steady state: the owners follow their primary, and nobody moves (`PartitionState.isSteady`).
 * A commit then takes these three steps, which skip all rules about roles, elections and owners:
 *
 *     primary   commit ─▶ delta ─┐                ┌─▶ acknowledge ─▶ the answer
 *     follower                   └─▶ follow ─▶ ack, or a receipt for many
 *
 * None of them ends the steady state. Every other event goes through all the rules, and then
 * `isSteady` is computed anew.
 */
import type { ProcessId } from "../model/ids.ts";
import type { LogPosition } from "../model/log-position.ts";
import { sameTerm } from "../model/term.ts";
import type { PartitionMessage } from "../wire/replication-messages.ts";
import type { PartitionState } from "./partition-state.ts";

export type Delta = Extract<PartitionMessage, { readonly type: "delta" }>;

/**
 * Rule 3, without the `ack`. The follower and its primary are a majority, so the commit is committed.
 * @returns false, with nothing done, unless this is the next commit of a steady stream, and of one entity
 */
export function follow(s: PartitionState, from: ProcessId, delta: Delta): boolean {
  const { copy } = s;
  const { term, position, commit, sync } = delta;
  if (!s.isSteady || s.leadership !== undefined || from !== s.primary) return false;
  if (copy === undefined || commit === undefined || commit.parts !== undefined) return false;
  if (position !== copy.position + 1 || !sameTerm(copy.synced, term)) return false;
  copy.appendCommitted(commit);
  if (sync) s.disk.ask(copy.at);
  s.isFollowing = true;
  return true;
}

/** Rule 4: a follower holds the stream up to this position. @returns whether that is news */
export function acknowledge(
  { leadership, copy }: PartitionState,
  from: ProcessId,
  { term, position }: LogPosition,
  now: number,
): boolean {
  if (leadership === undefined || copy === undefined) return false;
  const link = sameTerm(leadership.term, term) ? leadership.link(from) : undefined;
  if (link?.ack(position, now) !== true) return false;
  if (link.needsSnapshot(copy.position)) leadership.sendSnapshotByAck(link, now);
  return true;
}

/** Commits what is acknowledged, and answers. Mostly the slower follower's `ack` changes nothing. */
export function advance({ leadership }: PartitionState, position: number, now: number): void {
  if (leadership === undefined) return;
  if (position >= leadership.committed || leadership.waiters.size > 0) leadership.advance(now);
}

/** Reads what the steps above need, to bring it into the cache. The number has no meaning. */
export function prefetch({ leadership, copy, outlet }: PartitionState): number {
  const ofPrimary = leadership === undefined ? 0 : leadership.prefetchStream() + outlet.count;
  return ofPrimary + (copy?.prefetch() ?? 0);
}
