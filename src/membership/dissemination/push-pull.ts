/**
 * Compares whole member tables, because gossip can die out before it has reached everybody, and
 * because the two sides of a healed partition have much to tell each other. If the digests differ,
 * the nodes exchange records:
 *
 *     A ── digest ───────────▶ B    if the digests are equal, nothing follows
 *     A ◀─ all live members ── B    (in parts; the last asks for a reply)
 *     A ── state ────────────▶ B    A's newer records, and live members that B did not list
 *     A ◀─ state ───────────── B    B's newer records of those members, mainly deaths
 */
import type { NodeId } from "../../model/ids.ts";
import type { MemberUpdate } from "../../wire/membership-messages.ts";
import type { EffectSink } from "../effects.ts";
import { isLive, statementOf, type Member } from "../member.ts";
import type { MemberTable } from "../member-table.ts";
import { splitStatements } from "./statement-size.ts";
import type { Statements } from "../statements.ts";

/**
 * How often the member table is compared with a random member's. It costs one digest if nothing
 * differs.
 */
export const pushPullIntervalMs = 30_000;
/**
 * The maximum number of unfinished member table comparisons that are tracked. Beyond it, the oldest
 * is forgotten. That is harmless: this node may then send that partner records which it already
 * has.
 */
const openCountMax = 16;
/** A request to compare tables with the same member again within this time is ignored. */
const comparePauseMs = 1000;

/**
 * The multiplier of the push/pull interval: `ceil(log2 n − 5) + 1` above 32 members, otherwise 1.
 */
export function pushPullFactor(memberCount: number): number {
  return memberCount <= 32 ? 1 : Math.ceil(Math.log2(memberCount) - 5) + 1;
}

interface PushPullParts {
  readonly table: MemberTable;
  readonly statements: Statements;
  readonly sink: EffectSink;
}

interface Comparison {
  readonly startedAt: number;
  /** The members that the partner has listed so far, in the parts of its member table. */
  readonly named: Set<NodeId>;
}

export class PushPull {
  readonly #parts: PushPullParts;
  readonly #open = new Map<NodeId, Comparison>();
  #nextAt: number;

  constructor(parts: PushPullParts, firstAt: number) {
    this.#parts = parts;
    this.#nextAt = firstAt;
  }

  get dueAt(): number {
    return this.#nextAt;
  }

  beginDue(now: number): void {
    if (now < this.#nextAt) return;
    const { table } = this.#parts;
    this.#nextAt = now + pushPullIntervalMs * pushPullFactor(table.liveCount);
    const partner = table.partnerOrder.next();
    if (partner !== undefined) this.begin(partner, now);
  }

  begin(partner: NodeId, now: number): void {
    const { table, sink } = this.#parts;
    this.#open.delete(partner);
    for (const oldest of this.#open.keys()) {
      if (this.#open.size < openCountMax) break;
      this.#open.delete(oldest);
    }
    this.#open.set(partner, { startedAt: now, named: new Set() });
    sink.send(partner, { type: "digest", digest: table.digest, reply: true });
  }

  /** Whether a comparison of member tables with `partner` began less than `comparePauseMs` ago. */
  isRecent(partner: NodeId, now: number): boolean {
    const open = this.#open.get(partner);
    return open !== undefined && now - open.startedAt < comparePauseMs;
  }

  end(partner: NodeId): void {
    this.#open.delete(partner);
  }

  answer(from: NodeId, digest: number, reply: boolean): void {
    const { table } = this.#parts;
    if (!reply || digest === table.digest) return;
    this.#send(from, [...table.members.values()].filter(isLive), true);
  }

  receive(
    from: NodeId,
    {
      members: rows,
      reply,
    }: { readonly members: readonly MemberUpdate[]; readonly reply: boolean },
    now: number,
  ): void {
    const { table, statements } = this.#parts;
    const named = this.#open.get(from)?.named ?? new Set<NodeId>();
    const better: Member[] = [];
    for (const row of rows) {
      named.add(row.id);
      const known = statements.import(row, from, now);
      if (known !== undefined) better.push(known);
    }
    if (reply) {
      this.end(from);
      for (const member of table.members.values()) {
        if (isLive(member) && !named.has(member.id)) better.push(member);
      }
    }
    if (better.length > 0) this.#send(from, better, false);
  }

  #send(to: NodeId, members: readonly Member[], replyToLast: boolean): void {
    const { table, sink } = this.#parts;
    const rows = members.map((member) => statementOf(member, table.self.id));
    const parts = splitStatements(rows);
    for (const [index, part] of parts.entries()) {
      const reply = replyToLast && index === parts.length - 1;
      sink.send(to, { type: "state", members: part, reply });
    }
  }
}
