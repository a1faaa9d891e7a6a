/**
 * Reads other members' clocks from their answers to pings. Besides the regular probes, a new node
 * pings over each new link, because it must know the cluster's time before it makes a timestamp.
 */
import type { NodeId } from "../../model/ids.ts";
import { hybridTicksPerMs } from "../../model/time.ts";
import type { MembershipMessage } from "../../wire/membership-messages.ts";
import type { ClusterClock } from "./cluster-clock.ts";
import type { EffectSink } from "../effects.ts";
import type { MemberTable } from "../member-table.ts";
import type { Sequence } from "../detection/sequence.ts";

interface ClockProbeParts {
  readonly clock: ClusterClock;
  readonly table: MemberTable;
  readonly sequence: Sequence;
  readonly sink: EffectSink;
}

interface Question {
  readonly sequence: number;
  readonly askedAt: number;
}

type ClockAnswer = Pick<
  Extract<MembershipMessage, { readonly type: "ack" }>,
  "sequence" | "clock" | "clockSynchronized"
>;

export class ClockProbes {
  readonly #parts: ClockProbeParts;
  /** The last unanswered ping to each member; bounded by the number of members. */
  readonly #asked = new Map<NodeId, Question>();

  constructor(parts: ClockProbeParts) {
    this.#parts = parts;
  }

  /** Asks a newly linked member for its time, unless this node's clock is already synchronized. */
  meet(node: NodeId, now: number): void {
    const { clock, sequence, sink } = this.#parts;
    if (clock.isSynchronized) return;
    const number = sequence.next();
    this.sent(node, number, now);
    sink.send(node, { type: "ping", sequence: number, target: node, updates: [] });
  }

  /** Records when a ping was sent, so that its answer can serve as a clock reading. */
  sent(node: NodeId, sequence: number, now: number): void {
    this.#asked.set(node, { sequence, askedAt: now });
  }

  answered(from: NodeId, ack: ClockAnswer, now: number): void {
    const question = this.#asked.get(from);
    if (question?.sequence !== ack.sequence) return;
    this.#asked.delete(from);
    const { clock, table, sink } = this.#parts;
    if (ack.clock === 0 || table.live(from) === undefined) return;
    clock.keep((node) => table.live(node) !== undefined);
    const aheadMs = clock.sample(from, {
      readMs: ack.clock / hybridTicksPerMs,
      isSynchronized: ack.clockSynchronized,
      askedAt: question.askedAt,
      answeredAt: now,
    });
    if (aheadMs !== 0) sink.add({ type: "clock-set", aheadMs });
  }

  /** Forgets pings to members that are gone. */
  expire(): void {
    const { table } = this.#parts;
    for (const node of this.#asked.keys()) {
      if (table.live(node) === undefined) this.#asked.delete(node);
    }
  }
}
