/**
 * Everything that a cluster holds, as lines: partition after partition, each from the node that leads it.
 * If that node dies, the next one goes on behind the last line.
 */
import { LatticeError } from "latticework";
import { Patience, type Cluster } from "./cluster.ts";

export interface Wanted {
  readonly form: "values" | "images";
  /** Only of these functions; none: of all. */
  readonly functions: readonly string[];
  /** Where to begin: behind this key (`function/key`, "" for none) of this partition. */
  readonly partition: number;
  readonly after: string;
}

export interface Piece {
  /** Whole lines, each with its end; may be none. */
  readonly lines: Buffer;
  /** Partitions that are read to their end. */
  readonly doneCount: number;
}

const lineEnd = 0x0a;

/** Partitions that are asked for before their turn, so that nobody waits for each answer. */
const aheadCount = 4;

interface Reader {
  readonly first: Promise<IteratorResult<Buffer, unknown>>;
  readonly others: AsyncGenerator<Buffer>;
}

/** @throws LatticeError once a partition has been out of reach for a minute */
export async function* readCluster(cluster: Cluster, wanted: Wanted): AsyncGenerator<Piece> {
  const { partitionCount } = cluster;
  const readers: Reader[] = [];
  let begunCount = wanted.partition;
  try {
    for (let partition = wanted.partition; partition < partitionCount; partition += 1) {
      for (; begunCount < Math.min(partition + aheadCount, partitionCount); begunCount += 1) {
        const after = begunCount === wanted.partition ? wanted.after : "";
        readers.push(begin(readPartition(cluster, begunCount, { ...wanted, after })));
      }
      const { first, others } = readers[0]!;
      const result = await first;
      if (result.done !== true) yield { lines: result.value, doneCount: partition };
      for await (const lines of others) yield { lines, doneCount: partition };
      readers.shift();
      yield { lines: Buffer.alloc(0), doneCount: partition + 1 };
    }
  } finally {
    for (const { others } of readers) void others.return(undefined);
  }
}

function begin(others: AsyncGenerator<Buffer>): Reader {
  const first = others.next();
  // Whoever takes it hears of the failure.
  first.catch(() => undefined);
  return { first, others };
}

async function* readPartition(
  cluster: Cluster,
  partition: number,
  { form, functions, after: begin }: Wanted,
): AsyncGenerator<Buffer> {
  const patience = new Patience(cluster);
  let last: Buffer | undefined;
  for (;;) {
    const after = last === undefined ? begin : nameIn(lastLineOf(last));
    const query = new URLSearchParams({ form, after });
    for (const name of functions) query.append("function", name);
    try {
      const { operator, forwards } = cluster.sourceOf(partition);
      if (forwards) query.set("forward", "");
      for await (const lines of wholeLines(
        operator.read(`export/${String(partition)}?${query.toString()}`),
      )) {
        last = lines;
        patience.renew();
        yield lines;
      }
      return;
    } catch (error) {
      if (query.has("forward") && isLeaderTooOld(error)) {
        // The leader may have been unknown only for a moment.
        await cluster.look();
        if (!cluster.sourceOf(partition).forwards) continue;
      }
      await patience.after(error);
    }
  }
}

function isLeaderTooOld(error: unknown): boolean {
  return error instanceof LatticeError && error.code === "failed_precondition";
}

async function* wholeLines(source: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer> {
  let rest: readonly Uint8Array[] = [];
  for await (const bytes of source) {
    const end = bytes.lastIndexOf(lineEnd) + 1;
    if (end > 0) yield Buffer.concat([...rest, bytes.subarray(0, end)]);
    rest = end > 0 ? [bytes.subarray(end)] : [...rest, bytes];
  }
}

/** Without its end. @param lines whole ones */
function lastLineOf(lines: Buffer): string {
  const begin = lines.lastIndexOf(lineEnd, lines.length - 2) + 1;
  return lines.toString("utf8", begin, lines.length - 1);
}

/** The key of an exported line, as `function/key`. */
export function nameIn(line: string): string {
  const { function: functionName, key } = JSON.parse(line) as Readonly<Record<string, string>>;
  return `${functionName ?? ""}/${key ?? ""}`;
}
