/** Identifiers: plain strings and numbers, so that they can be map keys and be sent as they are. */

/** A node's name: configured, or else its advertised `host:port`. At most 128 characters, no `#`. */
export type NodeId = string;

/**
 * Identifies one run of a node, and increases with every restart. It is the wall-clock time in
 * milliseconds × 1024 + a random suffix, so it stays below 2^53 until the year 2248.
 */
export type BootId = number;

/**
 * Identifies one run of a node, as `node#boot`. Partitions are owned by processes, never by nodes.
 */
export type ProcessId = string;

/** The number of a partition, a slice of the key space: 0 … partition count − 1. */
export type PartitionId = number;

/**
 * The random 53-bit id of a source of commits: one term of a primary, or one fork (a copy that
 * accepts writes without a majority). See `writer.ts`.
 */
export type WriterId = number;

/** An entity's name, `function/key`. The first `/` separates the two. */
export type EntityName = string;

export function processId(node: NodeId, boot: BootId): ProcessId {
  return `${node}#${boot}`;
}

export function nodeOf(process: ProcessId): NodeId {
  return process.slice(0, process.lastIndexOf("#"));
}

export function bootOf(process: ProcessId): BootId {
  return Number(process.slice(process.lastIndexOf("#") + 1));
}

export function entityName(functionName: string, key: string): EntityName {
  return `${functionName}/${key}`;
}

/**
 * Formats the id of a deduplicated call for logs and errors. It is the same for all attempts on all
 * nodes.
 * @param number the caller's number for the call; 0 if `caller` is an idempotency key
 * @param path locates a nested call: the first one made by `…:7` is `…:7/1`
 */
export function callId(caller: string, number: number, path = ""): string {
  const root = `${caller}:${number}`;
  // Of a path with several parts, only the position is of use to a reader.
  return path === "" ? root : `${root}/${path.split("/").at(-2) ?? path}`;
}

/** Splits `function/key` at its first slash. */
export function splitEntityName(name: EntityName): { functionName: string; key: string } {
  const slash = name.indexOf("/");
  return { functionName: name.slice(0, slash), key: name.slice(slash + 1) };
}

/**
 * The suffix of the caller id that a node uses on behalf of callers without an id, such as HTTP
 * requests.
 */
export const unconnectedSuffix = ".http";
