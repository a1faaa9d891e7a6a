/**
 * Spreads membership updates: immediately, then in rounds, and piggybacked on every probe and ack.
 * Rounds go through the members in a fixed cycle rather than at random, so that nobody is left out
 * in small clusters. Only rounds count as retransmissions, because a probe may well reach a member
 * that already has the update.
 *
 * Each update is sent a limited number of times, the least often sent first, so that new updates
 * never wait behind old ones. Updates are grouped by how often they were sent, so the cost of
 * filling a message depends only on how many go into it.
 */
import type { NodeId } from "../../model/ids.ts";
import type { MemberUpdate } from "../../wire/membership-messages.ts";
import type { EffectSink } from "../effects.ts";
import { statementOf } from "../member.ts";
import type { MemberTable } from "../member-table.ts";
import { MessageRoom } from "./statement-size.ts";

/** The interval between gossip rounds. Without news, nothing is sent. */
const intervalMs = 200;
/** How many members receive gossip in one round. */
const fanOut = 3;
/**
 * The maximum number of membership updates queued for gossip. Beyond it, the most often sent one is
 * dropped. The periodic comparison of member tables makes up for the loss.
 */
export const newsCountMax = 4096;

/**
 * How many times a node gossips each membership update, given n members. The base is memberlist's
 * `4 × ceil(log10(n + 1))`, which at 100 members misses someone in a few percent of cases. An
 * update that every node sends L times misses about `n × e^−L` members, so the limit is raised to
 * at least `ln n + 9`. That minimum is capped at n − 1: gossip cycles through the members, so n − 1
 * sends reach them all.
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
  /**
   * The membership updates queued for gossip. The map at index i holds those that have been sent i
   * times.
   */
  readonly #tiers: Map<NodeId, MemberUpdate>[] = [];
  /**
   * How often the queued update about each member has been sent, which is also its index in
   * `#tiers`.
   */
  readonly #tierOf = new Map<NodeId, number>();
  #nextAt = -Infinity;

  constructor({ table, sink }: { readonly table: MemberTable; readonly sink: EffectSink }) {
    this.#table = table;
    this.#sink = sink;
  }

  /** When the next gossip round is due; Infinity without news or without other members. */
  get dueAt(): number {
    const others = this.#table.liveCount - (this.#table.hasLeft ? 0 : 1);
    return this.#tierOf.size > 0 && others > 0 ? this.#nextAt : Infinity;
  }

  /** Queues a membership update for gossip, replacing any older one about the same member. */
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

  /**
   * Sends all retransmissions of the queued membership updates at once, because this node is about
   * to leave.
   */
  spreadNow(): void {
    this.#tell(this.#sentCountMax);
  }

  /**
   * Returns the membership updates to attach to a ping or ack that is going to this member anyway.
   */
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
   * Returns an update saying that `to` is suspected or dead, if this node believes so. It goes
   * first in a message to that member, which can then refute it (Lifeguard's buddy system).
   */
  #accusationOf(to: NodeId): MemberUpdate | undefined {
    const receiver = this.#table.members.get(to);
    const isAccused = receiver?.status === "suspect" || receiver?.status === "dead";
    return isAccused ? statementOf(receiver, this.#table.self.id) : undefined;
  }

  /**
   * Returns the queued membership updates that fit into one message together with `first`, starting
   * with the least often sent.
   */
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
