/**
 * Reads a cluster's keys as lines, one partition at a time, each from its primary. If a primary
 * dies, its successor continues after the last line. A cut (a consistent snapshot of the cluster)
 * is instead read from the nodes that hold it, and is lost if any of them dies.
 */
import { LatticeError } from "latticework";
import { Patience, type Cluster, type Source } from "./cluster.ts";
import { CutLost, type Cut } from "./cut.ts";

export interface Wanted {
  readonly form: "values" | "images";
  /** The functions whose keys to read. An empty list means all. */
  readonly functions: readonly string[];
  /**
   * The partition at which to begin. Its keys up to `after` (`function/key`, or "" for none) are
   * skipped.
   */
  readonly partition: number;
  readonly after: string;
  readonly cut?: Cut | undefined;
  readonly fallback?: Fallback;
  /** If given, partly written keys do not fail the read. This takes out the lines that name them. */
  readonly unfinished?: { filter(lines: Buffer): Buffer };
  /** If given, the nodes say what the lines leave out. This takes those remarks out again. */
  readonly omissions?: { filter(lines: Buffer): Buffer };
}

/** Lets a read go on where it would otherwise fail. */
export interface Fallback {
  /** Whether a partition has been given up, so that the others are not waited for. */
  readonly hasMissed: boolean;
  /** Is told that the cut cannot be read. Unless this throws, the partition is then read from its primary. */
  cutLost(error: LatticeError): void;
  /** Is told that a partition stays out of reach. Its remaining keys are then left out. */
  missed(partition: number): void;
}

export interface Piece {
  /** Zero or more complete lines, each with its newline. */
  readonly lines: Buffer;
  /** The number of partitions that have been read completely. */
  readonly doneCount: number;
}

const lineEnd = 0x0a;

/** How many partitions are requested at once, to hide the latency of each request. */
const aheadCount = 4;

interface Reader {
  readonly first: Promise<IteratorResult<Buffer, unknown>>;
  readonly others: AsyncGenerator<Buffer>;
}

/**
 * Streams the wanted keys in the order of their partitions.
 * @throws LatticeError once a partition has been unreachable for a minute
 * @throws CutLost if a node has lost its part of the snapshot being read
 */
export async function* readCluster(cluster: Cluster, wanted: Wanted): AsyncGenerator<Piece> {
  const { partitionCount } = cluster;
  const readers: Reader[] = [];
  const filters = [wanted.unfinished, wanted.omissions];
  const whole = (lines: Buffer): Buffer =>
    filters.reduce((left, each) => each?.filter(left) ?? left, lines);
  let begunCount = wanted.partition;
  try {
    for (let partition = wanted.partition; partition < partitionCount; partition += 1) {
      for (; begunCount < Math.min(partition + aheadCount, partitionCount); begunCount += 1) {
        const after = begunCount === wanted.partition ? wanted.after : "";
        readers.push(begin(readPartition(cluster, begunCount, { ...wanted, after })));
      }
      const { first, others } = readers[0]!;
      const result = await first;
      if (result.done !== true) yield { lines: whole(result.value), doneCount: partition };
      for await (const lines of others) yield { lines: whole(lines), doneCount: partition };
      readers.shift();
      yield { lines: Buffer.alloc(0), doneCount: partition + 1 };
    }
  } finally {
    for (const { others } of readers) void others.return(undefined);
  }
}

function begin(others: AsyncGenerator<Buffer>): Reader {
  const first = others.next();
  // A failure is reported later, when `first` is awaited.
  first.catch(() => undefined);
  return { first, others };
}

async function* readPartition(
  cluster: Cluster,
  partition: number,
  wanted: Wanted,
): AsyncGenerator<Buffer> {
  const patience = new Patience(cluster);
  let { cut } = wanted;
  let last: Buffer | undefined;
  for (;;) {
    const after = last === undefined ? wanted.after : nameIn(lastLineOf(last));
    try {
      for await (const lines of linesOf(cluster, partition, { ...wanted, after, cut })) {
        last = lines;
        patience.renew();
        yield lines;
      }
      return;
    } catch (error) {
      if (!(error instanceof LatticeError)) throw error;
      if (isWorthRetry(error, patience, wanted)) await patience.after(error);
      else if (cut === undefined) {
        await giveUpPartition(cluster, partition, error, wanted);
        return;
      } else {
        giveUpCut(error, wanted);
        cut = undefined;
        patience.renew();
      }
    }
  }
}

function linesOf(cluster: Cluster, partition: number, wanted: Wanted): AsyncGenerator<Buffer> {
  const query = queryOf(wanted);
  const holder = wanted.cut?.holders[partition];
  const { operator, forwards } = sourceOf(cluster, partition, holder);
  if (forwards) query.set("forward", holder ?? "");
  return wholeLines(operator.read(`export/${partition}?${query.toString()}`));
}

function isWorthRetry(error: LatticeError, patience: Patience, { fallback }: Wanted): boolean {
  return error.retryable && !patience.isOver && fallback?.hasMissed !== true;
}

/** Throws unless the read may go on without its cut. */
function giveUpCut(error: LatticeError, { fallback }: Wanted): void {
  const cause = error.code === "not_found" ? new CutLost(error) : error;
  if (fallback === undefined || !(cause.retryable || cause.code === "too_large")) throw cause;
  fallback.cutLost(cause);
}

/** Throws unless the read may go on without a partition. */
async function giveUpPartition(
  cluster: Cluster,
  partition: number,
  error: LatticeError,
  { fallback }: Wanted,
): Promise<void> {
  if (fallback === undefined || !error.retryable) throw error;
  // This throws if no node answers at all.
  if (!fallback.hasMissed) await cluster.look();
  fallback.missed(partition);
}

function queryOf({ form, functions, after, cut, unfinished, omissions }: Wanted): URLSearchParams {
  const query = new URLSearchParams({ form, after, ...(cut && { cut: cut.id }) });
  for (const name of functions) query.append("function", name);
  if (unfinished !== undefined) query.set("unfinished", "");
  if (omissions !== undefined) query.set("omissions", "");
  return query;
}

/**
 * Returns the node to read a partition from.
 * @param holder the node that holds the partition's snapshot, if a snapshot is being read
 * @throws LatticeError `not_found` if that node is gone
 */
function sourceOf(cluster: Cluster, partition: number, holder: string | undefined): Source {
  if (holder === undefined) return cluster.sourceOf(partition);
  const source = cluster.sourceAt(holder);
  if (source !== undefined) return source;
  throw new LatticeError("not_found", `${holder}, which held a part of it, is gone`);
}

async function* wholeLines(source: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer> {
  let rest: readonly Uint8Array[] = [];
  for await (const bytes of source) {
    const end = bytes.lastIndexOf(lineEnd) + 1;
    if (end > 0) yield Buffer.concat([...rest, bytes.subarray(0, end)]);
    rest = end > 0 ? [bytes.subarray(end)] : [...rest, bytes];
  }
}

/** The last of some complete lines, without its newline. */
function lastLineOf(lines: Buffer): string {
  const begin = lines.lastIndexOf(lineEnd, lines.length - 2) + 1;
  return lines.toString("utf8", begin, lines.length - 1);
}

/** The key of an exported line, as `function/key`. */
export function nameIn(line: string): string {
  const { function: functionName, key } = JSON.parse(line) as Readonly<Record<string, string>>;
  return `${functionName ?? ""}/${key ?? ""}`;
}
