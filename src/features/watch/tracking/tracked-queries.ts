/**
 * The host's side of read tracking: gives each run of a watched query a tag, and makes the query's
 * selection stale when a node reports something that the run has used, or when a report may have been
 * lost. The outcome of a run that has reused results is held back until those are checked.
 */
import type { NodeId } from "../../../model/ids.ts";
import { limits } from "../../../model/limits.ts";
import type { Timer } from "../../../platform/platform.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { Selection } from "../subscriptions/selection.ts";
import type { QueryOutcome } from "../subscriptions/watchers.ts";
import { CatchUp, type CaughtUp } from "./catch-up.ts";
import { MissedChangeDetector } from "./missed-change-detector.ts";
import { newSeries, seriesOf, type ReadTag } from "./read-tags.ts";
import { ReadTree, type Run } from "./read-tree.ts";
import {
  gatherMs,
  owedOperation,
  releaseOperation,
  requestOptions,
  tagsAtOnce,
  type Cause,
  type Report,
} from "./requests.ts";
import { ReuseChecks, type Offers } from "./reuse-checks.ts";
import { RollCall } from "./roll-call.ts";
import { RunQueue } from "./run-queue.ts";

/** A query rests for twice as long as it has run, up to a bound. */
const rest = { factor: 2, maxMs: 1_000 };
/** Its shortest rest grows with the host's busy queries, or many quick ones would take the processor. */
const leastRest = { perQueryMs: 10, maxMs: 200 };
/** How often a host looks for doubt. After running many queries again, it waits longer. */
const look = { everyMs: 250, perQueryMs: 2, maxMs: 5_000 };

export interface TrackedQueriesOptions {
  /** A prefix for tags that is unique to this process. */
  readonly tag: string;
  /** Whether all runs of a query are tracked, and it is no transaction. */
  mayReuse(selection: Selection): boolean;
  run(selection: Selection, tag: ReadTag, done: (outcome: QueryOutcome) => void): void;
  answered(selection: Selection, outcome: QueryOutcome): void;
  invalidate(selection: Selection): void;
}

interface Tracked {
  readonly selection: Selection;
  /** The reads of the latest run, unless they are of no more use. */
  reads: ReadTree | undefined;
  /** Whether the latest run is not known to be stale. */
  isCurrent: boolean;
  /** What the current run has been offered for reuse, until its query has ended. */
  offers: Offers | undefined;
  /** Whether the next run must reuse nothing. */
  startsAfresh: boolean;
  /** Runs the query afresh when a result that the latest run has reused is too old. */
  renewal: Timer | undefined;
  /** The number that the roll call gave to the latest run, or `Infinity` until that has ended. */
  endedAs: number;
  restsUntil: number;
  refusal: QueryOutcome | undefined;
}

export class TrackedQueries {
  readonly missedChanges: MissedChangeDetector;
  readonly #runtime: Runtime;
  readonly #options: TrackedQueriesOptions;
  readonly #queue: RunQueue<Tracked>;
  readonly #rollCall: RollCall;
  readonly #bySelection = new Map<Selection, Tracked>();
  /** The queries that have `reads`, by their series. */
  readonly #bySeries = new Map<string, Tracked>();
  /** The tags that are no longer needed, by the node that has yet to be told. */
  readonly #unreleased = new Map<NodeId, ReadTag[]>();
  readonly #forSync: CatchUp;
  readonly #reuse: ReuseChecks;
  #seriesCount = 0;
  #isLookPlanned = false;

  constructor(runtime: Runtime, options: TrackedQueriesOptions) {
    this.#runtime = runtime;
    this.#options = options;
    this.missedChanges = new MissedChangeDetector(runtime);
    const { missedChanges } = this;
    const receive = (report: Report): void => void this.receive(report);
    this.#rollCall = new RollCall(runtime, receive);
    this.#forSync = new CatchUp(runtime, { operation: owedOperation, missedChanges, receive });
    this.#reuse = new ReuseChecks(runtime, { missedChanges, rollCall: this.#rollCall, receive });
    this.#queue = new RunQueue(runtime.scheduler, (tracked) => {
      runtime.defects.run(() => this.#begin(tracked));
    });
  }

  /** Whether a query is running, or about to. */
  get isBusy(): boolean {
    return this.#queue.size > 0 || (this.#bySeries.size > 0 && this.missedChanges.isRaised);
  }

  /** Runs a selection's query when its turn has come. */
  run(selection: Selection): void {
    const tracked = this.#bySelection.get(selection) ?? newTracked(selection);
    this.#bySelection.set(selection, tracked);
    tracked.isCurrent = false;
    this.#queue.add(tracked, tracked.restsUntil - this.#runtime.platform.clock.now());
  }

  forget(selection: Selection): void {
    const tracked = this.#bySelection.get(selection);
    if (tracked === undefined) return;
    this.#bySelection.delete(selection);
    this.#queue.delete(tracked);
    this.#dropReads(tracked);
  }

  /** Applies a node's report, and returns those of its held tags that are no longer needed. */
  receive({ from, stale, held, doubtCount }: Report): ReadTag[] {
    if (doubtCount > 0) this.missedChanges.raise(from);
    for (const [tag, cause] of stale) this.#changed(tag, cause);
    return held.filter((tag) => this.#bySeries.get(seriesOf(tag))?.reads?.held(tag, from) !== true);
  }

  #changed(tag: ReadTag, cause: Cause): void {
    const tracked = this.#bySeries.get(seriesOf(tag));
    if (tracked?.reads?.changed(tag) !== true) return;
    if (cause === "too_large") tracked.refusal = tooLarge;
    if (cause === "stuck" && tracked.isCurrent) tracked.selection.stuckCount += 1;
    if (!this.#options.mayReuse(tracked.selection)) this.#dropReads(tracked);
    this.#invalidate(tracked);
  }

  /** Makes the selections stale that commits answered before now may have changed. */
  catchUp(): Promise<CaughtUp> {
    return this.#forSync.next();
  }

  /** Answers for each result whether a node may reuse it in a run. An empty answer allows none. */
  offer(caller: NodeId, run: ReadTag, results: readonly ReadTag[]): boolean[] {
    const offers = this.#bySeries.get(seriesOf(run))?.offers;
    return offers?.run.tag === run ? this.#reuse.offer(offers, caller, results) : [];
  }

  /** Returns the reads that a run adds to: those of the last run, if it may reuse their results. */
  #readsFor(tracked: Tracked): ReadTree {
    const { selection } = tracked;
    const mayReuse = this.#options.mayReuse(selection);
    const isForNewWatcher = selection.runCount <= selection.firstRunOfNewest;
    const isAfresh = !mayReuse || isForNewWatcher || tracked.startsAfresh;
    if (isAfresh || tracked.reads?.isReusing !== true) this.#dropReads(tracked);
    if (tracked.reads !== undefined) return tracked.reads;
    // No run relies on what the nodes in doubt may have failed to report.
    if (this.#bySeries.size === 0 && this.missedChanges.isRaised) this.missedChanges.take();
    const series = newSeries(
      `${this.#options.tag}.${(++this.#seriesCount).toString(36)}`,
      mayReuse,
    );
    this.#bySeries.set(series, tracked);
    return (tracked.reads = new ReadTree(series, (node, tag) => this.#releaseLater(node, [tag])));
  }

  #begin(tracked: Tracked): void {
    const { platform, self, scheduler } = this.#runtime;
    const { selection } = tracked;
    const beganAt = platform.clock.now();
    if (!this.#isLookPlanned) scheduler.after(look.everyMs, this.#look);
    this.#isLookPlanned = true;
    const reads = this.#readsFor(tracked);
    const run = reads.beginRun(self, beganAt);
    const offers = { reads, run, callers: new Set<NodeId>(), newest: 0 };
    tracked.renewal?.cancel();
    tracked.isCurrent = true;
    tracked.offers = offers;
    tracked.endedAs = Infinity;
    const done = (outcome: QueryOutcome): void => {
      tracked.offers = undefined;
      if (offers.callers.size === 0 || !isShown(outcome)) return this.#end(tracked, run, outcome);
      this.#checked(tracked, offers, outcome)
        .then((checked) => this.#end(tracked, run, checked))
        .catch((error: unknown) => this.#runtime.defects.note(error));
    };
    if (tracked.refusal === undefined) this.#options.run(selection, run.tag, done);
    else done(tracked.refusal);
  }

  /** Returns the outcome of a run if all that it has reused still holds, and plans its renewal. */
  async #checked(tracked: Tracked, offers: Offers, outcome: QueryOutcome): Promise<QueryOutcome> {
    const { platform, scheduler } = this.#runtime;
    const endsAt = await this.#reuse.check(offers);
    if (endsAt === undefined || tracked.reads !== offers.reads) return { type: "outdated" };
    if (endsAt === Infinity) return outcome;
    // A reused result may depend on the time or an outside service, and no write may ever follow.
    tracked.renewal = scheduler.after(Math.max(0, endsAt - platform.clock.now()), () => {
      tracked.startsAfresh = true;
      this.#invalidate(tracked);
    });
    return outcome;
  }

  #end(tracked: Tracked, run: Run, outcome: QueryOutcome): void {
    const leastMs = Math.min(leastRest.maxMs, leastRest.perQueryMs * this.#queue.size);
    this.#queue.delete(tracked);
    tracked.reads?.endRun();
    tracked.endedAs = run.endedAs = this.#rollCall.ended();
    // Reuse may be what has kept this run from a result, and must not do so twice in a row.
    tracked.startsAfresh = !isShown(outcome);
    this.#options.answered(tracked.selection, tracked.refusal ?? outcome);
    if (outcome.type === "outdated") return;
    // Comparing a large result with the last one can take longer than computing it.
    const now = this.#runtime.platform.clock.now();
    const restMs = Math.max(leastMs, rest.factor * (now - run.beganAt));
    tracked.restsUntil = now + Math.min(rest.maxMs, restMs);
  }

  readonly #look = (): void => {
    this.#isLookPlanned = this.#bySelection.size > 0;
    if (!this.#isLookPlanned) return;
    const nodes = this.missedChanges.take();
    const mayHaveRead = ({ reads, endedAs }: Tracked): boolean => {
      const holders = reads!.holders();
      return nodes.some((node) => !this.#rollCall.covers(node, endedAs) || holders.has(node));
    };
    const doubted = nodes.length === 0 ? [] : [...this.#bySeries.values()].filter(mayHaveRead);
    const delayMs = Math.min(look.maxMs, look.everyMs + look.perQueryMs * doubted.length);
    this.#runtime.scheduler.after(delayMs, this.#look);
    for (const tracked of doubted) {
      this.#dropReads(tracked);
      this.#invalidate(tracked);
    }
    this.#rollCall.ask();
  };

  #invalidate(tracked: Tracked): void {
    if (!tracked.isCurrent) return;
    tracked.isCurrent = false;
    this.#options.invalidate(tracked.selection);
  }

  /** Stops tracking the reads of a query, so that its next run reuses nothing. */
  #dropReads(tracked: Tracked): void {
    if (tracked.reads === undefined) return;
    this.#bySeries.delete(tracked.reads.series);
    tracked.renewal?.cancel();
    tracked.reads.clear();
    tracked.reads = undefined;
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

/** Whether watchers are given an outcome. After any other, the query runs again. */
function isShown({ type }: QueryOutcome): boolean {
  return type === "value" || type === "failed";
}

function newTracked(selection: Selection): Tracked {
  const unset = { reads: undefined, offers: undefined, renewal: undefined, refusal: undefined };
  return {
    selection,
    isCurrent: false,
    startsAfresh: false,
    endedAs: Infinity,
    restsUntil: 0,
    ...unset,
  };
}
