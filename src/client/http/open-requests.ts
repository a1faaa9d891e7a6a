/**
 * The unanswered requests of one call, and the decision that one has been silent for so long that a
 * copy should follow. Silence may mean a stalled node, which only a copy gets past. It may also mean
 * a slow link, which a copy would make slower, and `fetch` reports no progress of an upload.
 */
import { noop } from "../../model/empty.ts";
import { pause } from "../../platform/pause.ts";
import type { Timer } from "../../platform/platform.ts";
import { sampleShare } from "../../wire/http-call.ts";
import { replyFlags } from "../../wire/messages.ts";
import { exchange, type Sender } from "./exchange.ts";
import type { KnownCluster } from "./known-cluster.ts";
import type { Exchange } from "./responses.ts";

/** The bounds of the silence after which a call is first sent again. */
const patienceMs = { min: 200, max: 1_000 } as const;
/** A working node is asked for this many signs of life within that time. */
const beatCount = 3;
/** While the cluster is known to be slow, a call is at least this many times as patient. */
const slowFactor = 4;
/** An answer that has begun to arrive may pause for this many times the first patience. */
const downloadFactor = 10;
/** A larger request is sent again only after a probe has measured the link. */
export const smallRequestBytesMax = 2_048;
/** The first probe waits for as long as the upload would take at 1 Mbit/s. */
const assumedBytesPerMs = 125;
/** A transfer is given this many times as long as its probe or sample predicts. */
const transferMargin = 1.25;

export const timers = {
  after(delayMs: number, run: () => void): Timer {
    const timeout = setTimeout(run, delayMs);
    return { cancel: () => clearTimeout(timeout) };
  },
};

interface Call {
  readonly totalMs: number;
  /** Returns the body of a request that runs nothing, with an input of this size. */
  probeOf(inputBytes: number): Uint8Array;
}

export interface OpenRequest {
  readonly sender: Sender;
  readonly node: string;
  readonly body: Uint8Array;
  readonly sentAt: number;
  /** Whether the node has given a sign of life. */
  isAlive: boolean;
}

export class OpenRequests {
  readonly #cluster: KnownCluster;
  readonly #call: Call;
  readonly #stop: AbortSignal;
  /** The requests that have fallen silent, oldest first. They stay open, because their nodes may only be slow. */
  readonly #silent = new Map<OpenRequest, Promise<unknown>>();
  #silenceCount = 0;
  #patienceFactor = 1;
  #heardAt = -Infinity;
  /** Until this time, an answer is taken to be on its way. */
  #downloadEndsAt = -Infinity;
  /** Whether requests or probes may outlast the call, and must be aborted when it ends. */
  mayLinger = false;

  constructor(cluster: KnownCluster, call: Call, stop: AbortSignal) {
    this.#cluster = cluster;
    this.#call = call;
    this.#stop = stop;
  }

  get hasSilent(): boolean {
    return this.#silent.size > 0;
  }

  get firstPatienceMs(): number {
    return Math.max(patienceMs.min, Math.min(patienceMs.max, this.#call.totalMs / 5));
  }

  get beatMs(): number {
    return Math.floor(this.firstPatienceMs / beatCount);
  }

  get #patienceMs(): number {
    const factor = Math.max(this.#patienceFactor, this.#cluster.isSlow ? slowFactor : 1);
    return this.firstPatienceMs * factor;
  }

  async send(request: OpenRequest): Promise<Exchange> {
    const { sender, node, body } = request;
    const heard = (isOutcome: boolean): void => {
      if (!isOutcome && !request.isAlive) this.#noteIfAhead(request);
      request.isAlive = true;
      this.#heardAt = performance.now();
      if (isOutcome) this.#downloadEndsAt = this.#heardAt + downloadFactor * this.firstPatienceMs;
    };
    const got = await exchange(sender, node, { body, signal: this.#stop, heard });
    if (request.isAlive) this.#downloadEndsAt = -Infinity;
    if (got.type !== "outcome") return got;
    const { answer, sample } = got.outcome;
    const now = performance.now();
    if (sample !== undefined) {
      const sampleMs = now - request.sentAt - sample.workMs;
      this.#downloadEndsAt = now + transferMs(sample.wholeBytes, sample.bytes.length, sampleMs);
    } else if (answer?.type === "reply" && (answer.flags & replyFlags.fromDedupe) === 0)
      this.#noteIfAhead(request);
    return got;
  }

  /** Notes a stall if a node is running this request, while an earlier one has shown no life. */
  #noteIfAhead(request: OpenRequest): void {
    for (const earlier of this.#silent.keys()) {
      if (earlier === request) return;
      if (!earlier.isAlive) return this.#cluster.noteStall();
    }
  }

  /**
   * Resolves with a request's answer, or with `undefined` as soon as a copy should follow.
   * @param onLate then receives the answer
   */
  unlessSilent(
    request: OpenRequest,
    answer: Promise<Exchange>,
    onLate: (got: Exchange) => void,
  ): Promise<Exchange | undefined> {
    return new Promise((resolve, reject) => {
      const stopWatching = this.#watch(request, () => {
        // Patience grows, so that a slow call is sent only a few times even if no sign of life gets
        // through. Among stalled nodes it stays short, for as long as the retry budget lasts.
        const { hasStalls, budget } = this.#cluster;
        if (++this.#silenceCount > 1 && !(hasStalls && budget.spend())) this.#patienceFactor *= 2;
        const ended = answer.then(onLate).catch(noop);
        this.#silent.set(
          request,
          ended.then(() => this.#silent.delete(request)),
        );
        resolve(undefined);
      });
      void answer.finally(stopWatching).then(resolve, reject);
    });
  }

  /** Calls `onSilent` once nothing explains a request's silence. Returns a function that ends the watch. */
  #watch(request: OpenRequest, onSilent: () => void): () => void {
    const { length } = request.body;
    const isLarge = length > smallRequestBytesMax;
    let timer: Timer | undefined;
    let isWatching = !this.#stop.aborted;
    let probeCount = 0;
    let uploadEndsAt = -Infinity;
    const stop = (): void => {
      isWatching = false;
      timer?.cancel();
      this.#stop.removeEventListener("abort", stop);
    };
    const lookIn = (delayMs: number): void => {
      timer?.cancel();
      if (isWatching) timer = timers.after(delayMs, () => look(false));
    };
    const look = (isMeasured: boolean): void => {
      const dueAt = Math.max(this.#heardAt + this.#patienceMs, this.#downloadEndsAt, uploadEndsAt);
      const dueMs = dueAt - performance.now();
      if (dueMs > 0) return lookIn(dueMs);
      if (!isMeasured && !this.#cluster.mayRepeat(length)) return lookIn(this.beatMs);
      this.mayLinger = true;
      if (isMeasured || !isLarge) {
        stop();
        return onSilent();
      }
      // The probe may meet a stalled node too.
      lookIn(this.firstPatienceMs * 2 ** probeCount++);
      this.#measureUpload(request).then((uploadMs) => {
        if (uploadMs === undefined || !isWatching) return;
        uploadEndsAt = Math.max(uploadEndsAt, request.sentAt + uploadMs);
        look(true);
      }, noop);
    };
    this.#stop.addEventListener("abort", stop);
    const assumedMs = Math.min(length / assumedBytesPerMs, this.#call.totalMs / 4);
    lookIn(this.#patienceMs + (isLarge && this.#silenceCount === 0 ? assumedMs : 0));
    return stop;
  }

  /** Estimates from a small probe how long a request takes to upload. It cannot, unless a node answers. */
  async #measureUpload({ sender, node, body }: OpenRequest): Promise<number | undefined> {
    const probe = this.#call.probeOf(Math.ceil(body.length * sampleShare));
    const target = this.#cluster.choose(new Set(this.#cluster.nodes.length > 1 ? [node] : []));
    const sentAt = performance.now();
    const got = await exchange(sender, target, { body: probe, signal: this.#stop, heard: noop });
    if (got.type !== "outcome") return undefined;
    return transferMs(body.length, probe.length, performance.now() - sentAt);
  }

  /** Whether a silent request is taken to be receiving its answer. */
  get isDownloading(): boolean {
    return this.hasSilent && performance.now() < this.#downloadEndsAt;
  }

  /** Waits for as long as `isDownloading` holds. */
  async untilDownloaded(): Promise<void> {
    while (this.isDownloading && !this.#stop.aborted) {
      const delayMs = this.#downloadEndsAt - performance.now();
      await Promise.race([pause(timers, delayMs, this.#stop), ...this.#silent.values()]);
    }
  }

  /** Resolves when all requests that are silent now have ended. */
  untilEnded(): Promise<unknown> {
    return Promise.all(this.#silent.values());
  }
}

function transferMs(wholeBytes: number, partBytes: number, partMs: number): number {
  return (transferMargin * partMs * wholeBytes) / partBytes;
}
