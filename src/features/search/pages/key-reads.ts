/**
 * Decides where the query of a page or of `queryMany` runs for each key. One batch reads the keys
 * that this node leads, and those for which its copies will do. Each other primary gets one request.
 */
import { LatticeError } from "../../../model/error.ts";
import type { NodeId } from "../../../model/ids.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { NodeRequest } from "../../../runtime/operations.ts";
import type { EntityAddress } from "../../../runtime/turns/entity-address.ts";
import type { CopyReads } from "../local/copy-reads.ts";
import type { LocalReads } from "../local/local-reads.ts";
import type { Marks } from "../local/questions.ts";
import {
  batchOperation,
  BatchRun,
  failureOf,
  type Batch,
  type KeyOutcome,
  type Origin,
} from "./batch.ts";

/** The read of one key, which is shared by all places where the key is listed. */
export interface KeyRead {
  readonly address: EntityAddress;
  /** The key's primary when the read began, or "". */
  readonly primary: NodeId;
  outcome: KeyOutcome | undefined;
  /** Whether an item has the result, so that further items need copies. */
  isTaken: boolean;
}

export interface Gathering {
  readonly request: NodeRequest;
  readonly batch: Omit<Batch, "keys">;
  readonly origin: Origin | undefined;
  readonly local: LocalReads;
}

export class KeyReads {
  readonly #runtime: Runtime;
  readonly #gathering: Gathering;
  readonly #copies: CopyReads | undefined;
  /** The marks of the primaries whose keys are read here. */
  readonly #marks: Map<NodeId, Marks>;

  constructor(runtime: Runtime, gathering: Gathering) {
    const { request, batch, origin, local } = gathering;
    this.#runtime = runtime;
    this.#gathering = gathering;
    this.#copies = local.copies(request, batch.query);
    this.#marks = origin?.marks ?? new Map<NodeId, Marks>();
  }

  /** Gives the reads their outcomes, at least up to the one that fills a page or fails it. */
  run(reads: readonly KeyRead[]): Promise<unknown> {
    const { self } = this.#runtime;
    const untried = reads.filter((read) => read.primary !== self && !this.#isTried(read));
    if (untried.length === 0) return this.#readHere(reads);
    // A question is worth asking only if it spares a request.
    const asked = new Set(untried.map(({ primary }) => primary));
    const away = new Set(untried);
    for (const read of reads)
      if (asked.has(read.primary) && !this.#marks.has(read.primary)) away.add(read);
    return Promise.all([
      this.#readAtPrimaries(reads.filter((read) => away.has(read))),
      this.#readHere(reads.filter((read) => !away.has(read))),
    ]);
  }

  /** The keys of a page are read here only with the marks of the mirror in which they were found. */
  #isTried({ primary, address }: KeyRead): boolean {
    const mayHaveMarks = this.#gathering.origin === undefined || this.#marks.has(primary);
    return mayHaveMarks && this.#copies?.isTried(address) === true;
  }

  async #readHere(reads: readonly KeyRead[]): Promise<void> {
    if (reads.length === 0) return;
    const { request, batch, origin, local } = this.#gathering;
    const { self } = this.#runtime;
    const followed = reads.filter(({ primary }) => primary !== self);
    // A page has got its marks with its matches.
    if (origin === undefined && followed.length > 0) await this.#askForMarks(followed);
    const mayRead = followed.length > 0 ? this.#mayRead : undefined;
    const run = new BatchRun(this.#runtime, request, batch, { origin, mayRead });
    await take(reads, run.run(reads.map(({ address }) => address)));
    const doubted = followed.filter(isDoubted);
    local.counts.queries += followed.filter(({ outcome }) => outcome).length - doubted.length;
    for (const read of doubted) read.outcome = undefined;
    if (doubted.length > 0) await this.#readAtPrimaries(doubted);
  }

  #askForMarks(reads: readonly KeyRead[]): Promise<unknown> {
    const { request, local } = this.#gathering;
    const nodes: NodeId[] = [];
    for (const { primary } of reads) if (!nodes.includes(primary)) nodes.push(primary);
    const asked = nodes.map(async (node) => {
      const marks = await local.marks(request.functionName, node);
      if (marks !== undefined) this.#marks.set(node, marks);
    });
    return Promise.all(asked);
  }

  readonly #mayRead = (address: EntityAddress): boolean => {
    const { partitions, routes } = this.#runtime;
    if (partitions.isServing(address.partition)) return true;
    const marks = this.#marks.get(routes.primaryOf(address.partition));
    return marks !== undefined && this.#copies!.isExact(address, marks);
  };

  #readAtPrimaries(reads: readonly KeyRead[]): Promise<unknown> {
    const byNode = new Map<NodeId, KeyRead[]>();
    for (const read of reads)
      if (byNode.get(read.primary)?.push(read) === undefined) byNode.set(read.primary, [read]);
    return Promise.all(Array.from(byNode, ([node, own]) => this.#readAt(node, own)));
  }

  async #readAt(node: NodeId, reads: readonly KeyRead[]): Promise<void> {
    const changedAts = reads.map(({ address }) => this.#copies?.changedAt(address));
    await take(reads, this.#send(node, reads));
    for (const [at, { address, outcome }] of reads.entries()) {
      const changedAt = changedAts[at];
      if (outcome?.type === "ok" && outcome.isQuick && changedAt !== undefined)
        this.#copies!.tried(address, changedAt);
    }
  }

  #send(node: NodeId, reads: readonly KeyRead[]): Promise<readonly KeyOutcome[]> {
    if (node === "")
      return Promise.reject(new LatticeError("unavailable", "its partition has no primary"));
    const { requests, routes } = this.#runtime;
    const { request, batch } = this.#gathering;
    const { functionName, timeoutMs } = request;
    const isWanted = (): boolean =>
      request.isWanted() &&
      reads.some(({ address }) => routes.primaryOf(address.partition) === node);
    const keys = reads.map(({ address }) => address.key);
    const options = { functionName, timeoutMs, isWanted };
    const code = this.#copies?.code;
    return requests.ask(node, batchOperation, { keys, ...batch, ...(code && { code }) }, options);
  }
}

/** Gives reads the outcomes of their batch. */
function take(reads: readonly KeyRead[], batch: Promise<readonly KeyOutcome[]>): Promise<void> {
  return batch.then(
    (outcomes) => outcomes.forEach((outcome, at) => (reads[at]!.outcome = outcome)),
    (error: unknown) => {
      if (!(error instanceof LatticeError)) throw error;
      // The request was valid here, so the node is out of reach or runs other code during a deploy.
      const failure = failureOf(new LatticeError("unavailable", error.message));
      for (const read of reads) read.outcome = failure;
    },
  );
}

/** Whether the primary may serve a read that a copy could not. Overload is not passed on to it. */
function isDoubted({ outcome }: KeyRead): boolean {
  return outcome?.type === "failed" && outcome.retryable && outcome.code !== "overloaded";
}
