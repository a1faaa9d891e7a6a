/**
 * Passes news on: immediately, then in rounds, and piggybacked on every probe and ack. Rounds go
 * through the members in a fixed cycle rather than at random, so that nobody is left out in small
 * clusters. Only rounds count as retransmissions: a probe may well reach somebody who knows already.
 *
 * Each statement is sent a limited number of times, the least often sent first, so that fresh news
 * never waits behind old. They are kept in tiers by how often they were sent, so that filling a
 * message costs no more than what it takes.
 */
import type { NodeId } from "../../model/ids.ts";
import type { MemberUpdate } from "../../wire/membership-messages.ts";
import type { EffectSink } from "../effects.ts";
import { statementOf } from "../member.ts";
import type { MemberTable } from "../member-table.ts";
import { MessageRoom } from "./statement-size.ts";

/** Pause between rounds while there is news; without news nothing is sent. */
const intervalMs = 200;
/** Members told in one round. */
const fanOut = 3;
/** Statements that wait; beyond it the one sent most often is dropped, and push/pull makes up for it. */
export const newsCountMax = 4096;

/**
 * How often one node sends one piece of news: `4 × ceil(log10(n + 1))`, as in memberlist, but at least
 * `ln n + 9`, because a rumour that everybody tells L times misses about `n × e^−L` members: the first
 * term alone misses somebody in a few percent of all cases at 100 members. That never asks for more
 * than n − 1 times, which reach everybody, since rounds go through the members in a cycle.
 */
export function retransmitLimit(memberCount: number): number {
  const enough = Math.min(memberCount - 1, Math.ceil(Math.log(memberCount) + 9));
  return Math.max(4 * Math.ceil(Math.log10(memberCount + 1)), enough);
}

interface News {
  readonly statement: MemberUpdate;
  readonly sentCount: number;
}

export class Gossip {
  readonly #table: MemberTable;
  readonly #sink: EffectSink;
  /** Index: times sent. */
  readonly #tiers: Map<NodeId, MemberUpdate>[] = [];
  /** One statement for each member. */
  readonly #tierOf = new Map<NodeId, number>();
  #nextAt = -Infinity;

  constructor({ table, sink }: { readonly table: MemberTable; readonly sink: EffectSink }) {
    this.#table = table;
    this.#sink = sink;
  }

  /** Infinity while there is nothing to tell or nobody to tell it to. */
  get dueAt(): number {
    const others = this.#table.liveCount - (this.#table.hasLeft ? 0 : 1);
    return this.#tierOf.size > 0 && others > 0 ? this.#nextAt : Infinity;
  }

  /** Takes news, instead of older about the same member. */
  add(statement: MemberUpdate): void {
    this.#remove(statement.id);
    if (this.#tierOf.size >= newsCountMax) this.#dropMostRepeated();
    this.#place(statement, 0);
  }

  spreadDue(now: number): void {
    if (now < this.dueAt) return;
    this.#nextAt = now + intervalMs;
    this.#tell(fanOut);
  }

  /** Tells as many members at once as it otherwise would over time: this node is about to go. */
  spreadNow(): void {
    this.#tell(this.#sentCountMax);
  }

  /** News for a message to this member that is sent anyway. */
  piggyback(to: NodeId): readonly MemberUpdate[] {
    const accusation = this.#accusationOf(to);
    return withFirst(accusation, this.#fitting(accusation));
  }

  #tell(count: number): void {
    for (const node of this.#table.gossipOrder.take(count)) {
      if (this.#tierOf.size === 0) return;
      const accusation = this.#accusationOf(node);
      const told = this.#fitting(accusation);
      this.#sink.send(node, { type: "gossip", updates: withFirst(accusation, told) });
      for (const { statement, sentCount } of told) {
        this.#remove(statement.id);
        if (sentCount + 1 < this.#sentCountMax) this.#place(statement, sentCount + 1);
      }
    }
  }

  get #sentCountMax(): number {
    return retransmitLimit(Math.max(1, this.#table.liveCount));
  }

  /**
   * A receiver that is held suspect or dead is told so first, so that it can refute (Lifeguard's
   * buddy system).
   */
  #accusationOf(to: NodeId): MemberUpdate | undefined {
    const receiver = this.#table.members.get(to);
    const isAccused = receiver?.status === "suspect" || receiver?.status === "dead";
    return isAccused ? statementOf(receiver, this.#table.self.id) : undefined;
  }

  /** What fits into one message behind `first`. */
  #fitting(first: MemberUpdate | undefined): readonly News[] {
    const room = new MessageRoom();
    if (first !== undefined) room.take(first);
    const fitting: News[] = [];
    for (const [sentCount, statements] of this.#tiers.entries()) {
      for (const statement of statements.values()) {
        if (!room.take(statement)) return fitting;
        fitting.push({ statement, sentCount });
      }
    }
    return fitting;
  }

  #place(statement: MemberUpdate, tier: number): void {
    while (this.#tiers.length <= tier) this.#tiers.push(new Map());
    this.#tiers[tier]?.set(statement.id, statement);
    this.#tierOf.set(statement.id, tier);
  }

  #remove(node: NodeId): void {
    const tier = this.#tierOf.get(node);
    if (tier === undefined) return;
    this.#tierOf.delete(node);
    this.#tiers[tier]?.delete(node);
  }

  #dropMostRepeated(): void {
    const oldest = this.#tiers
      .findLast((tier) => tier.size > 0)
      ?.keys()
      .next();
    if (oldest?.done === false) this.#remove(oldest.value);
  }
}

function withFirst(
  first: MemberUpdate | undefined,
  news: readonly News[],
): readonly MemberUpdate[] {
  const statements = news.map(({ statement }) => statement);
  if (first === undefined) return statements;
  return [first, ...statements.filter(({ id }) => id !== first.id)];
}
