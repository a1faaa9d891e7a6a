/**
 * Keeps watched searches current until an upgrade is finished. Nodes of 0.3.0 push nothing, so a
 * few times per second every node is asked which of the searches its changes affect.
 */
import type { SearchInput } from "../../definition/search.ts";
import type { EntityName, NodeId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { NodeRequest, RequestName } from "../../runtime/operations.ts";
import type { Selection } from "../watch/subscriptions/selection.ts";
import type { Indexes } from "./indexes.ts";
import { queryOf } from "./query-of.ts";

export const changesOperation: RequestName<ChangesInput, Changes> = "(changes)";
const pollMs = 200;
const pollTimeoutMs = 1_000;

/** The watched searches of one function. */
interface Watched {
  readonly searches: Map<Selection, SearchInput>;
  /** The position reached in the change log of each node that answered the last poll. */
  positions: ReadonlyMap<NodeId, number>;
}

interface ChangesInput {
  readonly since: number;
  readonly searches: readonly SearchInput[];
}

interface Changes {
  readonly position: number;
  /** Whether each search in the request may have a new result. */
  readonly touched: readonly boolean[];
}

export class PolledSearches {
  readonly #runtime: Runtime;
  readonly #indexes: Indexes;
  readonly #changed: (name: EntityName) => void;
  readonly #watched = new Map<string, Watched>();

  /**
   * @param changed is called when a watched search must run again, with the entity name under which
   *   the watch is registered
   */
  constructor(runtime: Runtime, indexes: Indexes, changed: (name: EntityName) => void) {
    this.#runtime = runtime;
    this.#indexes = indexes;
    this.#changed = changed;
  }

  add(functionName: string, selection: Selection, search: SearchInput): void {
    let watched = this.#watched.get(functionName);
    if (watched === undefined) {
      this.#watched.set(functionName, (watched = { searches: new Map(), positions: new Map() }));
      this.#pollLater(functionName, watched);
    }
    watched.searches.set(selection, search);
  }

  #pollLater(functionName: string, watched: Watched): void {
    this.#runtime.scheduler.after(pollMs, () => void this.#poll(functionName, watched));
  }

  async #poll(functionName: string, watched: Watched): Promise<void> {
    const { searches } = watched;
    const untouched = await this.#untouched(functionName, watched);
    for (const selection of searches.keys()) {
      // A result without watchers is kept for a while, and must be recomputed for the next watcher.
      // After the upgrade, a search runs once more to be tracked.
      const isOver = selection.watchers.size === 0 || this.#runtime.format.current >= 11;
      if (isOver) searches.delete(selection);
      if (isOver || !untouched.has(selection)) this.#changed(selection.target.entity);
    }
    if (searches.size === 0) this.#watched.delete(functionName);
    else this.#pollLater(functionName, watched);
  }

  /** Returns the watched searches for which every node reports no relevant change. */
  async #untouched(functionName: string, watched: Watched): Promise<ReadonlySet<Selection>> {
    const { requests, self } = this.#runtime;
    const [selections, searches] = [[...watched.searches.keys()], [...watched.searches.values()]];
    const before = watched.positions;
    const positions = new Map<NodeId, number>();
    const options = { functionName, timeoutMs: pollTimeoutMs };
    const ask = async (node: NodeId): Promise<Changes> => {
      const input = { since: before.get(node) ?? -1, searches };
      const changes = await requests.ask(node, changesOperation, input, options);
      positions.set(node, changes.position);
      return changes;
    };
    const nodes = [...new Set([self, ...requests.peers, ...before.keys()])];
    const answers = await Promise.all(
      nodes.map((node) => ask(node).catch((): Changes => ({ position: -1, touched: [] }))),
    );
    watched.positions = positions;
    return new Set(
      selections.filter((_, at) => answers.every(({ touched }) => touched[at] === false)),
    );
  }

  /** Tells another node which of its watched searches are affected by this node's changes. */
  changes({ functionName, input }: NodeRequest<ChangesInput>): Changes {
    const { registry } = this.#runtime;
    const { since, searches } = input;
    const queries = searches.map((search) => queryOf(registry.find(functionName), search));
    const log = this.#indexes.changesOf(functionName);
    return { position: log?.position ?? -1, touched: log?.touches(since, queries) ?? [] };
  }
}
