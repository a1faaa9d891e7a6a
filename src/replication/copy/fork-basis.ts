/**
 * The uncommitted commits of one entity on which a fork has built (rule 33). A takeover may leave
 * them out, so they are remembered, with the fork's commits on top, until their fate is known.
 */
import type { WriterId } from "../../model/ids.ts";
import { isTermWriter } from "../../model/writer.ts";
import type { RebaseStep } from "../../state/forks/rebase.ts";
import type { Commit, StreamPosition } from "../../wire/replication-messages.ts";
import { withDelta } from "../../wire/transaction.ts";
import type { ForkRules, ReplicatedEntity } from "../replicated-entity.ts";
import { lastAlive } from "./fork-origin.ts";

interface Step {
  readonly commit: Commit;
  /** Where the commit stood in the log; `undefined` for the fork's own commits. */
  readonly at: StreamPosition | undefined;
  /** Whether the fork must carry this commit of the log if a takeover leaves it out. */
  isKept: boolean;
}

/** Tells what has become of a commit that was in the log at a position. */
export type FateOf = (commit: Commit, at: StreamPosition) => "committed" | "logged" | "left out";

export interface Rebased {
  /** The fork's commits that are out of date. */
  readonly outdated: readonly Commit[];
  /** The commits that take their place, in order. */
  readonly commits: readonly Commit[];
  /** How many commits are gone although a later, acknowledged one was built on them. */
  readonly droppedCount: number;
}

export class ForkBasis<E extends ReplicatedEntity<E>> {
  readonly #rules: ForkRules<E>;
  /** The entity before the first step. */
  readonly base: E;
  /** Whether the entity had no committed state, so that a primary may not know it. */
  readonly #isNew: boolean;
  /** Whether `base` holds no commit, not even one of the fork. */
  readonly #isBlank: boolean;
  #steps: Step[] = [];
  /** The idempotent commits of the log that no call has run on yet. */
  readonly #idempotent: Step[] = [];
  readonly #byCall = new Map<string, Step>();
  /** For each request in the log, the last commit that had an effect, or else the first. */
  readonly #byRequest = new Map<number | undefined, Step>();

  constructor(
    rules: ForkRules<E>,
    base: E,
    { isNew, isBlank }: Record<"isNew" | "isBlank", boolean>,
  ) {
    this.#rules = rules;
    this.base = base;
    this.#isNew = isNew;
    this.#isBlank = isBlank;
  }

  get commits(): readonly Commit[] {
    return this.#steps.map(({ commit }) => commit);
  }

  get keptCount(): number {
    return this.#steps.reduce((count, { isKept }) => count + Number(isKept), 0);
  }

  /** Whether an answer depends on these commits. Until then, they have only been read. */
  get isUsed(): boolean {
    return this.#steps.findLast(isCarried) !== undefined;
  }

  /** Adds a commit of the log. */
  borrow(commit: Commit, at: StreamPosition): void {
    const step = { commit, at, isKept: false };
    this.#steps.push(step);
    // The commit of another fork is that fork's to carry.
    if (!isTermWriter(commit.writer)) return;
    const { call, request, isEmpty, isIdempotent } = this.#rules.describe(commit);
    if (isIdempotent) this.#idempotent.push(step);
    if (call !== undefined) this.#byCall.set(call, step);
    if (request !== undefined && !(isEmpty && this.#byRequest.has(request)))
      this.#byRequest.set(request, step);
  }

  /**
   * Adds a commit of the fork. If its call repeats one in the log and found nothing left to do, the
   * earlier commit is kept, as the effect of this call.
   */
  add(commit: Commit): void {
    const { request, isEmpty } = this.#rules.describe(commit);
    const repeated = isEmpty ? this.#byRequest.get(request) : undefined;
    if (repeated !== undefined) repeated.isKept = true;
    this.#steps.push(ownStep(commit));
  }

  /** Keeps the idempotent commits, because a call that repeats one of them leaves no trace. */
  keepIdempotent(): void {
    for (const step of this.#idempotent.splice(0)) step.isKept = true;
  }

  /** Keeps the commit of a call, and returns whether it is one of the log's. */
  keep(call: string): boolean {
    const step = this.#byCall.get(call);
    if (step !== undefined) step.isKept = true;
    return step !== undefined;
  }

  /** Whether a commit is still in the log, where it may yet be committed or left out. */
  isOpen(fateOf: FateOf): boolean {
    return this.#steps.some(({ commit, at }) => at && fateOf(commit, at) === "logged");
  }

  /** Rewrites all that follows the first commit that was left out; `undefined` if there is none. */
  rebase(fateOf: FateOf, newWriter: () => WriterId): Rebased | undefined {
    const steps = this.#steps;
    const isLeftOut = steps.map(({ commit, at }) => at && fateOf(commit, at) === "left out");
    const first = isLeftOut.indexOf(true);
    if (first < 0) return undefined;
    const plan = steps.map(({ commit, at, isKept }, index): RebaseStep => {
      if (isLeftOut[index] === true) return { commit, fate: isKept ? "kept" : "dropped" };
      return { commit, fate: at === undefined && index > first ? "own" : "intact" };
    });
    const kind = this.#isNew ? ({ kind: "begin" } as const) : {};
    let rewritten: readonly (Commit | undefined)[] = this.#rules
      .rebase(this.base, plan, newWriter())
      .map((commit) => commit && { ...withDelta(commit, commit.delta), ...kind });
    if (this.#isBlank && plan.every(({ fate }) => fate !== "intact"))
      rewritten = this.#withOrigins(rewritten);
    this.#steps = steps.flatMap((step, index) => {
      const commit = rewritten[index];
      if (commit !== undefined) return ownStep(commit);
      return isLeftOut[index] === true ? [] : step;
    });
    const builtOn = plan.slice(0, steps.findLastIndex(isCarried) + 1);
    return {
      outdated: plan.filter(({ fate }) => fate === "own").map(({ commit }) => commit),
      commits: rewritten.filter((commit) => commit !== undefined),
      droppedCount: builtOn.filter(
        ({ fate, commit }) => fate === "dropped" && isTermWriter(commit.writer),
      ).length,
    };
  }

  /** Marks the commits as those of an entity that the fork has created, as no others remain. */
  #withOrigins(commits: readonly (Commit | undefined)[]): readonly (Commit | undefined)[] {
    const entity = this.base.clone();
    let first: number | undefined;
    return commits.map((commit) => {
      if (commit === undefined) return undefined;
      const previous = entity.incarnation;
      entity.apply(commit);
      first ??= lastAlive(entity.incarnation);
      return { ...commit, origin: { first, previous: Math.max(first, previous) } };
    });
  }
}

function ownStep(commit: Commit): Step {
  return { commit, at: undefined, isKept: false };
}

function isCarried({ at, isKept }: Step): boolean {
  return at === undefined || isKept;
}
