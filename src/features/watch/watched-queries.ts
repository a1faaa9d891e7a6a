/** Runs watched queries, as ordinary query turns or through the runner that a feature has added. */
import type { Runtime } from "../../runtime/feature.ts";
import type { SubmittedTurn } from "../../runtime/turns/turn-request.ts";
import type { Selection } from "./subscriptions/selection.ts";
import type { Watchers, QueryOutcome } from "./subscriptions/watchers.ts";
import { splitEntityName } from "../../model/ids.ts";
import { queryOutcome } from "./query-outcome.ts";
import type { ReadTag } from "./tracking/read-tags.ts";
import { TrackedQueries } from "./tracking/tracked-queries.ts";
import { watcherMetadata } from "./watcher-metadata.ts";

/**
 * A function that computes a watched query's result directly, instead of going through the normal
 * execution of queries. Its reads carry the tag.
 */
export type QueryRunner = (selection: Selection, tag: ReadTag) => Promise<QueryOutcome>;

interface WatchedQueriesOptions {
  readonly tag: string;
  readonly watchers: Watchers;
  readonly answered: (selection: Selection, outcome: QueryOutcome) => void;
  readonly flushSoon: () => void;
}

export class WatchedQueries {
  readonly tracked: TrackedQueries;
  /** The runners of built-in queries, by operation. */
  readonly runners = new Map<string, QueryRunner>();
  readonly #runtime: Runtime;
  readonly #options: WatchedQueriesOptions;
  readonly #running = new Map<Selection, SubmittedTurn>();

  constructor(runtime: Runtime, options: WatchedQueriesOptions) {
    this.#runtime = runtime;
    this.#options = options;
    const { tag, watchers, answered, flushSoon } = options;
    this.tracked = new TrackedQueries(runtime, {
      tag,
      mayReuse: (selection) => !this.#isTransaction(selection),
      run: (selection, readTag, done) => this.#run(selection, readTag, done),
      answered,
      invalidate: (selection) => {
        watchers.invalidate(selection);
        flushSoon();
      },
    });
  }

  #isTransaction({ target }: Selection): boolean {
    const { operations } = this.#runtime.registry.find(splitEntityName(target.entity).functionName);
    return operations.get(target.field)?.isTransaction === true;
  }

  cancel(selection: Selection): void {
    this.#running.get(selection)?.cancel();
  }

  #run(selection: Selection, tag: ReadTag, done: (outcome: QueryOutcome) => void): void {
    const { entity, field, input, principal } = selection.target;
    const run = this.runners.get(field);
    if (run !== undefined) {
      void run(selection, tag).then((outcome) => this.#runtime.defects.run(() => done(outcome)));
      return;
    }
    // A shared run is made for a real watcher, so that it is of use if it turns out to be personal.
    const [first] = selection.watchers;
    const runsAs = principal ?? first?.principal ?? "";
    const metadata = watcherMetadata(runsAs, tag);
    const address = this.#runtime.addresses.ofName(entity);
    const turn = this.#runtime.turns.submitOwn({
      metadata,
      address,
      operation: field,
      input,
      degradedAllowed: true,
      settle: (outcome) => {
        this.#running.delete(selection);
        if (principal === undefined && metadata.isPersonal)
          this.#options.watchers.divide(selection, runsAs, this.#runtime.platform.clock.now());
        const isDegraded =
          this.#runtime.partitions.replica(address.partition)?.serving === "degraded";
        if (isDegraded && outcome.type === "failed" && outcome.error.code === "unavailable") {
          // Another node may have a majority, so the client must look for it instead of waiting here.
          done({ type: "failed", code: "not_owner", message: outcome.error.message });
        } else done(queryOutcome(outcome, metadata.isStuck));
      },
    });
    if (selection.isRunning) this.#running.set(selection, turn);
  }
}
