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
import type { Registry } from "../../runtime/registry/registry.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";

/** The kinds of problem that a connector can have, most urgent first. */
export const problemKinds = ["stopped", "retrying", "setAside"] as const;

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
}

type Standing = Pick<ConnectorNews, "state" | "lag" | "problem" | "remedy"> & {
  readonly address: EntityAddress;
};
type Counters = { -readonly [N in "passed" | "rejected" | "lastRejection"]: ConnectorFigures[N] };

const noCounts: Readonly<Counters> = { passed: 0, rejected: 0, lastRejection: "" };

export class ConnectorBoard {
  readonly #registry: Registry;
  readonly #standings = new LedKeys<Standing>();
  readonly #counters = new Map<string, Counters>();

  constructor(registry: Registry) {
    this.#registry = registry;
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
    if (state === "idle" && problem === "") this.#standings.delete(partition, name);
    else this.#standings.set(partition, name, { address, state, lag, problem, remedy });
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
      return { name, kind, ...summaryOf(own), ...(this.#counters.get(name) ?? noCounts) };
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
