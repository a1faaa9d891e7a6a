/**
 * Hard evidence of death: the link to a process was lost without a goodbye, and a redial was
 * refused or answered by another process. The process is no longer at its address, so there is no
 * need to wait for probes. Still, two nodes must witness this, because one may be behind a broken
 * path that refuses connections. The verdict also waits a second, in which a dial may yet succeed.
 *
 * So that witnesses learn of each other, each notifies a few members: some at random, and some that
 * all witnesses choose, namely those that follow the lost node in id order.
 */
import type { BootId, NodeId } from "../../model/ids.ts";
import type { Random } from "../../model/random.ts";
import type { EffectSink } from "../effects.ts";
import { isLive, type Member } from "../member.ts";
import type { MemberTable } from "../member-table.ts";
import { shuffle } from "./shuffled-cycle.ts";

/**
 * How a link ended. `goodbye`: the peer announced it. `refused`: a redial found nothing listening.
 * `replaced`: another node answered, or the same node after a restart. `unreachable`: the redial
 * got no answer at all.
 */
export type LinkEvidence = "goodbye" | "refused" | "replaced" | "unreachable";

const witnessesWanted = 2;
/**
 * In clusters of up to this many members, one node's report of a lost link is enough to declare the
 * peer dead.
 */
const smallClusterMax = 3;
/**
 * How long to wait before declaring a member dead after its link was lost. Meanwhile a redial may
 * still reach it, if it has restarted or is listening again.
 */
const delayMs = 1000;
/**
 * How long a report of a lost link is kept while too few nodes have confirmed it to declare the
 * peer dead.
 */
const lifeMs = 10_000;
/**
 * How many members a node notifies when it finds a peer's process gone. Half of them are chosen by
 * id order, so that different nodes' reports about that peer reach the same members.
 */
const audienceCount = 4;

interface Subject {
  readonly node: NodeId;
  readonly boot: BootId;
}

interface Case {
  readonly boot: BootId;
  readonly openedAt: number;
  /**
   * The distinct nodes that reported losing their link to the member, up to the number needed to
   * declare it dead.
   */
  readonly witnesses: NodeId[];
  /**
   * When the member is to be declared dead. It is Infinity until enough nodes have reported losing
   * their link to it.
   */
  dueAt: number;
}

interface EvidenceParts {
  readonly table: MemberTable;
  readonly random: Random;
  readonly sink: EffectSink;
}

export class HardEvidence {
  readonly #parts: EvidenceParts;
  /** The evidence collected against each member whose link was lost. */
  readonly #cases = new Map<NodeId, Case>();

  constructor(parts: EvidenceParts) {
    this.#parts = parts;
  }

  /**
   * Records that this node found the member's process gone from its address, and notifies a few
   * others.
   */
  testify({ id: node, boot }: Member, now: number): void {
    const { table, sink } = this.#parts;
    this.#add({ node, boot }, table.self.id, now);
    for (const to of this.#audience(node)) sink.send(to, { type: "link-lost", node, boot });
  }

  /** Records the report of `from` that a member's process is gone from its address. */
  hear(from: NodeId, { node, boot }: Subject, now: number): void {
    const { table } = this.#parts;
    const concerns = node !== table.self.id && node !== from;
    // A witness must be a member: strangers and the dead do not count.
    if (!concerns || table.live(from) === undefined || table.live(node)?.boot !== boot) return;
    this.#add({ node, boot }, from, now);
  }

  clear(node: NodeId): void {
    this.#cases.delete(node);
  }

  /** Forgets old reports of lost links that too few nodes have confirmed. */
  expire(now: number): void {
    for (const [node, known] of this.#cases) if (isStale(known, now)) this.#cases.delete(node);
  }

  get nextDueAt(): number {
    let next = Infinity;
    for (const { dueAt } of this.#cases.values()) next = Math.min(next, dueAt);
    return next;
  }

  /**
   * Removes the lost-link reports whose waiting time is over. Returns the members to declare dead:
   * those not heard from since they were first reported.
   */
  takeDue(now: number): readonly NodeId[] {
    const { table } = this.#parts;
    const silent: NodeId[] = [];
    for (const [node, { boot, openedAt, dueAt }] of this.#cases) {
      if (dueAt > now) continue;
      this.#cases.delete(node);
      if (table.live(node)?.boot === boot && table.heardAt(node) <= openedAt) silent.push(node);
    }
    return silent;
  }

  #add({ node, boot }: Subject, witness: NodeId, now: number): void {
    let current = this.#cases.get(node);
    if (current?.boot !== boot || isStale(current, now)) {
      current = { boot, openedAt: now, witnesses: [], dueAt: Infinity };
      this.#cases.set(node, current);
    }
    if (current.dueAt !== Infinity) return;
    if (!current.witnesses.includes(witness)) current.witnesses.push(witness);
    const needed = this.#parts.table.liveCount <= smallClusterMax ? 1 : witnessesWanted;
    if (current.witnesses.length >= needed) current.dueAt = now + delayMs;
  }

  #audience(subject: NodeId): readonly NodeId[] {
    const { table, random } = this.#parts;
    const others: NodeId[] = [];
    for (const member of table.members.values()) {
      if (isLive(member) && member.id !== subject && member.id !== table.self.id) {
        others.push(member.id);
      }
    }
    const audience = new Set(successors(others, subject).slice(0, audienceCount / 2));
    shuffle(others, random);
    for (const node of others) {
      if (audience.size >= audienceCount) break;
      audience.add(node);
    }
    return [...audience];
  }
}

/** The ids in sorted order, starting after `subject` and wrapping around. */
function successors(ids: readonly NodeId[], subject: NodeId): readonly NodeId[] {
  const sorted = ids.toSorted();
  const start = Math.max(
    0,
    sorted.findIndex((id) => id > subject),
  );
  return [...sorted.slice(start), ...sorted.slice(0, start)];
}

function isStale({ openedAt, dueAt }: Case, now: number): boolean {
  return dueAt === Infinity && now - openedAt > lifeMs;
}
