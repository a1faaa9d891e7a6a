/**
 * The host's side of reuse, which is optimistic concurrency control. A run is offered the results in
 * which the host knows of no change. A report may be on its way, so the host checks them after the run.
 */
import type { NodeId } from "../../../model/ids.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import { CatchUp } from "./catch-up.ts";
import type { MissedChangeDetector } from "./missed-change-detector.ts";
import type { ReadTag } from "./read-tags.ts";
import type { ReadTree, Run } from "./read-tree.ts";
import { changedOperation, reusedOperation, reuseWaitMs, type Report } from "./requests.ts";
import type { RollCall } from "./roll-call.ts";
import { within } from "./within.ts";

/** No check is planned with a node that takes longer than this, merely because it may have been read. */
const promptMs = 100;

/** What a run has been offered. */
export interface Offers {
  readonly reads: ReadTree;
  readonly run: Run;
  /** The nodes that were offered a result. */
  readonly callers: Set<NodeId>;
  /** The roll call's number for the latest run that has computed such a result. */
  newest: number;
}

interface ReuseChecksOptions {
  readonly missedChanges: MissedChangeDetector;
  readonly rollCall: RollCall;
  readonly receive: (report: Report) => void;
}

export class ReuseChecks {
  readonly #runtime: Runtime;
  readonly #options: ReuseChecksOptions;
  /** Each node has rounds of its own, so that a slow one delays only the runs that need it. */
  readonly #rounds = new Map<NodeId, CatchUp>();

  constructor(runtime: Runtime, options: ReuseChecksOptions) {
    this.#runtime = runtime;
    this.#options = options;
  }

  /** Answers for each result whether a node may reuse it. None is offered whose check would be slow. */
  offer(offers: Offers, caller: NodeId, results: readonly ReadTag[]): boolean[] {
    const { platform, requests, self } = this.#runtime;
    const { missedChanges, rollCall } = this.#options;
    const { reads, run } = offers;
    if (missedChanges.exists) return [];
    const slow = [self, ...requests.peers].filter((node) => rollCall.lagMsOf(node) > promptMs);
    const holders = slow.length === 0 ? undefined : reads.holders();
    const wouldDelay = (node: NodeId, { endedAs }: Run): boolean =>
      holders?.has(node) === true
        ? rollCall.lagMsOf(node) > reuseWaitMs
        : !rollCall.covers(node, endedAs);
    const now = platform.clock.now();
    return results.map((tag) => {
      const origin = reads.originIfValid(tag, now);
      if (origin === undefined || origin === run) return false;
      if (slow.some((node) => wouldDelay(node, origin))) return false;
      offers.callers.add(caller);
      offers.newest = Math.max(offers.newest, origin.endedAs);
      return true;
    });
  }

  /**
   * Makes the results that a run has reused part of it, and catches up with all nodes that they may
   * have been read from.
   * @returns when the first of them is too old, or `undefined` if any may have changed since it was computed
   */
  async check({ reads, run, callers, newest }: Offers): Promise<number | undefined> {
    const { requests, scheduler, self } = this.#runtime;
    const { missedChanges, rollCall } = this.#options;
    const unheard = [self, ...requests.peers].filter((node) => !rollCall.covers(node, newest));
    const nodes = [...new Set([...reads.holders(), ...unheard])];
    const reusedAt = (node: NodeId) =>
      requests.ask(node, reusedOperation, run.tag, { timeoutMs: reuseWaitMs });
    const asked = Promise.all([
      Promise.all([...callers].map(reusedAt)),
      Promise.all(nodes.map((node) => this.#roundsOf(node).next())),
    ]);
    const answers = await within(scheduler, reuseWaitMs, asked);
    if (answers === undefined || missedChanges.exists) return undefined;
    const [lists, rounds] = answers;
    if (lists.includes(null) || rounds.some((round) => round !== "whole")) return undefined;
    let endsAt = Infinity;
    for (const [caller, results] of lists.flatMap((list) => list ?? []))
      for (const tag of results) endsAt = Math.min(endsAt, reads.reuse(caller, tag));
    return run.beganAt < endsAt ? endsAt : undefined;
  }

  #roundsOf(only: NodeId): CatchUp {
    const { missedChanges, receive } = this.#options;
    const rounds =
      this.#rounds.get(only) ??
      new CatchUp(this.#runtime, { operation: changedOperation, only, missedChanges, receive });
    this.#rounds.set(only, rounds);
    return rounds;
  }
}
