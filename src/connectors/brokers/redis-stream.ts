/**
 * The connector adapter for Redis Streams. It does not use consumer groups. Redis does not record
 * what it has trimmed, so to detect losses a read position includes the number of entries added up
 * to that point.
 */
import { isUtf8 } from "node:buffer";
import {
  checkOptions,
  hidden,
  integer,
  invalid,
  isRecord,
} from "../../definition/checks/options.ts";
import type { Batch, Loss, ReadRequest, SinkAdapter, SourceAdapter } from "../adapter.ts";
import { packedBy } from "../kept-message.ts";
import { checkPartition, nameByKey, nameFor, urlRule, type NameByKey } from "./options.ts";
import { RedisConnections, type Client } from "./redis-connections.ts";

export interface RedisStreamOptions {
  /**
   * The server's URL: `redis://user:password@host:6379`, or `rediss://…` for TLS. For Redis
   * Cluster, use any of its nodes.
   */
  readonly url: string;
  /** The name of the Redis stream, or a function that computes it from the connector's key. */
  readonly stream: NameByKey;
  /** Makes a sink trim the stream to about this many entries. @default no trimming */
  readonly maxLength?: number | undefined;
  /** For `rediss://`: options of Node's `tls.connect`, such as `ca`, `cert`, `key` and `servername`. */
  readonly tls?: Readonly<Record<string, unknown>> | undefined;
}

export interface RedisMessage {
  readonly id: string;
  readonly stream: string;
  /** The stream entry's fields as strings. Accessing one that is not valid UTF-8 throws. */
  readonly fields: Readonly<Record<string, string>>;
  /** The entry's fields as raw bytes. `redisStream` always provides them. */
  readonly bytes?: Readonly<Record<string, Uint8Array>>;
}

type Entry = readonly [id: Buffer, fields: readonly Buffer[]];

interface Position {
  readonly id: string;
  /** The number of entries ever added to the stream, up to and including this position. */
  readonly count: number;
}

/** The metadata of a Redis stream and the entries read from it, as of the same moment. */
interface Snapshot {
  /** The position of the newest entry that was ever added to the stream. */
  readonly end: Position;
  readonly length: number;
  readonly firstId: string | undefined;
  readonly entries: readonly Entry[];
}

const where = "redisStream";
const rules = {
  url: urlRule("redis", "rediss"),
  stream: { ...nameByKey, default: null },
  maxLength: integer(1),
  tls: { wanted: "an object", accepts: isRecord, got: hidden },
};
const beginning: Position = { id: "0-0", count: 0 };
const pageSize = 1_000;
const visible = { enumerable: true, configurable: true };

/**
 * A Redis stream, as a source's `from` or a sink's `to`. It needs the package `@redis/client`; a
 * source needs Redis 7. A sink adds entries with the fields `id`, `key` and `data`.
 * @throws LatticeError `invalid_argument` for an invalid option
 */
export function redisStream(
  options: RedisStreamOptions,
): SourceAdapter<Required<RedisMessage>> & SinkAdapter {
  const { url, stream, maxLength, tls } = checkOptions(where, options, rules, "{ url, stream }");
  const connections = new RedisConnections(url, tls);
  const streamOf = (partition: string): string => {
    checkPartition(where, "stream", stream, partition);
    return nameFor(stream, partition);
  };
  const trimming = maxLength === undefined ? [] : ["MAXLEN", "~", String(maxLength)];
  return {
    ...packedBy({ pack, unpack }),
    async read(request) {
      const { partition, signal } = request;
      // A read that waits blocks its connection.
      const use = { stream: streamOf(partition), name: `read ${partition}`, signal };
      return connections.use(use, (client) => read(client, use.stream, request));
    },
    async locate(id, { partition, signal }) {
      const use = { stream: streamOf(partition), name: "", signal };
      return connections.use(use, (client) => locate(client, use.stream, id));
    },
    async publish({ id, key, json }, signal) {
      const use = { stream: nameFor(stream, key), name: "", signal };
      const command = ["XADD", use.stream, ...trimming, "*", "id", id, "key", key, "data", json];
      await connections.use(use, (client) => client.sendCommand(command));
    },
  };
}

async function read(
  client: Client,
  stream: string,
  { after, limit, waitMs }: ReadRequest,
): Promise<Batch<Required<RedisMessage>> | Loss> {
  const given = after === undefined ? undefined : positionFrom(after);
  const { id } = given ?? beginning;
  const look = async (): Promise<Batch<Required<RedisMessage>> | Loss> =>
    batchOf(stream, given, limit, await snapshotOf(client, stream, id, limit));
  const batch = await look();
  if ("lost" in batch || batch.entries.length > 0 || waitMs === 0) return batch;
  const wait = ["XREAD", "COUNT", "1", "BLOCK", String(waitMs), "STREAMS", stream, id];
  return (await client.sendCommand<unknown>(wait)) === null ? batch : look();
}

function batchOf(
  stream: string,
  given: Position | undefined,
  limit: number,
  snapshot: Snapshot,
): Batch<Required<RedisMessage>> | Loss {
  const { end, length } = snapshot;
  const from = given ?? { ...beginning, count: end.count - length };
  const lost = lossOf(from, snapshot);
  if (lost !== undefined) {
    const resumeAfter = resumptionOf(from, snapshot);
    return { lost: `the stream ${stream} ${lost}`, lastId: from.id, resumeAfter };
  }
  const entries = snapshot.entries.map((entry, at) => {
    const message = messageOf(stream, entry);
    const { id } = message;
    return { id, position: textOf({ id, count: from.count + at + 1 }), message };
  });
  // Deleting single entries makes the count drift; reaching the end corrects it.
  const isAtEnd = entries.length < limit || entries.at(-1)!.id === end.id;
  if (isAtEnd) return { entries, position: textOf(end), lag: 0 };
  const lag = Math.max(1, end.count - from.count - limit);
  return { entries, position: entries.at(-1)!.position, lag };
}

function messageOf(stream: string, [id, pairs]: Entry): Required<RedisMessage> {
  const fields: Record<string, string> = {};
  const bytes: Record<string, Buffer> = {};
  for (let at = 0; at < pairs.length; at += 2) {
    const name = pairs[at]!.toString();
    const value = pairs[at + 1]!;
    const text = value.toString();
    setOwn(bytes, name, value);
    // Decoding replaces invalid bytes by U+FFFD, so other text needs no check.
    if (!text.includes("\ufffd") || isUtf8(value)) setOwn(fields, name, text);
    else setUnreadable(fields, name);
  }
  // `bytes` is not enumerable, so a route that passes on the whole message sends each field once.
  const message = { id: id.toString(), stream, fields } as Required<RedisMessage>;
  return Object.defineProperty(message, "bytes", { value: bytes });
}

type Packed = { readonly stream: string; readonly id: string; readonly pairs: Uint8Array[] };

function pack({ stream, id, bytes }: Required<RedisMessage>): Packed {
  const pairs = Object.entries(bytes).flatMap(([name, value]) => [Buffer.from(name), value]);
  return { stream, id, pairs: pairs.map((part) => new Uint8Array(part)) };
}

function unpack({ stream, id, pairs }: Packed): Required<RedisMessage> {
  return messageOf(stream, [Buffer.from(id), pairs.map((part) => Buffer.from(part))]);
}

/** Sets a property, also if its name is `__proto__` or the entry has repeated it. */
function setOwn<V>(record: Record<string, V>, name: string, value: V): void {
  if (name in record) Object.defineProperty(record, name, { ...visible, value, writable: true });
  else record[name] = value;
}

function setUnreadable(fields: Record<string, string>, name: string): void {
  Object.defineProperty(fields, name, {
    ...visible,
    get() {
      throw new Error(`the field ${name} is not UTF-8: read it from message.bytes`);
    },
  });
}

/**
 * Returns the id after which to resume reading once messages were lost. This is not always
 * "oldest", because a stream restored from a snapshot still has entries that were already read.
 */
function resumptionOf(from: Position, { end, firstId }: Snapshot): string {
  if (firstId === undefined || isBefore(from.id, firstId)) return "oldest";
  return isBefore(end.id, from.id) ? end.id : from.id;
}

function lossOf(from: Position, { end, length, firstId }: Snapshot): string | undefined {
  const isAllUnread = firstId === undefined || isBefore(from.id, firstId);
  const missingCount = isAllUnread ? end.count - from.count - length : 0;
  if (end.count < from.count || isBefore(end.id, from.id) || missingCount < 0) {
    return "was deleted or replaced, or has lost its newest entries";
  }
  return missingCount > 0 ? `was trimmed, and has lost ${missingCount} unread messages` : undefined;
}

async function locate(client: Client, stream: string, wanted: string): Promise<string> {
  const { end } = await snapshotOf(client, stream, beginning.id, 1);
  if (wanted === "newest") return textOf(end);
  if (!/^\d+-\d+$/.test(wanted) || isBefore(end.id, wanted)) {
    throw invalid(where, `the ids of ${stream} are like ${end.id}, which is its newest`);
  }
  let { count } = end;
  for (let id: string | undefined = wanted; id !== undefined;) {
    const command = ["XRANGE", stream, `(${id}`, end.id, "COUNT", String(pageSize)];
    const page: readonly Entry[] = await client.sendCommand<Entry[]>(command);
    count -= page.length;
    id = page[pageSize - 1]?.[0].toString();
  }
  return textOf({ id: wanted, count });
}

async function snapshotOf(
  client: Client,
  stream: string,
  after: string,
  limit: number,
): Promise<Snapshot> {
  const transaction = client
    .multi()
    .addCommand(["XINFO", "STREAM", stream])
    .addCommand(["XRANGE", stream, `(${after}`, "+", "COUNT", String(limit)]);
  const replies = await transaction.exec().catch((error: unknown) => {
    const [reply] = (error as { readonly replies?: readonly unknown[] }).replies ?? [];
    if (!(reply instanceof Error)) throw error;
    if (!reply.message.includes("no such key")) throw reply;
    return undefined;
  });
  if (replies === undefined) return { end: beginning, length: 0, firstId: undefined, entries: [] };
  const [pairs, entries] = replies as unknown as [readonly unknown[], readonly Entry[]];
  const info = recordOf(pairs);
  if (!("entries-added" in info)) throw invalid(where, "a source needs Redis 7 or later");
  return {
    end: { id: String(info["last-generated-id"]), count: Number(info["entries-added"]) },
    length: Number(info["length"]),
    firstId: (info["first-entry"] as Entry | null)?.[0].toString(),
    entries,
  };
}

function recordOf<V>(pairs: readonly V[]): Record<string, V> {
  const names = pairs.filter((_, at) => at % 2 === 0);
  return Object.fromEntries(names.map((name, at) => [String(name), pairs[2 * at + 1]!]));
}

function isBefore(one: string, other: string): boolean {
  const rankOf = (id: string): bigint =>
    id.split("-").reduce((rank, part) => (rank << 64n) + BigInt(part), 0n);
  return rankOf(one) < rankOf(other);
}

function textOf({ id, count }: Position): string {
  return `${id} ${count}`;
}

function positionFrom(text: string): Position {
  const [, id, count] = /^(\d+-\d+) (\d+)$/.exec(text) ?? [];
  if (id === undefined) throw new Error("the stored position is not of Redis: call seek");
  return { id, count: Number(count) };
}
