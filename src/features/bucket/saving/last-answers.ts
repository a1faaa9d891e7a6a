/**
 * Has the cluster saved as soon as this node begins to leave, because platforms kill a process a few
 * seconds after the signal. If no other node will keep a change, its answer waits until it is saved.
 */
import { pause } from "../../../platform/pause.ts";
import { areAllLeaving } from "../../../runtime/cluster/living.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { TurnOutcome } from "../../../runtime/turns/ports.ts";
import { failed, named, turnError } from "../../../runtime/turns/turn-failures.ts";
import { isUnattended } from "../../../runtime/turns/turn-request.ts";
import type { Turn } from "../../../runtime/turns/turn.ts";
import { saveRequest, type News } from "../requests.ts";

const pollMs = 50;
const retryMs = 250;
const saveMsMax = 30_000;

export class LastAnswers {
  readonly #runtime: Runtime;
  readonly #held = new Map<Turn, Extract<TurnOutcome, { type: "ok" }>>();
  /**
   * Whether the prefix has all that the stopping cluster has acknowledged. That must stay so if its
   * nodes are killed one by one, so saving aside no longer counts.
   */
  #isPrefixComplete = false;
  #hasEnded = false;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /**
   * Call this when the node begins to leave. It goes on until `end`.
   * @param holdsAnswers whether the next start depends on the bucket
   */
  async run(holdsAnswers: boolean): Promise<void> {
    const { turns, scheduler } = this.#runtime;
    if (holdsAnswers) turns.holdsAnswer = (turn, outcome) => this.#holds(turn, outcome);
    // The node asks for a save now, and again when it turns out that nobody stays.
    let savedAsLast: boolean | undefined;
    while (!this.#hasEnded) {
      const isLast = this.#isLast;
      this.#isPrefixComplete &&= isLast;
      for (const [turn, { degraded }] of this.#held) if (!isLast && !degraded) this.#answer(turn);
      const isDone =
        (savedAsLast === isLast && this.#held.size === 0) || (await this.#save(isLast));
      if (isDone) savedAsLast = isLast;
      await pause(scheduler, isDone ? pollMs : retryMs);
    }
  }

  /** Gives the answers that still wait, once the last instant is saved or cannot be. */
  end(end: News["end"]): void {
    const isSaved = end === "closed" || (end === "aside" && !this.#isPrefixComplete);
    this.#hasEnded = true;
    const why = "it ran, but the node stopped before that was saved; its outcome is unknown";
    for (const turn of [...this.#held.keys()])
      this.#answer(turn, isSaved ? undefined : failed(turnError(turn, "indeterminate", why)));
  }

  get #isLast(): boolean {
    return areAllLeaving(this.#runtime.cluster.members);
  }

  #holds(turn: Turn, outcome: TurnOutcome): boolean {
    const { request, operation } = turn;
    if (outcome.type !== "ok" || operation.isQuery || operation.isUpkeep === true) return false;
    // These answers stay in the cluster, and are saved or lost together with what they cause.
    if (isUnattended(request) || request.metadata.chain.length > 0) return false;
    if (!outcome.degraded && !this.#isLast) return false;
    this.#held.set(turn, outcome);
    return true;
  }

  /** Has the cluster saved, and gives the answers that waited for that. Returns whether it could. */
  async #save(isLast: boolean): Promise<boolean> {
    const { self, requests } = this.#runtime;
    const turns = [...this.#held.keys()];
    // All nodes are asked, because the coordinator changes as they leave.
    const nodes = [self, ...requests.peers];
    const mayBeAside = !this.#isPrefixComplete;
    const asked = nodes.map((node) =>
      requests.ask(node, saveRequest, { mayBeAside }, { timeoutMs: saveMsMax }),
    );
    const place = await Promise.any(asked).catch(() => undefined);
    if (place === undefined || (place === "aside" && !mayBeAside)) return false;
    this.#isPrefixComplete = isLast && place === "prefix";
    for (const turn of turns) this.#answer(turn);
    return true;
  }

  #answer(turn: Turn, outcome: TurnOutcome | undefined = this.#held.get(turn)): void {
    if (this.#held.delete(turn)) turn.request.settle(named(turn, outcome!));
  }
}
