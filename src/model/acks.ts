/**
 * How many copies of a change a call waits for: a given number, all of them (`"all"`), or a
 * majority written to disk (`"durable"`).
 */
export type Acks = number | "all" | "durable";

/** The number of replicas that a query reads; the newest answer wins. */
export type ReaderCount = 2 | 3 | 4 | 5 | 6 | 7;

/**
 * Where a query runs:
 * - `"primary"`: where the handlers run. It sees every change that was answered before the query
 *   was sent, unless the function serves during splits;
 * - `"linearizable"`: also there, but a majority confirms the primary, so no lease is trusted;
 * - `"any"`: on any owner, with the state that it knows to be committed;
 * - a number: on that many owners, or all if there are fewer. The newest answer counts.
 */
export type ReadFrom = "primary" | "any" | "linearizable" | ReaderCount;

/**
 * A query's `ReadFrom` option, as sent to one replica. The extra value `1` asks the replica to
 * answer from its own copy, so that the answers of several replicas can be compared.
 */
export type OwnReadFrom = ReadFrom | 1;

/** Whether to serve or refuse calls when a majority of a partition's owners is unreachable. */
export type WhenSplit = "serve" | "refuse";

/** Returns the stricter of two settings. `"durable"` outranks any number of copies in memory. */
export function stricterAcks(one: Acks, other: Acks): Acks {
  if (typeof one === "number" && typeof other === "number") return Math.max(one, other);
  return one === "durable" || other === "durable" ? "durable" : "all";
}

/** The smallest integer that is more than half of `count`. */
export function majority(count: number): number {
  return Math.floor(count / 2) + 1;
}
