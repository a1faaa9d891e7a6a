/**
 * Merges updates about members, from other nodes and from this node's probes, into the member
 * table.
 * The update with the higher precedence wins, and changes are gossiped. `i` is the incarnation.
 *
 *                 suspect(≥ i)               timeout, or hard evidence
 *     alive(i) ───────────────▶ suspect(i) ─────────────────────────────────▶ dead(i)
 *        ▲  ▲                       │                                            │
 *        │  └──── alive(> i) ───────┘ the member refuted                         │
 *        └─────── alive(> i) ────────────────────────────────────────────────────┘
 *     left(i), announced by the member itself, is final: it can return only by restarting.
 *     gone, declared by an operator for a dead or departed member, is final too, and irrefutable.
 */
import type { BootId, NodeId } from "../model/ids.ts";
import type { MemberIdentity, MemberUpdate } from "../wire/membership-messages.ts";
import type { EffectSink } from "./effects.ts";
import type { HardEvidence } from "./detection/hard-evidence.ts";
import {
  firstStatement,
  isLive,
  isSound,
  looksDifferent,
  statementOf,
  type Member,
} from "./member.ts";
import type { ProbeTiming } from "./detection/probe-timing.ts";
import { compareIncarnations, comparePrecedence, refutationsMax } from "./precedence.ts";
import { sameDamping, type FlapDamping } from "./flap-damping.ts";
import type { Gossip } from "./dissemination/gossip.ts";
import type { MemberTable } from "./member-table.ts";
import type { Suspicions } from "./detection/suspicions.ts";

interface StatementParts {
  readonly table: MemberTable;
  readonly suspicions: Suspicions;
  readonly evidence: HardEvidence;
  readonly gossip: Gossip;
  readonly timing: ProbeTiming;
  readonly damping: FlapDamping;
  readonly sink: EffectSink;
}

export class Statements {
  readonly #parts: StatementParts;
  #outdated = false;
  #isForgotten = false;

  constructor(parts: StatementParts) {
    this.#parts = parts;
  }

  /** Applies a membership update that arrived by gossip, or attached to a ping or ack. */
  hear(statement: MemberUpdate, sender: NodeId, now: number): void {
    if (!this.#check(statement, sender)) return;
    this.#merge(attested(statement), now);
  }

  /**
   * Applies a row of another node's member table. A "dead" row may be old or mistaken, so it is
   * treated as "suspect". If the member was considered alive, it is notified so that it can refute
   * the suspicion. Deaths of unknown members are ignored, as their records may have expired here.
   * Returns the local record of the member if it overrides the row, so that it can be sent back.
   */
  import(row: MemberUpdate, sender: NodeId, now: number): Member | undefined {
    if (!this.#check(row, sender)) return undefined;
    const { table, sink } = this.#parts;
    const statement = attested(row);
    const known = table.members.get(row.id);
    if (known === undefined && !isLive(statement)) return undefined;
    const better =
      known !== undefined && comparePrecedence(known, statement) > 0 ? known : undefined;
    if (statement.status !== "dead" || row.id === table.self.id) {
      this.#merge(statement, now);
      return better;
    }
    const accusation: MemberUpdate = { ...statement, status: "suspect" };
    const isNews = known?.status === "alive" && comparePrecedence(accusation, known) > 0;
    this.#merge(accusation, now);
    if (isNews) sink.send(row.id, { type: "gossip", updates: [accusation] });
    return better;
  }

  /** Records and spreads this node's own verdict that a member is suspect or dead. */
  declare(node: NodeId, status: "suspect" | "dead", now: number): void {
    const { table } = this.#parts;
    const member = table.live(node);
    if (member === undefined || node === table.self.id) return;
    const from = table.self.id;
    this.#merge({ ...statementOf(member, from), status, from }, now);
  }

  /**
   * Records and spreads an operator's declaration that a dead or departed member will not return.
   */
  declareGone(member: MemberUpdate, now: number): void {
    const from = this.#parts.table.self.id;
    const incarnation = { refutations: refutationsMax, status: "gone" } as const;
    const statement = { ...member, ...incarnation, from };
    this.#merge(statement, now);
    // If this is a repetition, it is meant for the nodes that have started since.
    this.#parts.gossip.add(statement);
  }

  /**
   * Handles a completed handshake, which shows that the peer is alive. Only the peer may raise its
   * incarnation, so if it is recorded as suspect or dead, it is sent that record to refute. It is
   * also sent this node's count of its restarts, which it may not know.
   */
  meet(peer: MemberIdentity, now: number): void {
    const { table, sink } = this.#parts;
    const { id } = peer;
    const met = firstStatement(peer, table.self.id);
    if (!this.#check(met, id)) return;
    if (table.members.get(id)?.boot !== peer.boot) this.#merge(met, now);
    const known = table.members.get(id);
    if (known?.boot !== peer.boot) return;
    const isDoubted = known.status === "suspect" || known.status === "dead";
    const isCounted = known.restarts > 0 && known.refutations === 0;
    if (isDoubted || isCounted) {
      sink.send(id, { type: "gossip", updates: [statementOf(known, table.self.id)] });
    }
  }

  /** Changes this node's own member record, and announces it under a new incarnation. */
  announce(
    change: Partial<Pick<Member, "status" | "leaving" | "restarts" | "damped">>,
    now: number,
  ): void {
    const { self } = this.#parts.table;
    this.#replaceSelf({ ...self, ...change, refutations: self.refutations + 1 }, now);
  }

  #check(statement: MemberUpdate, sender: NodeId): boolean {
    if (isSound(statement)) return true;
    this.#parts.sink.add({ type: "malformed", from: sender, node: statement.id.slice(0, 128) });
    return false;
  }

  #merge(statement: MemberUpdate, now: number): void {
    const { table, suspicions, gossip, sink } = this.#parts;
    if (statement.id === table.self.id) {
      this.#hearAboutSelf(statement, now);
      return;
    }
    const known = table.members.get(statement.id);
    if (known === undefined) {
      if (table.isFull) sink.add({ type: "table-full", node: statement.id });
      else this.#record(statement, undefined, now);
      return;
    }
    const order = comparePrecedence(statement, known);
    if (order > 0) this.#record(statement, known, now);
    const confirms = order === 0 && statement.status === "suspect";
    if (confirms && suspicions.confirm(statement.id, statement.from)) gossip.add(statement);
  }

  #record(heard: MemberUpdate, known: Member | undefined, now: number): void {
    const { table, suspicions, evidence, damping, gossip, sink } = this.#parts;
    const statement = damping.counted(heard, known, now);
    const sameStatus = known?.boot === statement.boot && known.status === statement.status;
    const member = { ...statement, statusAt: sameStatus ? known.statusAt : now };
    table.put(member);
    if (member.status === "suspect") {
      suspicions.start(member.id, statement.from, table.liveCount, now);
    } else {
      // Whether the member is alive again or dead, the suspicion and the evidence are obsolete.
      suspicions.clear(member.id);
      evidence.clear(member.id);
    }
    gossip.add(statement);
    if (known === undefined || looksDifferent(known, member)) {
      sink.add({ type: "member-changed", member, previous: known });
    }
  }

  #hearAboutSelf(statement: MemberUpdate, now: number): void {
    const { table, gossip } = this.#parts;
    const { self } = table;
    if (statement.boot > self.boot) {
      this.#hearOfLater(statement.boot);
      return;
    }
    // Once this node has left, nothing said about this boot matters; an earlier boot is not this
    // process.
    if (self.status === "left") return;
    if (statement.boot === self.boot && statement.status === "gone") {
      this.#hearOfEnd(statement.from);
      return;
    }
    if (this.#answersForDamping(statement, now)) return;
    const order = compareIncarnations(statement, self);
    const accused = statement.status !== "alive";
    if (order < 0) {
      // The sender has not heard of this incarnation yet.
      if (statement.boot === self.boot ? accused : isLive(statement)) {
        gossip.add(statementOf(self, self.id));
      }
      return;
    }
    if (order === 0 && !accused) return;
    this.#refute(statement, now);
  }

  /**
   * Learns this node's restart count from a membership update about this node. If the resulting
   * flap damping state is new, announces it and returns true. Announces nothing if the update must
   * be refuted, because the refutation will carry that state.
   */
  #answersForDamping(statement: MemberUpdate, now: number): boolean {
    const { table, damping } = this.#parts;
    const { self } = table;
    if (statement.boot !== self.boot) return false;
    damping.learn(statement.restarts, now);
    const order = compareIncarnations(statement, self);
    if (order > 0 || (order === 0 && statement.status !== "alive")) return false;
    const state = damping.at(now);
    if (sameDamping(self, state) && (order < 0 || sameDamping(statement, state))) return false;
    this.announce(state, now);
    return true;
  }

  /** Reports, once, that a later process with this node's id exists. */
  #hearOfLater(boot: BootId): void {
    if (!this.#outdated) this.#parts.sink.add({ type: "outdated", boot });
    this.#outdated = true;
  }

  /** Reports, once, that an operator on node `by` has declared this process permanently gone. */
  #hearOfEnd(by: NodeId): void {
    if (!this.#isForgotten) this.#parts.sink.add({ type: "forgotten", by });
    this.#isForgotten = true;
  }

  #refute(accusation: MemberUpdate, now: number): void {
    const { table, timing, damping, sink } = this.#parts;
    const refutations = accusation.refutations + 1;
    timing.changeHealth(1);
    sink.add({ type: "refuted", refutations, accuser: accusation.from });
    this.#replaceSelf({ ...table.self, ...damping.at(now), refutations }, now);
  }

  #replaceSelf(next: Member, now: number): void {
    const { table, gossip, sink } = this.#parts;
    const previous = table.self;
    const member = next.status === previous.status ? next : { ...next, statusAt: now };
    table.put(member);
    gossip.add(statementOf(member, member.id));
    if (looksDifferent(previous, member)) {
      sink.add({ type: "member-changed", member, previous });
    }
  }
}

/**
 * Turns "left" into "dead" unless the member said it itself: no node can leave on another's behalf.
 */
function attested(statement: MemberUpdate): MemberUpdate {
  if (statement.status !== "left" || statement.from === statement.id) return statement;
  return { ...statement, status: "dead" };
}
