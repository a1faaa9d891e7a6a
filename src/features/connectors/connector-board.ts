/**
 * Tracks the status of the connectors on this node. Memory is enough, because a key with work or a
 * problem reports again at least every 30 seconds.
 */
import {
  connectorKindOf,
  type ConnectorKind,
  type ConnectorNews,
} from "../../definition/connector.ts";
import type { PartitionId } from "../../model/ids.ts";
import { LedKeys } from "../../model/led-keys.ts";
import type { Clock } from "../../platform/platform.ts";
import type { Registry } from "../../runtime/registry/registry.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";

/** The kinds of problem that a connector can have, most urgent first. */
export const problemKinds = ["stopped", "retrying", "setAside", "skipped"] as const;

/** How long the messages that a source has skipped count as a problem, after the last of them. */
const skipsShownMs = 15 * 60_000;

/** The number of keys that have one kind of problem, with one of them as an example. */
export interface ConnectorProblem {
  readonly kind: (typeof problemKinds)[number];
  readonly count: number;
  readonly key: string;
  readonly problem: string;
  readonly remedy: readonly string[];
}

/** The statistics of one connector on one node. Counters start at zero when the node starts. */
export interface ConnectorFigures {
  readonly name: string;
  readonly kind: ConnectorKind;
  /** The number of connector keys in each state, among those whose primary is this node. */
  readonly states: Readonly<Partial<Record<ConnectorNews["state"], number>>>;
  readonly lag: number;
  /** The connector's problems, most urgent first. */
  readonly problems: readonly ConnectorProblem[];
  /** The number of keys with any problem. */
  readonly failingCount: number;
  readonly passed: number;
  readonly rejected: number;
  readonly lastRejection: string;
  /** The number of events that their source dropped before this sink had room for them. */
  readonly dropped: number;
}

/** The messages that one key has recently rejected. */
interface Skips {
  readonly count: number;
  readonly firstId: string;
  readonly lastId: string;
  readonly staleAt: number;
}

type Standing = Pick<ConnectorNews, "state" | "lag" | "problem" | "remedy"> & {
  readonly address: EntityAddress;
  readonly skips: Skips | undefined;
};
type Counters = { -readonly [N in "passed" | "rejected" | "lastRejection"]: ConnectorFigures[N] };

const noCounts: Readonly<Counters> = { passed: 0, rejected: 0, lastRejection: "" };

export class ConnectorBoard {
  readonly #registry: Registry;
  readonly #missedBy: ReadonlyMap<string, number>;
  readonly #clock: Clock;
  readonly #standings = new LedKeys<Standing>();
  readonly #counters = new Map<string, Counters>();

  constructor(registry: Registry, missedBy: ReadonlyMap<string, number>, clock: Clock) {
    this.#clock = clock;
    this.#registry = registry;
    this.#missedBy = missedBy;
  }

  note(address: EntityAddress, news: ConnectorNews, isLedHere: boolean): void {
    const { state, lag, problem, remedy, passedCount, rejections } = news;
    const counters = this.#counters.get(address.functionName) ?? { ...noCounts };
    this.#counters.set(address.functionName, counters);
    counters.passed += passedCount;
    counters.rejected += rejections.length;
    counters.lastRejection = rejections.at(-1) ?? counters.lastRejection;
    if (!isLedHere) return;
    const { partition, name } = address;
    const before = this.#standings.get(partition, name);
    const skips = withSkips(before?.skips, rejections, this.#clock.now());
    if (state === "idle" && problem === "") this.#standings.delete(partition, name);
    else this.#standings.set(partition, name, { address, state, lag, problem, remedy, skips });
  }

  partitionEnded(partition: PartitionId): void {
    this.#standings.take(partition);
  }

  get figures(): readonly ConnectorFigures[] {
    const all = [...this.#standings.values()];
    return this.#registry.names.flatMap((name) => {
      const kind = connectorKindOf(this.#registry.find(name).definition);
      if (kind === undefined) return [];
      const own = all.filter(({ address }) => address.functionName === name);
      const dropped = this.#missedBy.get(name) ?? 0;
      const summary = summaryOf(own);
      const skipped = kind === "source" ? skipProblems(own, this.#clock.now()) : [];
      const problems = [...summary.problems, ...skipped];
      return {
        name,
        kind,
        ...summary,
        problems,
        ...(this.#counters.get(name) ?? noCounts),
        dropped,
      };
    });
  }
}

function summaryOf(standings: readonly Standing[]) {
  const states: Partial<Record<Standing["state"], number>> = {};
  for (const { state } of standings) states[state] = (states[state] ?? 0) + 1;
  const failing = standings.filter(({ problem }) => problem !== "");
  const problems = problemKinds.flatMap((kind) => {
    const keys = failing.filter((standing) => problemKindOf(standing) === kind);
    if (keys.length === 0) return [];
    const { address, problem, remedy = [] } = keys[0]!;
    return { kind, count: keys.length, key: address.key, problem, remedy };
  });
  return {
    states,
    lag: standings.reduce((sum, { lag }) => sum + lag, 0),
    failingCount: failing.length,
    problems,
  };
}

function problemKindOf({ state }: Standing): ConnectorProblem["kind"] {
  if (state === "idle" || state === "publishing") return "setAside";
  return state === "stopped" ? "stopped" : "retrying";
}

function withSkips(
  before: Skips | undefined,
  rejections: readonly string[],
  now: number,
): Skips | undefined {
  if (rejections.length === 0) return before;
  const recent = before !== undefined && before.staleAt > now ? before : undefined;
  const ids = rejections.map((rejection) => rejection.split(": ", 1)[0]!);
  return {
    count: (recent?.count ?? 0) + ids.length,
    firstId: recent?.firstId ?? ids[0]!,
    lastId: ids.at(-1)!,
    staleAt: now + skipsShownMs,
  };
}

function skipProblems(standings: readonly Standing[], now: number): ConnectorProblem[] {
  const keys = standings.filter(({ skips }) => skips !== undefined && skips.staleAt > now);
  if (keys.length === 0) return [];
  const { address, skips } = keys[0]!;
  const { count, firstId, lastId } = skips!;
  const problem = count === 1 ? `id ${firstId}` : `${count} with ids from ${firstId} to ${lastId}`;
  return [{ kind: "skipped", count: keys.length, key: address.key, problem, remedy: [] }];
}
