/**
 * Holds back the answer to a call until its change is saved, if no disk and no other node will keep
 * it. That is so in a cluster of one node, and in a cluster that stops. A node that begins to leave has
 * the cluster saved at once, because platforms kill a process a few seconds after the signal.
 */
import { waitsForDisks } from "../../../model/acks.ts";
import { LatticeError } from "../../../model/error.ts";
import { pause } from "../../../platform/pause.ts";
import { aliveNodes, areAllLeaving } from "../../../runtime/cluster/living.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { TurnOutcome } from "../../../runtime/turns/ports.ts";
import { failed, named, turnError } from "../../../runtime/turns/turn-failures.ts";
import { isUnattended } from "../../../runtime/turns/turn-request.ts";
import type { Turn } from "../../../runtime/turns/turn.ts";
import { adoptOperation } from "../../backup/adopt-operation.ts";
import { loadOperation } from "../../backup/load-rows.ts";
import { restoreOperation } from "../../backup/restore-key.ts";
import type { Buckets } from "../open-buckets.ts";
import { saveRequest, type News } from "../requests.ts";
import type { Coordinator } from "./coordinator.ts";

const pollMs = 50;
const retryMs = 250;
const saveMsMax = 30_000;
/** Imports and restores would crawl if each key waited. Their commands call `whenSaved` at the end. */
const bulkOperations: readonly string[] = [adoptOperation, loadOperation, restoreOperation];

const notSaved = "the bucket could not be written in time: see latticework status";

type Answer = Extract<TurnOutcome, { type: "ok" }>;

export class HeldAnswers {
  readonly #runtime: Runtime;
  readonly #coordinator: Coordinator;
  readonly #held = new Map<Turn, Answer>();
  /** Whether answers wait while this node is alone: it has no disk, and nobody has accepted a loss. */
  readonly #waitsAlone: boolean;
  #isLeaving = false;
  /**
   * Whether the prefix has all that the stopping cluster has acknowledged. That must stay so if its
   * nodes are killed one by one, so saving aside no longer counts.
   */
  #isPrefixComplete = false;
  #hasEnded = false;

  constructor(runtime: Runtime, { own, hasDisk }: Buckets, coordinator: Coordinator) {
    this.#runtime = runtime;
    this.#coordinator = coordinator;
    this.#waitsAlone = !hasDisk && !own!.acceptsLoss;
    if (this.#waitsAlone) this.#offerAnswers();
  }

  /** Whether answers wait for the next save, because this node is the whole cluster. */
  get isWaitingAlone(): boolean {
    return this.#waitsAlone && aliveNodes(this.#runtime.cluster.members).length === 1;
  }

  /**
   * Resolves once all that has happened so far is saved, or at once if answers do not wait for that.
   * @throws LatticeError `indeterminate` if it is not saved in time
   */
  async whenSaved(): Promise<void> {
    const until = this.#runtime.platform.clock.now() + saveMsMax;
    if (!this.isWaitingAlone || (await this.#savesBefore(until))) return;
    throw new LatticeError("indeterminate", `the changes were made, but ${notSaved}`);
  }

  async #savesBefore(until: number): Promise<boolean> {
    while (!(await this.#coordinator.saveSoon()))
      if (this.#hasEnded || this.#runtime.platform.clock.now() >= until) return false;
    return true;
  }

  #offerAnswers(): void {
    this.#runtime.turns.holdsAnswer = (turn, outcome) => this.#holds(turn, outcome);
  }

  /**
   * Call this when the node begins to leave. It goes on until `end`.
   * @param holdsAnswers whether the next start depends on the bucket
   */
  async leave(holdsAnswers: boolean): Promise<void> {
    const { scheduler } = this.#runtime;
    this.#isLeaving = true;
    if (holdsAnswers) this.#offerAnswers();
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
    const waits = this.#isLeaving
      ? outcome.degraded || this.#isLast
      : this.#isOnlyCopy(turn, outcome);
    if (!waits) return false;
    this.#held.set(turn, outcome);
    if (!this.#isLeaving) void this.#answerWhenSaved(turn);
    return true;
  }

  #isOnlyCopy(turn: Turn, { copies, degraded }: Answer): boolean {
    if (copies > 1 || degraded || !waitsForDisks(turn.acks)) return false;
    // A handler without state changes nothing, unless it calls others.
    if (copies === 0 && turn.callsIfAny === undefined) return false;
    return !bulkOperations.includes(turn.request.operation) && this.isWaitingAlone;
  }

  async #answerWhenSaved(turn: Turn): Promise<void> {
    const { arrivedAt, deadlineAt } = turn.request;
    if (await this.#savesBefore(Math.min(deadlineAt, arrivedAt + saveMsMax))) this.#answer(turn);
    else this.#answer(turn, failed(turnError(turn, "indeterminate", `it ran, but ${notSaved}`)));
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
