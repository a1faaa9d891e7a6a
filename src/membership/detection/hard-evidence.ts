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
 * `replaced`: another node answered, or a later boot of the same node. `unreachable`: the redial
 * got no answer at all.
 */
export type LinkEvidence = "goodbye" | "refused" | "replaced" | "unreachable";

const witnessesWanted = 2;
/**
 * In clusters of up to this many members, one witness of a lost link is enough to declare a death.
 */
const smallClusterMax = 3;
/**
 * How long a death verdict waits, so that a restarted node or a new listener can still be dialled.
 */
const delayMs = 1000;
/** How long a report of a lost link is kept while it has too few witnesses. */
const lifeMs = 10_000;
/**
 * How many members a witness notifies of a lost link. Half of them are the same for all witnesses.
 */
const audienceCount = 4;

interface Subject {
  readonly node: NodeId;
  readonly boot: BootId;
}

interface Case {
  readonly boot: BootId;
  readonly openedAt: number;
  /** The distinct nodes that reported the lost link, up to the number that a verdict needs. */
  readonly witnesses: NodeId[];
  /** When the death verdict is due; Infinity until there are enough witnesses. */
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

  /** Forgets old reports of lost links that have too few witnesses. */
  expire(now: number): void {
    for (const [node, known] of this.#cases) if (isStale(known, now)) this.#cases.delete(node);
  }

  get nextDueAt(): number {
    let next = Infinity;
    for (const { dueAt } of this.#cases.values()) next = Math.min(next, dueAt);
    return next;
  }

  /**
   * Removes the evidence whose verdict is due, and returns the accused members that have stayed
   * silent.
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
