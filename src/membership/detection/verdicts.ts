/**
 * Decides what is due: failed probes, ended suspicions, hard evidence. After a stall of this
 * process, Node runs expired timers before it reads sockets, so the answer that clears a member may
 * have arrived but not been read. A late verdict is therefore postponed once, until sockets have
 * been read ("drain first"). Without this, healthy nodes are declared dead.
 */
import type { EffectSink } from "../effects.ts";
import type { HardEvidence } from "./hard-evidence.ts";
import type { Prober } from "./prober.ts";
import type { Relays } from "./relays.ts";
import type { Statements } from "../statements.ts";
import type { Suspicions } from "./suspicions.ts";

/**
 * A verdict that comes later than this shows that this process itself stalled. Raising it lets short
 * stalls cause false verdicts.
 */
const latenessMsMax = 50;

interface VerdictParts {
  readonly prober: Prober;
  readonly relays: Relays;
  readonly suspicions: Suspicions;
  readonly evidence: HardEvidence;
  readonly statements: Statements;
  readonly sink: EffectSink;
}

export class Verdicts {
  readonly #parts: VerdictParts;
  #postponed = false;

  constructor(parts: VerdictParts) {
    this.#parts = parts;
  }

  /**
   * When the next verdict on a member is due; Infinity while verdicts wait for sockets to be read.
   */
  get dueAt(): number {
    return this.#postponed ? Infinity : this.#nextDueAt;
  }

  decideDue(now: number): void {
    const lateMs = now - this.dueAt;
    if (lateMs < 0) return;
    this.#postponed = lateMs > latenessMsMax;
    if (this.#postponed) this.#parts.sink.add({ type: "poll" });
    else this.#decide(now);
  }

  /**
   * Reaches the verdicts that were postponed after a stall. Sockets have now been read, so every
   * answer that arrived in time has been counted.
   */
  decidePostponed(now: number): void {
    if (!this.#postponed) return;
    this.#postponed = false;
    this.#decide(now);
  }

  get #nextDueAt(): number {
    const { prober, relays, suspicions, evidence } = this.#parts;
    return Math.min(
      prober.verdictDueAt,
      relays.nextDueAt,
      suspicions.nextDueAt,
      evidence.nextDueAt,
    );
  }

  #decide(now: number): void {
    const { prober, relays, suspicions, evidence, statements } = this.#parts;
    prober.decideDue(now);
    relays.decideDue(now);
    for (const node of suspicions.due(now)) statements.declare(node, "dead", now);
    for (const node of evidence.takeDue(now)) statements.declare(node, "dead", now);
  }
}
