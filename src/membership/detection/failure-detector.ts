/**
 * Makes the failure detector's decisions when they fall due: on failed probes, expired suspicions
 * and hard evidence of a death. After this process stalls, Node.js runs expired timers before it
 * reads sockets, so a reply that proves a member alive may still be unread. An overdue decision is
 * therefore postponed once, until sockets have been read ("drain first"). Otherwise healthy nodes
 * would be declared dead.
 */
import type { EffectSink } from "../effects.ts";
import type { HardEvidence } from "./hard-evidence.ts";
import type { Prober } from "./prober.ts";
import type { IndirectProbes } from "./indirect-probes.ts";
import type { Statements } from "../statements.ts";
import type { Suspicions } from "./suspicions.ts";

/**
 * How late a failure detector timeout may fire before this process assumes that it stalled itself,
 * and reads its sockets before deciding. A higher value lets short stalls cause false accusations.
 */
const latenessMsMax = 50;

interface VerdictParts {
  readonly prober: Prober;
  readonly indirectProbes: IndirectProbes;
  readonly suspicions: Suspicions;
  readonly evidence: HardEvidence;
  readonly statements: Statements;
  readonly sink: EffectSink;
}

export class FailureDetector {
  readonly #parts: VerdictParts;
  #postponed = false;

  constructor(parts: VerdictParts) {
    this.#parts = parts;
  }

  /**
   * When the failure detector's next decision about a member is due. It is Infinity while decisions
   * are postponed after a stall, until the sockets have been read.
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
    const { prober, indirectProbes, suspicions, evidence } = this.#parts;
    return Math.min(
      prober.verdictDueAt,
      indirectProbes.nextDueAt,
      suspicions.nextDueAt,
      evidence.nextDueAt,
    );
  }

  #decide(now: number): void {
    const { prober, indirectProbes, suspicions, evidence, statements } = this.#parts;
    prober.decideDue(now);
    indirectProbes.decideDue(now);
    for (const node of suspicions.due(now)) statements.declare(node, "dead", now);
    for (const node of evidence.takeDue(now)) statements.declare(node, "dead", now);
  }
}
