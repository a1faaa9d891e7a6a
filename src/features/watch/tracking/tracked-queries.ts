/**
 * The host's side of read tracking: gives each run of a watched query a tag, and makes the query's
 * selection stale when a node reports that tag, or when a report may have been lost.
 */
import type { NodeId } from "../../../model/ids.ts";
import { limits } from "../../../model/limits.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { Selection } from "../subscriptions/selection.ts";
import type { QueryOutcome } from "../subscriptions/watchers.ts";
import { Doubt } from "./doubt.ts";
import {
  gatherMs,
  owedOperation,
  readTagOf,
  releaseOperation,
  requestOptions,
  tagsAtOnce,
  type ReadTag,
  type Report,
} from "./requests.ts";
import { RollCall } from "./roll-call.ts";
import { RunQueue } from "./run-queue.ts";

/** A query rests for twice as long as it has run, up to a bound. */
const rest = { factor: 2, maxMs: 1_000 };
/** Its shortest rest grows with the host's busy queries, or many quick ones would take the processor. */
const leastRest = { perQueryMs: 10, maxMs: 200 };
/** How often a host looks for doubt. After running many queries again, it waits longer. */
const look = { everyMs: 250, perQueryMs: 2, maxMs: 5_000 };
/** How long `catchUp` waits for a node before it runs the query instead. */
const owedTimeoutMs = 1_000;

export interface TrackedQueriesOptions {
  /** A prefix for tags that is unique to this process. */
  readonly tag: string;
  run(selection: Selection, tag: ReadTag, done: (outcome: QueryOutcome) => void): void;
  answered(selection: Selection, outcome: QueryOutcome): void;
  invalidate(selection: Selection): void;
}

/** `doubtful`: changes may have been missed. `degraded`: even another run may read outdated copies. */
type CatchUp = "whole" | "doubtful" | "degraded";

interface Tracked {
  readonly selection: Selection;
  /** The tag of the latest run, or "" once that is known to be stale. */
  tag: ReadTag;
  /** The nodes that have reported interests under the tag. */
  readonly holders: Set<NodeId>;
  /** The number that the roll call gave to the latest run, or `Infinity` until that has ended. */
  endedAs: number;
  restsUntil: number;
  refusal: QueryOutcome | undefined;
}

export class TrackedQueries {
  readonly doubt: Doubt;
  readonly #runtime: Runtime;
  readonly #options: TrackedQueriesOptions;
  readonly #queue: RunQueue<Tracked>;
  readonly #rollCall: RollCall;
  readonly #bySelection = new Map<Selection, Tracked>();
  readonly #byTag = new Map<ReadTag, Tracked>();
  /** The runs that are over, by the node that has yet to be told. */
  readonly #unreleased = new Map<NodeId, ReadTag[]>();
  #runCount = 0;
  #isLookPlanned = false;
  /** The latest round of asking all nodes what they owe, and whether it has begun. */
  #round = Promise.resolve<CatchUp>("whole");
  #hasRoundBegun = true;

  constructor(runtime: Runtime, options: TrackedQueriesOptions) {
    this.#runtime = runtime;
    this.#options = options;
    this.doubt = new Doubt(runtime);
    this.#rollCall = new RollCall(runtime, (report) => this.receive(report));
    this.#queue = new RunQueue(runtime.scheduler, (tracked) => {
      runtime.defects.run(() => this.#begin(tracked));
    });
  }

  /** Whether a query is running, or about to. */
  get isBusy(): boolean {
    return this.#queue.size > 0 || (this.#byTag.size > 0 && this.doubt.isRaised);
  }

  /** Runs a selection's query when its turn has come. */
  run(selection: Selection): void {
    const tracked = this.#bySelection.get(selection) ?? newTracked(selection);
    this.#bySelection.set(selection, tracked);
    this.#retire(tracked);
    this.#queue.add(tracked, tracked.restsUntil - this.#runtime.platform.clock.now());
  }

  forget(selection: Selection): void {
    const tracked = this.#bySelection.get(selection);
    if (tracked === undefined) return;
    this.#bySelection.delete(selection);
    this.#queue.delete(tracked);
    this.#retire(tracked);
  }

  /** Applies a node's report, and returns those of its held runs that are over. */
  receive({ from, stale, held, doubtCount }: Report): ReadTag[] {
    if (doubtCount > 0) this.doubt.raise(from);
    for (const [tag, cause] of stale) {
      const tracked = this.#byTag.get(tag);
      if (tracked === undefined) continue;
      if (cause === "too_large") tracked.refusal = tooLarge;
      if (cause === "stuck") tracked.selection.stuckCount += 1;
      this.#invalidate(tracked);
    }
    for (const tag of held) this.#byTag.get(tag)?.holders.add(from);
    return held.filter((tag) => !this.#byTag.has(tag));
  }

  /**
   * Makes the selections stale that commits answered before now may have changed.
   * Callers share their requests to the other nodes.
   */
  catchUp(): Promise<CatchUp> {
    if (this.#hasRoundBegun) {
      this.#hasRoundBegun = false;
      this.#round = this.#round.then(() => this.#collect());
    }
    return this.#round;
  }

  /** Applies what all nodes owe this one. */
  async #collect(): Promise<CatchUp> {
    const { requests, self } = this.#runtime;
    this.#hasRoundBegun = true;
    const asked = [self, ...requests.peers].map(async (node) => {
      const report = await requests.ask(node, owedOperation, self, { timeoutMs: owedTimeoutMs });
      this.receive(report);
      if (report.isDegraded) return "degraded";
      return report.stale.length < tagsAtOnce ? "whole" : "doubtful";
    });
    const outcomes = await Promise.all(asked.map((one) => one.catch(() => "doubtful")));
    if (outcomes.includes("degraded")) return "degraded";
    return outcomes.includes("doubtful") || this.doubt.exists ? "doubtful" : "whole";
  }

  #begin(tracked: Tracked): void {
    const { platform, self, scheduler } = this.#runtime;
    const { selection } = tracked;
    const beganAt = platform.clock.now();
    if (this.#byTag.size === 0 && this.doubt.isRaised) this.doubt.take();
    if (!this.#isLookPlanned) scheduler.after(look.everyMs, this.#look);
    this.#isLookPlanned = true;
    tracked.tag = readTagOf(`${this.#options.tag}.${(++this.#runCount).toString(36)}`, self);
    tracked.endedAs = Infinity;
    this.#byTag.set(tracked.tag, tracked);
    const done = (outcome: QueryOutcome): void => {
      const leastMs = Math.min(leastRest.maxMs, leastRest.perQueryMs * this.#queue.size);
      this.#queue.delete(tracked);
      tracked.endedAs = this.#rollCall.ended();
      this.#options.answered(selection, tracked.refusal ?? outcome);
      // Comparing a large result with the last one can take longer than computing it.
      const now = platform.clock.now();
      const restMs = Math.max(leastMs, rest.factor * (now - beganAt));
      tracked.restsUntil = now + Math.min(rest.maxMs, restMs);
    };
    if (tracked.refusal === undefined) this.#options.run(selection, tracked.tag, done);
    else done(tracked.refusal);
  }

  readonly #look = (): void => {
    this.#isLookPlanned = this.#bySelection.size > 0;
    if (!this.#isLookPlanned) return;
    const nodes = this.doubt.take();
    const mayHaveRead = ({ holders, endedAs }: Tracked): boolean =>
      nodes.some((node) => holders.has(node) || !this.#rollCall.covers(node, endedAs));
    const doubted = nodes.length === 0 ? [] : [...this.#byTag.values()].filter(mayHaveRead);
    const delayMs = Math.min(look.maxMs, look.everyMs + look.perQueryMs * doubted.length);
    this.#runtime.scheduler.after(delayMs, this.#look);
    for (const tracked of doubted) this.#invalidate(tracked);
    this.#rollCall.ask();
  };

  #invalidate(tracked: Tracked): void {
    this.#retire(tracked);
    this.#options.invalidate(tracked.selection);
  }

  /** Stops tracking the latest run of a query. */
  #retire(tracked: Tracked): void {
    this.#byTag.delete(tracked.tag);
    for (const node of tracked.holders) this.#releaseLater(node, [tracked.tag]);
    tracked.holders.clear();
    tracked.tag = "";
  }

  #releaseLater(node: NodeId, added: readonly ReadTag[]): void {
    const { scheduler, requests } = this.#runtime;
    // With its next link, the node reports again all that it holds.
    if (!this.#runtime.requests.reaches(node)) return;
    const tags = this.#unreleased.get(node) ?? [];
    tags.push(...added);
    if (this.#unreleased.has(node)) return;
    this.#unreleased.set(node, tags);
    scheduler.after(gatherMs, () => {
      this.#unreleased.delete(node);
      while (tags.length > 0) {
        const some = tags.splice(-tagsAtOnce);
        const sent = requests.ask(node, releaseOperation, some, requestOptions);
        sent.catch(() => this.#releaseLater(node, some));
      }
    });
  }
}

const tooLarge: QueryOutcome = {
  type: "failed",
  code: "too_large",
  message:
    `a watched query follows at most ${limits.watchedReadsMax} keys and searches on each node: ` +
    "read one page at a time, use ctx.total, or call the query instead",
};

function newTracked(selection: Selection): Tracked {
  const holders = new Set<NodeId>();
  return { selection, tag: "", holders, endedAs: Infinity, restsUntil: 0, refusal: undefined };
}
