/**
 * Probes one member at a time: pings it, asks helpers to ping it if it does not answer in time, and
 * accuses it of having failed if nobody gets an answer (SWIM, Das et al. 2002, §3.1, with
 * Lifeguard's nacks). Helpers are useful even over streams, which lose no packets, because paths
 * break and sockets get stuck.
 *
 *     start ── timeoutAt: ask helpers ── verdictAt: accuse
 *       └───────── any frame of the target since the start: success ─────────┘
 *
 * Probes alternate between a round-robin over all members and a few members that this node watches.
 * With round-robin alone, a silent failure among a hundred nodes can go unprobed for many seconds.
 * So every member is also watched by a fixed few: its predecessors on a circle of hashed ids. The
 * ids are hashed because nodes with consecutive ids are often in the same rack, and fail together.
 */
import type { NodeId } from "../../model/ids.ts";
import type { ClockProbes } from "../clock/clock-probes.ts";
import type { EffectSink } from "../effects.ts";
import type { Gossip } from "../dissemination/gossip.ts";
import { hashText } from "../../model/hash-text.ts";
import { isLive } from "../member.ts";
import type { MemberTable } from "../member-table.ts";
import type { ProbeTiming } from "./probe-timing.ts";
import type { Sequence } from "./sequence.ts";
import type { Statements } from "../statements.ts";

/**
 * How many members are asked to probe on this node's behalf. Each costs four messages per failed
 * probe.
 */
const helperCount = 3;
/**
 * How many fixed members each node probes regularly. Every member is thus probed by this many
 * others within `2 × watchedCount` probe intervals. Three are enough for one node to suspect a
 * failure and two to confirm it; with fewer, quick confirmation is left to chance.
 */
const watchedCount = 3;

interface Probe {
  readonly target: NodeId;
  readonly boot: number;
  readonly sequence: number;
  readonly startedAt: number;
  readonly timeoutMs: number;
  helperCount: number;
  nackCount: number;
  askedHelpers: boolean;
  verdictAt: number;
}

interface ProberParts {
  readonly table: MemberTable;
  readonly statements: Statements;
  readonly gossip: Gossip;
  readonly timing: ProbeTiming;
  readonly sequence: Sequence;
  readonly clockProbes: ClockProbes;
  readonly sink: EffectSink;
}

export class Prober {
  readonly #parts: ProberParts;
  /**
   * The members to probe out of turn because their connection was lost. Bounded by the size of the
   * member table.
   */
  readonly #urgent = new Set<NodeId>();
  #current: Probe | undefined;
  #nextAt: number;
  /** How many probes have gone to the members in `#watched`. It selects which of them is next. */
  #watchCount = 0;
  #watched: readonly NodeId[] = [];
  #watchedVersion = -1;
  #isTurnOfWatched = false;

  constructor(parts: ProberParts, firstAt: number) {
    this.#parts = parts;
    this.#nextAt = firstAt;
  }

  /**
   * When the current probe's direct or indirect ping times out; `Infinity` if no probe is running.
   */
  get verdictDueAt(): number {
    const probe = this.#current;
    if (probe === undefined) return Infinity;
    return probe.askedHelpers ? probe.verdictAt : probe.startedAt + probe.timeoutMs;
  }

  /** When the next probe starts; Infinity while one runs. */
  get startDueAt(): number {
    return this.#current === undefined ? this.#nextAt : Infinity;
  }

  urge(node: NodeId): void {
    this.#urgent.add(node);
  }

  startDue(now: number): void {
    if (now < this.startDueAt) return;
    const { table, timing, gossip, sequence, clockProbes, sink } = this.#parts;
    this.#nextAt = now + timing.periodMs;
    const target = this.#nextTarget();
    const member = target === undefined ? undefined : table.live(target);
    if (member === undefined) return;
    const { timeoutMs } = timing;
    const probe: Probe = {
      target: member.id,
      boot: member.boot,
      sequence: sequence.next(),
      startedAt: now,
      timeoutMs,
      helperCount: 0,
      nackCount: 0,
      askedHelpers: false,
      // Helpers get as long as the target had.
      verdictAt: now + Math.max(timing.periodMs, 2 * timeoutMs),
    };
    this.#current = probe;
    clockProbes.sent(member.id, probe.sequence, now);
    sink.send(member.id, {
      type: "ping",
      sequence: probe.sequence,
      target: member.id,
      updates: gossip.piggyback(member.id),
    });
  }

  /**
   * Handles an ack, sent directly or relayed by another member. If it matches the current probe,
   * the probe succeeds.
   */
  ack(from: NodeId, sequence: number, now: number): void {
    const probe = this.#current;
    if (probe?.sequence !== sequence) return;
    if (from === probe.target) this.#parts.timing.answered(now - probe.startedAt);
    else if (this.#parts.table.heardAt(probe.target) <= probe.startedAt) {
      this.#parts.sink.add({ type: "link-doubtful", node: probe.target });
    }
    this.#succeed(probe, now);
  }

  nack(sequence: number): void {
    if (this.#current?.sequence === sequence) this.#current.nackCount++;
  }

  decideDue(now: number): void {
    const probe = this.#current;
    if (probe === undefined || now < this.verdictDueAt) return;
    const { table, timing, statements } = this.#parts;
    if (table.live(probe.target)?.boot !== probe.boot) {
      this.#end(probe, now);
    } else if (table.heardAt(probe.target) > probe.startedAt) {
      this.#succeed(probe, now);
    } else if (!probe.askedHelpers) {
      this.#askHelpers(probe, now);
    } else {
      this.#end(probe, now);
      // If every helper says that it cannot reach the target either, the fault is not this node's.
      const isCleared = probe.helperCount > 0 && probe.nackCount >= probe.helperCount;
      if (!isCleared) timing.changeHealth(1);
      statements.declare(probe.target, "suspect", now);
    }
  }

  #nextTarget(): NodeId | undefined {
    const { table } = this.#parts;
    for (const node of this.#urgent) {
      this.#urgent.delete(node);
      if (table.live(node) !== undefined) return node;
    }
    this.#isTurnOfWatched = !this.#isTurnOfWatched;
    return this.#isTurnOfWatched ? this.#nextWatched() : table.probeOrder.next();
  }

  #nextWatched(): NodeId | undefined {
    const { table } = this.#parts;
    if (this.#watchedVersion !== table.version) {
      this.#watchedVersion = table.version;
      const living = [...table.members.values()].filter(isLive).map(({ id }) => id);
      this.#watched = watchedBy(table.self.id, living);
    }
    return this.#watched[this.#watchCount++ % this.#watched.length];
  }

  #askHelpers(probe: Probe, now: number): void {
    const { table, gossip, sink } = this.#parts;
    const { target, sequence } = probe;
    const wanted = Math.max(0, Math.min(helperCount, table.liveCount - 2));
    // One more than wanted, in case the target itself is among them.
    const helpers = table.partnerOrder.take(wanted + 1).filter((node) => node !== target);
    for (const helper of helpers.slice(0, wanted)) {
      const updates = gossip.piggyback(helper);
      sink.send(helper, { type: "ping-request", sequence, target, updates });
      probe.helperCount++;
    }
    probe.askedHelpers = true;
    // After a stall of this process the verdict may be overdue; helpers get their time all the same.
    probe.verdictAt = Math.max(probe.verdictAt, now + probe.timeoutMs);
  }

  #succeed(probe: Probe, now: number): void {
    this.#parts.timing.changeHealth(-1);
    this.#end(probe, now);
  }

  #end(probe: Probe, now: number): void {
    this.#current = undefined;
    this.#nextAt = Math.max(now, probe.startedAt + this.#parts.timing.periodMs);
  }
}

/**
 * The members that `self` probes regularly: its next few successors on the circle of hashed ids.
 * `self` need not be among the `others`.
 */
export function watchedBy(self: NodeId, others: Iterable<NodeId>): readonly NodeId[] {
  const own = hashText(self);
  const placed: { readonly id: NodeId; readonly distance: number }[] = [];
  for (const id of others) {
    if (id !== self) placed.push({ id, distance: (hashText(id) - own) >>> 0 });
  }
  placed.sort((a, b) => a.distance - b.distance || (a.id < b.id ? -1 : 1));
  return placed.slice(0, watchedCount).map(({ id }) => id);
}
