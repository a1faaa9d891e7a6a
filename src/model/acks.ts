/**
 * What a change must reach before its call is answered. By default, that is a majority of the key's
 * owners, and the disks of those among them that have a data folder.
 * - `"durable"`: the disks of a majority. The call is refused if the nodes have no data folders;
 * - `"all"`: like the default, and every owner holds the change;
 * - a number above 1: like the default, and that many owners hold it. The call is refused if there
 *   are fewer;
 * - `"majority"`: the memory of a majority, and no disk;
 * - `1`: the memory of the primary, and no disk.
 */
export type Acks = number | "majority" | "all" | "durable";

/**
 * `Acks`, or `"kept"` for the default (rule 23 of `replication/README.md`). As the option of a call,
 * which only nodes give, `"kept"` means at least that.
 */
export type OwnAcks = Acks | "kept";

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

export function waitsForDisks(acks: OwnAcks): boolean {
  return acks !== 1 && acks !== "majority";
}

/** Returns the stricter of two settings. `"durable"` outranks any number of copies. */
export function stricterAcks(one: OwnAcks, other: OwnAcks): OwnAcks {
  return one === other || rankOf(one) > rankOf(other) ? one : other;
}

/** The ranks of the named settings among the numbers of copies, which end at 254. */
const ranks = { majority: 1.25, kept: 1.5, all: 255, durable: 256 };

function rankOf(acks: OwnAcks): number {
  return typeof acks === "number" ? acks : ranks[acks];
}

/** The smallest integer that is more than half of `count`. */
export function majority(count: number): number {
  return Math.floor(count / 2) + 1;
}
