/**
 * Anti-entropy (rule 3): the primary and its followers sum up their copies at one position, and a
 * follower that differs asks for a full snapshot. If the primary cannot state its sums at once,
 * because the partition is busy or large, it first names the position in its stream:
 *
 *     primary    delta p, compare p, delta p+1, …  sums in slices  ─▶ digest p
 *     follower            └─▶ sums in slices ────────────────────────▶ equal?
 */
import type { ProcessId } from "../model/ids.ts";
import { sameTerm } from "../model/term.ts";
import type { PartitionMessage } from "../wire/replication-messages.ts";
import type { Copy } from "./copy/copy.ts";
import {
  answersStale,
  catchUpWithTail,
  learnCommitted,
  replaceCopy,
  tellSynced,
} from "./following.ts";
import type { Checksum } from "./keys/checksum.ts";
import type { Comparison, PartitionState } from "./partition-state.ts";
import { tellKept } from "./primary/leading.ts";
import type { Leadership } from "./primary/leadership.ts";
import { timing } from "./timing.ts";

type Message<T extends PartitionMessage["type"]> = Extract<PartitionMessage, { type: T }>;

/**
 * The pause between two slices, which leaves most of the time to calls, and between two looks at a
 * position that is not committed yet.
 */
const pauseMs = { summing: 20, waiting: 50 };

/** Begins a comparison at the primary's newest position, unless one is under way. */
export function compare(s: PartitionState, share: number | undefined, now: number): void {
  const { leadership, copy } = s;
  if (leadership === undefined || copy === undefined || underWay(s) !== undefined) return;
  const { position } = copy;
  const links = leadership.links().filter(({ acked, sent }) => acked >= 0 && sent === position);
  leadership.endTails();
  if (links.length === 0) return;
  begin(s, copy, share, now);
  stepComparison(s, now);
  if (s.comparison === undefined) return;
  const message = { type: "compare", term: leadership.term, position, share } as const;
  for (const { process } of links) s.effects.send(process, message);
}

export function onCompare(
  s: PartitionState,
  { term, position, share }: Message<"compare">,
  now: number,
): void {
  const { copy } = s;
  if (s.leadership !== undefined || copy === undefined || !sameTerm(copy.synced, term)) return;
  // A follower that is slower than its primary finishes the last comparison instead.
  if (copy.position !== position || underWay(s)?.expected !== undefined) return;
  if (catchUpWithTail(s, now)) begin(s, copy, share, now);
}

export function onDigest(
  s: PartitionState,
  from: ProcessId,
  message: Message<"digest">,
  now: number,
): void {
  const { term, position, content } = message;
  if (answersStale(s, from, term)) return;
  const { copy } = s;
  if (s.leadership !== undefined || copy === undefined || !sameTerm(copy.synced, term)) return;
  s.isFollowing = true;
  // The primary does not ask twice, and the first report may have been lost.
  tellSynced(s);
  // Digests are of committed positions: a follower that missed the commit learns of it here.
  learnCommitted(s, Math.min(position, copy.position) + 1, now);
  let comparison = underWay(s);
  if (comparison?.expected !== undefined) return;
  if (comparison?.checksum.position !== position) {
    if (!standsAt(copy, position) || !catchUpWithTail(s, now)) return;
    comparison = begin(s, copy, content?.share, now);
  }
  comparison.expected = message;
  stepComparison(s, now);
}

function standsAt(copy: Copy, position: number): boolean {
  return copy.position === position && copy.logLength === 0;
}

/** Sums up one slice. After the last, a primary sends its digest, and a follower judges its copy. */
export function stepComparison(s: PartitionState, now: number): void {
  const comparison = underWay(s);
  // A step that throws ends the comparison.
  s.comparison = undefined;
  if (comparison === undefined) return;
  const { checksum, expected, beganAt } = comparison;
  checksum.step(s.sliceKeys);
  const { phase } = checksum;
  if (phase === "waiting" && now - beganAt >= timing.standstillMs) return s.copy!.dropChecksum();
  if (phase === "done" && s.leadership !== undefined) return sendDigest(s, s.leadership, checksum);
  if (phase === "done" && expected !== undefined) return judge(s, checksum, expected, now);
  comparison.dueAt = phase === "done" ? Infinity : now + pauseMs[phase];
  s.comparison = comparison;
}

function begin(s: PartitionState, copy: Copy, share: number | undefined, now: number): Comparison {
  const checksum = copy.beginChecksum(share);
  return (s.comparison = { checksum, beganAt: now, dueAt: now, expected: undefined });
}

/** The comparison that has begun, unless an image or a new term has ended it. */
function underWay({ comparison, copy }: PartitionState): Comparison | undefined {
  return comparison?.checksum === copy?.upkeep.checksum ? comparison : undefined;
}

/** Also reminds the followers which replaced owner sets no longer count, and what is kept. */
function sendDigest(s: PartitionState, leadership: Leadership, checksum: Checksum): void {
  const { position, digest, share, contentSum: sum } = checksum;
  const content = sum === undefined ? undefined : { share: share!, sum };
  const message = { type: "digest", term: leadership.term, position, digest, content } as const;
  for (const { process, acked, sent } of leadership.links()) {
    if (acked < 0 || sent < position) continue;
    s.effects.send(process, message);
    leadership.tellSetsDropped(process);
  }
  tellKept(s);
}

function judge(s: PartitionState, own: Checksum, expected: Message<"digest">, now: number): void {
  const { term, position, digest, content } = expected;
  const hasSums = own.contentSum !== undefined && own.share === content?.share;
  if (own.digest === digest && (!hasSums || own.contentSum === content?.sum)) return;
  replaceCopy(s, term.process, { type: "diverged", primary: term.process, position }, now);
}
