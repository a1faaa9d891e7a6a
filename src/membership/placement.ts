/**
 * The placement set: the members that partitions are spread over. It differs from the set of live
 * members. Suspects stay in it, and dead members stay for a while, because a pause or a quick
 * restart must not move data; calls skip dead owners anyway. Leaving members are removed at once.
 *
 * Damped members (those that keep crashing) are excluded too, but only while enough others remain
 * for all copies: moving data again is better than having one copy fewer.
 */
import { isLive, type Member } from "./member.ts";
import type { MemberTable } from "./member-table.ts";

/** How long a dead member keeps its partitions, so that a quick restart moves no data. */
const reassignDelayMs = 10_000;

/**
 * The members that partitions are spread over, kept up to date with the member table and the time.
 */
export class PlacementSet {
  readonly #table: MemberTable;
  readonly #replicas: number;
  #members: readonly Member[] = [];
  #version = -1;
  /** When the next dead member drops out of the placement set; Infinity if there is none. */
  #dueAt = Infinity;

  /**
   * Computes the initial set of members that get partitions.
   * @param replicas the number of copies of each partition, the same on all nodes
   */
  constructor(table: MemberTable, replicas: number, now: number) {
    this.#table = table;
    this.#replicas = replicas;
    this.update(now);
  }

  get members(): readonly Member[] {
    return this.#members;
  }

  get dueAt(): number {
    return this.#dueAt;
  }

  /** Recomputes the placement set, and returns whether the placement table changes as a result. */
  update(now: number): boolean {
    if (this.#version === this.#table.version && now < this.#dueAt) return false;
    this.#version = this.#table.version;
    const before = this.#members;
    this.#members = placedMembers(this.#table.members.values(), now, this.#replicas);
    this.#dueAt = nextChangeAt(this.#members);
    return !leadToSameTable(before, this.#members);
  }
}

/**
 * The members that get partitions, sorted by the UTF-16 code units of their ids so that all nodes
 * agree.
 */
export function placedMembers(
  members: Iterable<Member>,
  now: number,
  replicas: number,
): readonly Member[] {
  const placed: Member[] = [];
  const damped: Member[] = [];
  for (const member of members) {
    const recentlyDead = member.status === "dead" && now < member.statusAt + reassignDelayMs;
    if (member.leaving || !(isLive(member) || recentlyDead)) continue;
    (member.damped ? damped : placed).push(member);
  }
  damped.sort((a, b) => a.restarts - b.restarts || byId(a, b));
  placed.push(...damped.slice(0, Math.max(0, replicas - placed.length)));
  return placed.sort(byId);
}

function byId(a: Member, b: Member): number {
  return a.id < b.id ? -1 : a.id > b.id ? 1 : 0;
}

function leadToSameTable(a: readonly Member[], b: readonly Member[]): boolean {
  const isSame = ({ id, zone, weight }: Member, other: Member | undefined): boolean =>
    id === other?.id && zone === other.zone && weight === other.weight;
  return a.length === b.length && a.every((member, index) => isSame(member, b[index]));
}

function nextChangeAt(placed: readonly Member[]): number {
  let next = Infinity;
  for (const { status, statusAt } of placed) {
    if (status === "dead") next = Math.min(next, statusAt + reassignDelayMs);
  }
  return next;
}
