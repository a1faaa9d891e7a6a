/**
 * Indirect probes, in which this node pings a member on another node's behalf. It forwards the ack,
 * or sends a nack if there is none, which shows the requester that its own connections work.
 */
import type { NodeId } from "../../model/ids.ts";
import type { EffectSink } from "../effects.ts";
import type { Gossip } from "../dissemination/gossip.ts";
import type { MemberTable } from "../member-table.ts";
import type { ProbeTiming } from "./probe-timing.ts";
import type { Sequence } from "./sequence.ts";

/**
 * The maximum number of concurrent probes on behalf of other nodes. Further requests get a nack.
 */
export const relayCountMax = 256;

interface Relay {
  readonly asker: NodeId;
  readonly askerSequence: number;
  readonly target: NodeId;
  readonly startedAt: number;
  readonly dueAt: number;
}

interface RelayParts {
  readonly table: MemberTable;
  readonly gossip: Gossip;
  readonly timing: ProbeTiming;
  readonly sequence: Sequence;
  readonly sink: EffectSink;
}

export class IndirectProbes {
  readonly #parts: RelayParts;
  /** The unanswered probes made for other nodes, by the sequence number of this node's ping. */
  readonly #waiting = new Map<number, Relay>();

  constructor(parts: RelayParts) {
    this.#parts = parts;
  }

  get nextDueAt(): number {
    let next = Infinity;
    for (const { dueAt } of this.#waiting.values()) next = Math.min(next, dueAt);
    return next;
  }

  ask(asker: NodeId, askerSequence: number, target: NodeId, now: number): void {
    const { table, gossip, timing, sequence, sink } = this.#parts;
    const cannot = table.live(target) === undefined || target === table.self.id;
    if (cannot || this.#waiting.size >= relayCountMax) {
      sink.send(asker, { type: "nack", sequence: askerSequence });
      return;
    }
    const own = sequence.next();
    const dueAt = now + timing.relayMs;
    this.#waiting.set(own, { asker, askerSequence, target, startedAt: now, dueAt });
    sink.send(target, {
      type: "ping",
      sequence: own,
      target,
      updates: gossip.piggyback(target),
    });
  }

  ack(from: NodeId, sequence: number): void {
    const relay = this.#waiting.get(sequence);
    if (relay?.target !== from) return;
    this.#waiting.delete(sequence);
    this.#answer(relay);
  }

  decideDue(now: number): void {
    const { table, sink } = this.#parts;
    for (const [sequence, relay] of this.#waiting) {
      if (relay.dueAt > now) continue;
      this.#waiting.delete(sequence);
      if (table.heardAt(relay.target) > relay.startedAt) this.#answer(relay);
      else sink.send(relay.asker, { type: "nack", sequence: relay.askerSequence });
    }
  }

  #answer(relay: Relay): void {
    const { gossip, sink } = this.#parts;
    const updates = gossip.piggyback(relay.asker);
    const answer = { sequence: relay.askerSequence, clock: 0, clockSynchronized: false, updates };
    sink.send(relay.asker, { type: "ack", ...answer });
  }
}
