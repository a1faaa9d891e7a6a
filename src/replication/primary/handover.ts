/**
 * Handing leadership over (rule 11): to the table's first owner some time after it has come back
 * ("going home"), or to any owner when this process leaves or is not in the table.
 *
 *   idle ──at──▶ draining (no new calls) ──quiet──▶ asked ──higher term──▶ the leadership ends
 *     ▲              │ wait is over                   │ wait is over
 *     └──────────────┴────────────────────────────────┘  nothing changed
 */
import { nodeOf, type NodeId, type ProcessId } from "../../model/ids.ts";
import type { Copy } from "../copy/copy.ts";
import { presentProcesses } from "./owner-changes.ts";
import type { Flow } from "../options.ts";
import type { EffectBuffer } from "../effect-buffer.ts";
import type { Peers } from "../peers.ts";
import type { Leadership } from "./leadership.ts";
import { timing } from "../timing.ts";

export interface HandoverSurroundings {
  readonly peers: Peers;
  readonly table: readonly NodeId[];
  readonly flow: Flow | undefined;
}

/** When this process became primary, and the handovers that preceded it. */
interface Beginning {
  readonly now: number;
  /** The previous primary, if it handed the role to this process. */
  readonly giver: ProcessId | undefined;
  /** When this process last handed over the primary role. */
  readonly gaveAwayAt: number;
}

export class Handover {
  readonly #leadership: Leadership;
  readonly #copy: Copy;
  readonly #startedAt: number;
  readonly #giver: ProcessId | undefined;
  readonly #joinedAt = new Map<ProcessId, number>();
  #phase: "idle" | "draining" | "asked" = "idle";
  #target: ProcessId | undefined;
  #nextTickAt = Infinity;
  #notBefore: number;
  /**
   * Whether this node is leaving, so that the primary role should go to any other owner at once.
   */
  #leaving = false;

  constructor(leadership: Leadership, copy: Copy, { now, giver, gaveAwayAt }: Beginning) {
    this.#leadership = leadership;
    this.#copy = copy;
    this.#startedAt = now;
    this.#giver = giver;
    // This process leads again, so the last target did not get the role, or lost it.
    this.#notBefore = gaveAwayAt + timing.handoverRetryMs;
    this.noteOwners(now);
  }

  /** Whether a handover is in progress. No new calls may run during it. */
  get isUnderWay(): boolean {
    return this.#phase !== "idle";
  }
  /**
   * Whether the target has been asked to take over. The owner set must not change meanwhile, so
   * that the target's copy stays complete.
   */
  get isAsked(): boolean {
    return this.#phase === "asked";
  }
  get nextTickAt(): number {
    return this.#nextTickAt;
  }

  leave(now: number): void {
    this.#leaving = true;
    if (this.#phase === "idle") this.#notBefore = now;
  }

  /** Records when each owner joined the owner set. */
  noteOwners(now: number): void {
    const { processes } = this.#copy.owners;
    for (const process of this.#joinedAt.keys()) {
      if (!processes.includes(process)) this.#joinedAt.delete(process);
    }
    for (const process of processes) {
      if (!this.#joinedAt.has(process)) this.#joinedAt.set(process, now);
    }
  }

  /**
   * Starts, advances or abandons the handover. Call it at `nextTickAt`, and when owners, peers or
   * acknowledgments change.
   */
  step(around: HandoverSurroundings, effects: EffectBuffer, now: number): void {
    if (this.#phase === "idle") this.#plan(around, now);
    if (this.#phase === "idle") return;
    if (now >= this.#nextTickAt) {
      this.#giveUp(now);
      return;
    }
    const target = this.#target!;
    if (this.#phase !== "draining" || !this.#leadership.isQuiet) return;
    if (this.#leadership.ackedBy(target) < this.#copy.position) return;
    this.#phase = "asked";
    this.#nextTickAt = now + timing.handoverWaitMs;
    effects.send(target, { type: "handover", term: this.#leadership.term });
  }

  #plan(around: HandoverSurroundings, now: number): void {
    this.#nextTickAt = Infinity;
    const target = this.#pickTarget(around);
    if (target === undefined) return;
    const dueAt = Math.max(this.#notBefore, this.#dueAt(target, around.table));
    if (now < dueAt) {
      this.#nextTickAt = dueAt;
      return;
    }
    if (around.flow?.mayHandOver(target) === false) return;
    this.#phase = "draining";
    this.#target = target;
    this.#nextTickAt = now + timing.handoverWaitMs;
  }

  #dueAt(target: ProcessId, table: readonly NodeId[]): number {
    if (this.#leaving) return 0;
    // The previous primary's table put the role here. Until the tables agree, it would go back and
    // forth.
    if (target === this.#giver) return this.#startedAt + timing.homeAfterMs;
    if (this.#copy.isEmpty) return this.#startedAt + timing.homeEmptyAfterMs;
    if (!table.includes(nodeOf(this.#leadership.term.process))) return 0;
    return (this.#joinedAt.get(target) ?? Infinity) + timing.homeAfterMs;
  }

  #pickTarget({ peers, table }: HandoverSurroundings): ProcessId | undefined {
    const self = this.#leadership.term.process;
    const { owners } = this.#copy;
    const home = table[0];
    if (!this.#leaving && (home === undefined || home === nodeOf(self))) return undefined;
    const inTable = table.includes(nodeOf(self));
    const candidates =
      this.#leaving || !inTable
        ? [...presentProcesses(table, self, peers), ...owners.processes]
        : presentProcesses(table.slice(0, 1), self, peers);
    const able = candidates.filter(
      (process) =>
        process !== self &&
        owners.processes.includes(process) &&
        peers.reachable(process) &&
        !peers.isLeaving(nodeOf(process)),
    );
    // The first is the one that has prepared for this, so being a moment behind does not rule it out.
    const isClose = (process: ProcessId): boolean =>
      this.#leadership.ackedBy(process) >= this.#copy.committed - 1 ||
      this.#leadership.link(process)?.keepsPace === true;
    return able.find(isClose) ?? able[0];
  }

  #giveUp(now: number): void {
    this.#phase = "idle";
    this.#target = undefined;
    this.#notBefore = now + timing.handoverRetryMs / (this.#leaving ? 10 : 1);
    this.#nextTickAt = this.#notBefore;
  }
}
