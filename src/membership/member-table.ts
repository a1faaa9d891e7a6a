/**
 * The member table: one record for every known node, including this one, kept until a day after the
 * node died or left. It only stores and counts records; `statements.ts` decides how they change.
 */
import { assert } from "../model/assert.ts";
import type { NodeId } from "../model/ids.ts";
import type { Random } from "../model/random.ts";
import { digestPart, isLive, type Member } from "./member.ts";
import { ShuffledCycle } from "./detection/shuffled-cycle.ts";

/**
 * How long dead and departed members are remembered, to check boot ids and to redial them after a
 * split.
 */
const recordLifeMs = 24 * 60 * 60_000;
/** The maximum number of dead and departed members that are remembered. The oldest go first. */
export const recordCountMax = 10_000;
/** The maximum number of known members, live or dead. Further members are ignored and reported. */
export const memberCountMax = 20_000;

export class MemberTable {
  readonly #selfId: NodeId;
  readonly #members = new Map<NodeId, Member>();
  /** The dead and departed members, in the order in which they got that status. */
  readonly #records = new Set<NodeId>();
  readonly #heardAt = new Map<NodeId, number>();
  /** The order in which the other live members are probed. */
  readonly probeOrder: ShuffledCycle;
  /** The order in which live members are chosen for push/pull and for indirect probes. */
  readonly partnerOrder: ShuffledCycle;
  /**
   * The order in which live members get gossip. It is never reshuffled, so n − 1 consecutive
   * messages reach n − 1 members.
   */
  readonly gossipOrder: ShuffledCycle;
  #liveCount = 0;
  #version = 0;
  #digest = 0;

  constructor(self: Member, random: Random) {
    this.#selfId = self.id;
    this.probeOrder = new ShuffledCycle(random);
    this.partnerOrder = new ShuffledCycle(random);
    this.gossipOrder = new ShuffledCycle(random, { reshuffled: false });
    this.put(self);
  }

  get members(): ReadonlyMap<NodeId, Member> {
    return this.#members;
  }

  get self(): Member {
    const self = this.#members.get(this.#selfId);
    assert(self !== undefined, "a node is in its own member table");
    return self;
  }

  get hasLeft(): boolean {
    return this.self.status === "left";
  }

  /** The number of alive and suspect members, including this node. */
  get liveCount(): number {
    return this.#liveCount;
  }

  get isFull(): boolean {
    return this.#members.size >= memberCountMax;
  }

  /** A counter that increases with every change to the member table. */
  get version(): number {
    return this.#version;
  }

  /**
   * An unsigned 32-bit checksum of the live members' records. If two nodes have equal digests, they
   * need not exchange their tables. Every new link asks for the digest, so it is an
   * order-independent sum that is updated incrementally. A collision hides a difference until
   * either table changes.
   */
  get digest(): number {
    return this.#digest;
  }

  /** Returns the member's record if it is alive or suspect. */
  live(node: NodeId): Member | undefined {
    const member = this.#members.get(node);
    return member !== undefined && isLive(member) ? member : undefined;
  }

  put(member: Member): void {
    const { id } = member;
    const previous = this.#members.get(id);
    const wasLive = previous !== undefined && isLive(previous);
    this.#members.set(id, member);
    this.#version++;
    const removed = previous === undefined ? 0 : digestPart(previous);
    this.#digest = (this.#digest - removed + digestPart(member)) >>> 0;
    if (isLive(member)) {
      this.#records.delete(id);
      if (!wasLive) this.#enter(id);
      return;
    }
    if (wasLive) this.#exit(id);
    if (previous?.status !== member.status) this.#records.delete(id);
    this.#records.add(id);
    if (this.#records.size > recordCountMax) this.#forgetOldest();
  }

  /**
   * Records that a frame from the member has arrived. It runs for every frame, in constant time.
   */
  hear(node: NodeId, now: number): void {
    if (this.#members.has(node)) this.#heardAt.set(node, now);
  }

  /** When a frame last arrived from `node`, in milliseconds; −Infinity if none has. */
  heardAt(node: NodeId): number {
    return this.#heardAt.get(node) ?? -Infinity;
  }

  /** Forgets members that died or left more than a day ago. */
  expire(now: number): void {
    for (const node of this.#records) {
      const member = this.#members.get(node);
      if (member === undefined || now - member.statusAt < recordLifeMs) return;
      this.#forget(node);
    }
  }

  #enter(node: NodeId): void {
    this.#liveCount++;
    if (node === this.#selfId) return;
    this.probeOrder.add(node);
    this.partnerOrder.add(node);
    this.gossipOrder.add(node);
  }

  #exit(node: NodeId): void {
    this.#liveCount--;
    this.probeOrder.remove(node);
    this.partnerOrder.remove(node);
    this.gossipOrder.remove(node);
  }

  #forgetOldest(): void {
    for (const node of this.#records) {
      if (node === this.#selfId) continue;
      this.#forget(node);
      return;
    }
  }

  #forget(node: NodeId): void {
    if (node === this.#selfId) return;
    this.#records.delete(node);
    this.#members.delete(node);
    this.#heardAt.delete(node);
    this.#version++;
  }
}
