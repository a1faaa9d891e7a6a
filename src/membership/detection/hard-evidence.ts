/**
 * Hard evidence: the link to a process was lost without a goodbye, and dialling it again was
 * refused or answered by another process. Nothing of the process is left at its address, so there
 * is no need to wait for probes. Still, two nodes must have seen it, because one may be behind a
 * broken path that refuses connections; and the verdict waits a second, in which a dial may succeed
 * after all.
 *
 * Whoever saw it tells a few others, so that two witnesses learn of each other: some members at
 * random, and some that all witnesses of the same subject choose, the next ones by id.
 */
import type { BootId, NodeId } from "../../model/ids.ts";
import type { Random } from "../../model/random.ts";
import type { EffectSink } from "../effects.ts";
import { isLive, type Member } from "../member.ts";
import type { MemberTable } from "../member-table.ts";
import { shuffle } from "./shuffled-cycle.ts";

/**
 * How a link ended. `goodbye`: the peer said so. `refused`: it was dialled again, and nobody listens
 * there any more. `replaced`: another node answered, or a later boot of this one. `unreachable`:
 * nothing answered at all.
 */
export type LinkEvidence = "goodbye" | "refused" | "replaced" | "unreachable";

const witnessesWanted = 2;
/** One witness is enough in clusters so small that there is hardly a second one. */
const smallClusterMax = 3;
/** Time to dial a process that changed its listener, or a restarted node. */
const delayMs = 1000;
/** After this long, what too few nodes saw is forgotten. */
const lifeMs = 10_000;
/** Members told, half of them chosen by all witnesses alike. */
const audienceCount = 4;

interface Subject {
  readonly node: NodeId;
  readonly boot: BootId;
}

interface Case {
  readonly boot: BootId;
  readonly openedAt: number;
  /** Distinct; no more than wanted are kept. */
  readonly witnesses: NodeId[];
  /** Infinity until enough nodes saw it. */
  dueAt: number;
}

interface EvidenceParts {
  readonly table: MemberTable;
  readonly random: Random;
  readonly sink: EffectSink;
}

export class HardEvidence {
  readonly #parts: EvidenceParts;
  /** At most one for each member of the table. */
  readonly #cases = new Map<NodeId, Case>();

  constructor(parts: EvidenceParts) {
    this.#parts = parts;
  }

  /** This node saw it. */
  testify({ id: node, boot }: Member, now: number): void {
    const { table, sink } = this.#parts;
    this.#add({ node, boot }, table.self.id, now);
    for (const to of this.#audience(node)) sink.send(to, { type: "link-lost", node, boot });
  }

  /** Another node saw it. */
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

  /** Forgets old cases that too few nodes saw. */
  expire(now: number): void {
    for (const [node, known] of this.#cases) if (isStale(known, now)) this.#cases.delete(node);
  }

  get nextDueAt(): number {
    let next = Infinity;
    for (const { dueAt } of this.#cases.values()) next = Math.min(next, dueAt);
    return next;
  }

  /** Ends the cases whose second is over. @returns those of whom nothing was heard meanwhile */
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

/** In the order of the circle of sorted ids, from `subject` on. */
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
