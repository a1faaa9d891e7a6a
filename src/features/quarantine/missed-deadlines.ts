/**
 * Tracks sends, timers and tasks whose handler keeps missing its deadline. They are retried forever
 * and have no caller to notice, so they are reported to operators.
 */
import type { Clock } from "../../platform/platform.ts";
import { outboxSender } from "../../runtime/outbox/outbox-caller.ts";
import type { TurnOutcome } from "../../runtime/turns/ports.ts";
import { isUnattended } from "../../runtime/turns/turn-request.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { CallName } from "./quarantine-table.ts";

/** A call is reported after this many consecutive missed deadlines. */
const missesMin = 3;
const overrunsMax = 256;
/**
 * A call that has not been retried for this long is assumed to have been cancelled or moved to
 * another node. The value exceeds the longest retry delay.
 */
const silenceMs = 30_000;

export interface Overrun extends CallName {
  readonly kind: "send" | "timer" | "task";
  /** The key whose outbox holds the send. */
  readonly sender?: string | undefined;
  readonly missCount: number;
  /** The time since the last missed deadline. */
  readonly sinceMissMs?: number;
  readonly deadlineMs: number;
}

interface Known {
  readonly overrun: Overrun;
  readonly missedAt: number;
  readonly staleAt: number;
}

export class MissedDeadlines {
  readonly #clock: Clock;
  /** The calls that missed their deadline, by turn label, with the most recent last. */
  readonly #known = new Map<string, Known>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The sends and timers on this node that keep missing their deadline. */
  get all(): readonly Overrun[] {
    const now = this.#clock.now();
    return [...this.#known.values()]
      .filter(({ overrun, staleAt }) => overrun.missCount >= missesMin && staleAt > now)
      .map(({ overrun, missedAt }) => ({ ...overrun, sinceMissMs: Math.round(now - missedAt) }));
  }

  ended(turn: Turn, outcome: TurnOutcome): void {
    if (!isUnattended(turn.request) || !turn.hasRun) return;
    const error = outcome.type === "failed" ? outcome.error : undefined;
    if (error?.code === "deadline_exceeded") this.#missed(turn);
    else if (this.#known.size > 0 && error?.retryable !== true) this.#known.delete(turn.label);
  }

  #missed({ label, request, operation }: Turn): void {
    const now = this.#clock.now();
    const { functionName, key } = request.address;
    const { deadlineMs } = operation.function.settings;
    const before = this.#known.get(label);
    if (before === undefined && !this.#makeRoom(now)) return;
    const triggerKind = request.trigger?.identity[0] === "task" ? "task" : "timer";
    const overrun: Overrun = {
      functionName,
      key,
      operation: operation.name,
      deadlineMs,
      kind: request.metadata.outbox ? "send" : triggerKind,
      sender: outboxSender(request.metadata.caller),
      missCount: before !== undefined && before.staleAt > now ? before.overrun.missCount + 1 : 1,
    };
    this.#known.delete(label);
    this.#known.set(label, { overrun, missedAt: now, staleAt: now + 2 * deadlineMs + silenceMs });
  }

  /**
   * Returns whether another call can be tracked. Only a stale call gives way, because among
   * thousands of stuck calls none would otherwise stay long enough to be reported.
   */
  #makeRoom(now: number): boolean {
    if (this.#known.size < overrunsMax) return true;
    const [label, { staleAt }] = this.#known.entries().next().value!;
    return staleAt <= now && this.#known.delete(label);
  }
}
