/**
 * Exports a partition through a node that does not lead it, for a command that can reach only that
 * node. One line may be larger than a frame, so the primary keeps the export open and returns it
 * page by page. Pages are never retried: after a failure, the command starts a new export after its
 * last complete line. The forwarding node checks the grants.
 */
import { LatticeError } from "../../model/error.ts";
import type { NodeId, PartitionId } from "../../model/ids.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import type { Timer } from "../../platform/platform.ts";
import { answering, type NodeRequest, type RequestName } from "../../runtime/operations.ts";
import { partitionLines, type LineOptions } from "./partition-lines.ts";

interface PageRequest {
  /** The export's id, chosen by the requesting node. */
  readonly id: string;
  /** What to export. Only the request for the first page has this. */
  readonly begin?: LineOptions & { readonly partition: PartitionId };
}

interface Page {
  readonly bytes: Uint8Array;
  readonly isLast: boolean;
}

/** Asks for the next page of an export. The input is a `PageRequest` as JSON. */
const operation: RequestName<string, Page> = "(export)";
const pageBytes = 256 * 1024;
/**
 * The timeout for fetching one page of an export. The primary may first wait for the partition's
 * changes to commit, so the timeout is longer than that wait.
 */
const timeoutMs = 15_000;
/** An export is closed if its next page is not requested within this time. */
const idleMsMax = 60_000;
/** How many exports a node keeps open for other nodes. One command opens at most four. */
const openMax = 256;

/**
 * Streams a partition's export from another node, in chunks that may end in the middle of a line.
 * @param holder the node to ask, or "" for the partition's primary
 * @throws LatticeError of any code, which is worth a retry
 */
export async function* forwardedLines(
  { parts }: LatticeNode,
  partition: PartitionId,
  options: LineOptions,
  holder: NodeId,
): AsyncGenerator<string, void> {
  const leader = holder === "" ? parts.requests.primaryOf(partition) : holder;
  const id = parts.foundation.platform.ids.unique();
  const decoder = new TextDecoder();
  const isWanted = (): boolean => !parts.isStopped;
  for (let request: PageRequest = { id, begin: { ...options, partition } }; ; request = { id }) {
    const input = JSON.stringify(request);
    const { bytes, isLast } = await parts.requests.ask(leader, operation, input, {
      timeoutMs,
      isWanted,
    });
    yield decoder.decode(bytes, { stream: !isLast });
    if (isLast) return;
  }
}

/** Makes this node answer other nodes' requests to export the partitions that it leads. */
export function answerExports(node: LatticeNode): void {
  const { hooks, scheduler } = node.parts;
  const open = new Map<
    string,
    { readonly pages: AsyncGenerator<Page, Page>; readonly idle: Timer }
  >();
  const pagesFor = ({ id, begin }: PageRequest): AsyncGenerator<Page, Page> => {
    const known = open.get(id);
    if (known !== undefined) {
      known.idle.cancel();
      open.delete(id);
      return known.pages;
    }
    if (begin === undefined) throw new LatticeError("unavailable", "the export was idle too long");
    if (open.size >= openMax) throw new LatticeError("overloaded", "too many exports are open");
    return pagesOf(partitionLines(node, begin.partition, begin));
  };
  const respond = async ({ input }: NodeRequest<string>): Promise<Page> => {
    const request = JSON.parse(input) as PageRequest;
    const pages = pagesFor(request);
    const { value: page } = await pages.next();
    if (!page.isLast) {
      const idle = scheduler.after(idleMsMax, () => open.delete(request.id));
      open.set(request.id, { pages, idle });
    }
    return page;
  };
  hooks.operations.addAll(answering(operation, respond));
}

async function* pagesOf(texts: AsyncIterable<string>): AsyncGenerator<Page, Page> {
  let rest = Buffer.alloc(0);
  for await (const text of texts) {
    rest = Buffer.concat([rest, Buffer.from(text)]);
    for (; rest.length > pageBytes; rest = rest.subarray(pageBytes)) {
      yield { bytes: rest.subarray(0, pageBytes), isLast: false };
    }
  }
  return { bytes: rest, isLast: true };
}
