/** A coordinator's round of preparing: all intents become safe, and only then are the reads validated (rule T4). */
import type { EntityName, NodeId } from "../model/ids.ts";
import type { SeenPosition } from "../model/log-position.ts";
import type { PreparedStep, Validation } from "../wire/step-messages.ts";
import type { Confirmation, Waiter } from "./types.ts";
import type { StepQueue } from "./step-queue.ts";

/** Names what an attempt holds on a node. If the node loses that, a later branch has another id. */
export type BranchName = readonly [node: NodeId, id: string, ...unknown[]];

export interface Plan {
  readonly attempt: string;
  readonly branches: readonly BranchName[];
  /** The key that decides, or "" if the attempt only validates what it has read. */
  readonly decider: EntityName;
  /** The node whose branch has that key, or "" if the root decides. */
  readonly deciderNode: NodeId;
  /** Whether at most one branch can have intents, and that one has all the reads too. */
  readonly isOneTrip: boolean;
  /** How safe the reads must be if the attempt has no intents. */
  readonly validation: Validation;
  readonly inSession: boolean;
}

export interface RoundListener {
  prepared(round: Round): void;
  /** @param problem why a branch has failed, or "" if it has lost a lock */
  unprepared(problem: string): void;
}

export class Round implements Waiter {
  readonly plan: Plan;
  /** The keys that have an intent, and the nodes that have stored them. */
  written: readonly EntityName[] = [];
  readonly nodes: NodeId[] = [];
  seen: readonly SeenPosition[] = [];
  isOver = false;
  readonly #queue: StepQueue;
  readonly #listener: RoundListener;
  /** The nodes that have yet to answer. */
  readonly #awaited: NodeId[] = [];
  #awaitsRoot = false;
  /** The branches that still hold keys which they have only read. */
  #reading: BranchName[] | undefined = undefined;

  constructor(queue: StepQueue, plan: Plan, listener: RoundListener) {
    this.#queue = queue;
    this.plan = plan;
    this.#listener = listener;
  }

  /** Makes the round wait for the root's own intent too. It must hear of that through `confirmed`. */
  expectRoot(self: NodeId, root: EntityName): void {
    this.#awaitsRoot = true;
    this.written = [root];
    this.nodes.push(self);
  }

  begin(): void {
    const { branches, decider, isOneTrip, validation } = this.plan;
    if (branches.length === 0) this.#queue.push(() => this.#goOn());
    else this.#ask(branches, decider, isOneTrip ? validation : "no");
  }

  #ask(branches: readonly BranchName[], decider: EntityName, validates: Validation): void {
    const { attempt, deciderNode, inSession } = this.plan;
    for (const [node] of branches) this.#awaited.push(node);
    for (const [node, branch] of branches) {
      const decides = decider !== "" && node === deciderNode;
      const step = {
        type: "prepare",
        attempt,
        branch,
        decider,
        decides,
        validates,
        inSession,
      } as const;
      this.#queue.send(node, step);
    }
  }

  answered(node: NodeId, { written, holdsReads, seen }: PreparedStep): void {
    const at = this.#awaited.indexOf(node);
    if (at < 0) return;
    this.#awaited.splice(at, 1);
    if (written.length > 0) {
      this.written = this.written.length === 0 ? written : this.written.concat(written);
      if (!this.nodes.includes(node)) this.nodes.push(node);
    }
    if (seen.length > 0) this.seen = this.seen.concat(seen);
    if (holdsReads) (this.#reading ??= []).push(this.plan.branches.find(([one]) => one === node)!);
    this.#goOn();
  }

  /** Takes the confirmation of the root's own intent. */
  confirmed(confirmation: Confirmation): void {
    this.#queue.push(() => {
      this.#awaitsRoot = false;
      if (confirmation.type === "ok" && !confirmation.degraded) this.#goOn();
      else this.fail("");
    });
  }

  awaits(node: NodeId): boolean {
    return this.#awaited.includes(node);
  }

  fail(problem: string): void {
    if (this.isOver) return;
    this.isOver = true;
    this.#listener.unprepared(problem);
  }

  #goOn(): void {
    if (this.isOver || this.#awaitsRoot || this.#awaited.length > 0) return;
    const reading = this.#reading;
    this.#reading = undefined;
    // An intent on disk must not outlast what its transaction has read.
    if (reading !== undefined)
      return this.#ask(reading, "", this.written.length > 0 ? "on disk" : this.plan.validation);
    this.isOver = true;
    this.#listener.prepared(this);
  }
}
