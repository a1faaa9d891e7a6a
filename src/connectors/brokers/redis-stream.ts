/**
 * Redis Streams, without consumer groups. Redis does not mark what it has trimmed, so a position also
 * counts the entries that were added up to it.
 */
import { checkOptions, integer, invalid } from "../../definition/checks/options.ts";
import type { Batch, Loss, ReadRequest, SinkAdapter, SourceAdapter } from "../adapter.ts";
import { Connections } from "./connections.ts";
import { checkPartition, missing, nameByKey, nameFor, urlRule, type NameByKey } from "./options.ts";

export interface RedisStreamOptions {
  /** `redis://user:password@host:6379`, or `rediss://…` for TLS. */
  readonly url: string;
  /** The name of the stream. */
  readonly stream: NameByKey;
  /** For a sink: trim the stream to about so many entries. @default it is not trimmed */
  readonly maxLength?: number | undefined;
}

export interface RedisMessage {
  readonly id: string;
  readonly stream: string;
  /** Read as UTF-8. */
  readonly fields: Readonly<Record<string, string>>;
}

type Client = Awaited<ReturnType<typeof open>>;
type Entry = readonly [id: string, fields: readonly string[]];

interface Position {
  readonly id: string;
  /** How many entries were added up to this one. */
  readonly count: number;
}

/** A stream at one moment. */
interface Snapshot {
  /** The newest entry that it has ever had. */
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
};
const beginning: Position = { id: "0-0", count: 0 };
const pageSize = 1_000;

/**
 * A Redis stream, as a source's `from` or a sink's `to`. It needs the package `@redis/client`; a source
 * needs Redis 7. A sink adds entries with the fields `id`, `key` and `data`.
 */
export function redisStream(
  options: RedisStreamOptions,
): SourceAdapter<RedisMessage> & SinkAdapter {
  const { url, stream, maxLength } = checkOptions(where, options, rules, "{ url, stream }");
  const connections = new Connections(
    () => open(url),
    (client) => client.destroy(),
  );
  const streamOf = (partition: string): string => {
    checkPartition(where, "stream", stream, partition);
    return nameFor(stream, partition);
  };
  const trimming = maxLength === undefined ? [] : ["MAXLEN", "~", String(maxLength)];
  return {
    // A read that waits blocks its connection.
    read: (request) =>
      connections.use(`read ${request.partition}`, request.signal, (client) =>
        read(client, streamOf(request.partition), request),
      ),
    locate: (id, { partition, signal }) =>
      connections.use("", signal, (client) => locate(client, streamOf(partition), id)),
    async publish({ id, key, json }, signal) {
      const fields = ["id", id, "key", key, "data", json];
      const command = ["XADD", nameFor(stream, key), ...trimming, "*", ...fields];
      await connections.use("", signal, (client) => client.sendCommand(command));
    },
  };
}

async function open(url: string) {
  const { createClient } = await import("@redis/client").catch(missing(where, "@redis/client"));
  const client = createClient({ url, RESP: 2, socket: { reconnectStrategy: false } });
  // Commands fail with the same error.
  client.on("error", () => undefined);
  return client.connect();
}

async function read(
  client: Client,
  stream: string,
  { after, limit, waitMs }: ReadRequest,
): Promise<Batch<RedisMessage> | Loss> {
  const given = after === undefined ? undefined : positionFrom(after);
  const { id } = given ?? beginning;
  const look = async (): Promise<Batch<RedisMessage> | Loss> =>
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
): Batch<RedisMessage> | Loss {
  const { end, length } = snapshot;
  const from = given ?? { ...beginning, count: end.count - length };
  const lost = lossOf(from, snapshot);
  if (lost !== undefined) return { lost: `the stream ${stream} ${lost}` };
  const entries = snapshot.entries.map(([id, fields], at) => ({
    id,
    position: textOf({ id, count: from.count + at + 1 }),
    message: { id, stream, fields: recordOf(fields) },
  }));
  // Entries that were deleted one by one put the count off, and the end sets it right.
  const isAtEnd = entries.length < limit || entries.at(-1)!.id === end.id;
  if (isAtEnd) return { entries, position: textOf(end), lag: 0 };
  return { entries, position: entries.at(-1)!.position, lag: end.count - from.count - limit };
}

function lossOf(from: Position, { end, length, firstId }: Snapshot): string | undefined {
  const isAllUnread = firstId === undefined || isBefore(from.id, firstId);
  const missingCount = isAllUnread ? end.count - from.count - length : 0;
  if (end.count < from.count || isBefore(end.id, from.id) || missingCount < 0) {
    return "was deleted or replaced";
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
    id = page[pageSize - 1]?.[0];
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
    firstId: (info["first-entry"] as Entry | null)?.[0],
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
