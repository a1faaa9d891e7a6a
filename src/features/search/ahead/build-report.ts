/** Tells operators which indexes this node is building, in its status, its log and its metrics. */
import type { PartitionId } from "../../../model/ids.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { FeatureMetric } from "../../../runtime/hooks.ts";
import type { FunctionIndex } from "../function-index.ts";
import type { IndexBuild, MissingStandby } from "../index-stats.ts";
import type { Searched } from "./searched.ts";
import type { Standby } from "./standby.ts";

/** What this needs of the node's `Indexes`. */
interface Indexes {
  readonly searched: Searched;
  readonly standby: Standby;
  readonly running: readonly FunctionIndex[];
  readonly builds: IndexBuild[];
  review(): void;
}

/** A build is logged once it has lasted this long, and again at the longer interval. */
const logMs = { first: 2_000, again: 30_000 };
/** How long after its start a node may hold up a rolling restart. */
const warmUpMsMax = 300_000;
/** What indexing a key is taken to cost, if this node has built too little to know. */
const usualKeyMs = 0.2;
const measuredKeysMin = 1_000;

const purposes = {
  searches: "for searches, which wait meanwhile",
  takeover: "for a takeover",
  deploy: "for a deploy or rollback",
} as const;

interface Logged {
  readonly what: string;
  readonly beganAt: number;
  loggedAt: number | undefined;
}

export class BuildReport {
  readonly #runtime: Runtime;
  readonly #indexes: Indexes;
  readonly #logged = new Map<string, Logged>();
  #warmsUpUntil: number | undefined;

  constructor(runtime: Runtime, indexes: Indexes) {
    this.#runtime = runtime;
    this.#indexes = indexes;
  }

  /**
   * Whether this node has just started, and could not yet take over from the next node to be restarted.
   * A node that leads keys is needed for calls, so it never is.
   */
  get isWarmingUp(): boolean {
    const { self, platform, partitions, routes, requests } = this.#runtime;
    const now = platform.clock.now();
    if (now >= (this.#warmsUpUntil ??= now + warmUpMsMax)) return false;
    const held = [...partitions.held()];
    const leads = held.some(
      ([one, { entityCount }]) => entityCount > 0 && partitions.isPrimary(one),
    );
    const willInherit = (partition: PartitionId): boolean => {
      const primary = routes.primaryOf(partition);
      if (primary === "" || primary === self || !requests.reaches(primary)) return false;
      return routes.ownersOf(partition).find((node) => node !== primary) === self;
    };
    const all = Array.from({ length: routes.partitionCount }, (_, partition) => partition);
    const inherited = leads ? [] : all.filter(willInherit);
    const isCold = this.#indexes.running.some(
      (index) => index.hasStandby && !index.isReadyFor(inherited),
    );
    if (!isCold) this.#warmsUpUntil = -Infinity;
    return isCold;
  }

  status(): { indexBuilds?: IndexBuild[]; missingStandbys?: MissingStandby[] } {
    this.#indexes.review();
    const [indexBuilds, missingStandbys] = [this.#indexes.builds, this.#missing()];
    return {
      ...(indexBuilds.length > 0 && { indexBuilds }),
      ...(missingStandbys.length > 0 && { missingStandbys }),
    };
  }

  metrics(): FeatureMetric[] {
    const shares = new Map(this.#indexes.running.map(({ registered }) => [registered.name, 1]));
    for (const { function: name, share } of this.#indexes.builds)
      shares.set(name, Math.min(share, shares.get(name) ?? 1));
    const help = "how much of an index is built, for searches, a takeover and a deploy: 0 to 1";
    return [{ name: "index_built_ratio", help, value: shares }];
  }

  /** Logs the builds that take long, and their ends. Call it every second. */
  log(): void {
    const { clock, logger } = this.#runtime.platform;
    const now = clock.now();
    const ended = new Map(this.#logged);
    for (const { function: name, purpose, share } of this.#indexes.builds) {
      const what = `the index of ${name} ${purposes[purpose]}`;
      const build = this.#logged.get(what) ?? { what, beganAt: now, loggedAt: undefined };
      this.#logged.set(what, build);
      ended.delete(what);
      const { beganAt, loggedAt } = build;
      if (now < (loggedAt === undefined ? beganAt + logMs.first : loggedAt + logMs.again)) continue;
      build.loggedAt = now;
      logger.info(`builds ${what}`, { percent: Math.floor(100 * share) });
    }
    for (const { what, beganAt, loggedAt } of ended.values()) {
      this.#logged.delete(what);
      const seconds = Math.round((now - beganAt) / 1_000);
      if (loggedAt !== undefined)
        logger.info(`no longer builds ${what.split(",")[0]!}`, { seconds });
    }
  }

  #missing(): MissingStandby[] {
    const { partitions } = this.#runtime;
    const { running, searched, standby } = this.#indexes;
    const lacking = running.filter((one) => !one.hasStandby && searched.has(one.registered.name));
    if (lacking.length === 0) return [];
    const inherited = [...partitions.held()].filter(([one]) => standby.isWanted(one, false));
    if (inherited.length === 0) return [];
    return lacking.map((index) => {
      const { count, ms } = index.passed;
      const keysPerPartition = index.stats().keys / Math.max(1, index.partitionsOn("led").length);
      const keyMs = count < measuredKeysMin ? usualKeyMs : ms / count;
      const buildMs = Math.ceil(inherited.length * keysPerPartition * keyMs);
      return { function: index.registered.name, buildMs };
    });
  }
}
