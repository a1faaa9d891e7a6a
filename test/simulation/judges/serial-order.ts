/**
 * Checks a history for strict serializability. The order of each key's versions is known, so it is
 * enough that the dependencies between the calls, with those of real time, have no cycle (Adya 1999).
 */
import type { Read } from "../workload/transfer-functions.ts";

/** A transaction, a plain call or a read, as its caller saw it. */
export interface Transfer {
  readonly id: string;
  /** When it was sent, and when it was answered `ok`. */
  readonly from: number;
  to: number;
  /** A planned refusal is `ok`: it has reads, and no writes. */
  answer: "ok" | "not run" | "unknown";
  /** The ids of the steps that must take effect together. */
  writes: readonly string[];
  reads: readonly Read[];
}

/** For each key, the ids of the steps that have written it, in order. */
export type Versions = ReadonlyMap<string, readonly string[]>;

/** For each transfer, those that must come after it, each with a reason. */
type Graph = Map<string, Map<string, string>>;

export function transferOf(step: string): string {
  return step.split(".")[0]!;
}

/** Says why no serial order explains a history, or returns `undefined` if one does. */
export function anomalyIn(transfers: readonly Transfer[], versions: Versions): string | undefined {
  const graph: Graph = new Map(transfers.map(({ id }) => [id, new Map<string, string>()]));
  const order = (first: string | undefined, second: string | undefined, why: string): void => {
    if (first === undefined || second === undefined) return;
    const [from, to] = [transferOf(first), transferOf(second)];
    if (from !== to) graph.get(from)!.set(to, why);
  };
  for (const [key, steps] of versions)
    for (const [at, step] of steps.entries()) order(step, steps[at + 1], `ww ${key}`);
  for (const { id, reads, to } of transfers) {
    for (const [key, last] of reads.filter(([, step]) => transferOf(step) !== id)) {
      const steps = versions.get(key) ?? [];
      const at = steps.indexOf(last);
      if (at < 0 && last !== "") return `${id} has read ${last} of ${key}, which never committed`;
      order(steps[at], id, `wr ${key}`);
      order(id, steps[at + 1], `rw ${key}`);
    }
    for (const later of transfers) if (to < later.from) order(id, later.id, "time");
  }
  return cycleIn(graph);
}

function cycleIn(graph: Graph): string | undefined {
  const cleared = new Set<string>();
  const visit = (id: string, path: readonly string[]): string | undefined => {
    if (path.includes(id)) return [...path.slice(path.indexOf(id)), id].join(" ");
    for (const [next, why] of graph.get(id)!) {
      const cycle = cleared.has(next) ? undefined : visit(next, [...path, id, `─${why}─▶`]);
      if (cycle !== undefined) return cycle;
    }
    cleared.add(id);
    return undefined;
  };
  for (const id of graph.keys()) {
    const cycle = visit(id, []);
    if (cycle !== undefined) return cycle;
  }
  return undefined;
}
