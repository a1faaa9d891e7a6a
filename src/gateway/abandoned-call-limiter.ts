/**
 * Limits the HTTP calls of one function while their callers keep hanging up on a busy node. Most HTTP
 * clients have a timeout that they do not state, so a long backlog would serve only callers who have
 * gone. The limit is half the number of calls that were ahead of those callers.
 */
import { LatticeError } from "../model/error.ts";
import type { Clock } from "../platform/platform.ts";
import type { Turns } from "../runtime/turns/turns.ts";
import type { HttpRequest } from "../transport/http.ts";

/** The limit begins when hang-ups have outnumbered delivered answers by this much. */
const hangUpsMin = 16;
/** A caller that hangs up with fewer calls ahead of it, or after less time, shows no overload. */
const overloadMin = { aheadCount: 16, waitMs: 250 } as const;
/** The limit ends when it has refused no call for this long. */
const limitMs = 1_000;

type Backlog = Pick<Turns, "backlogCount">;

interface Request {
  readonly http: Pick<HttpRequest, "hasHungUp" | "headers">;
  readonly path: readonly string[];
}

export class AbandonedCallLimiter {
  /** The functions that have unanswered calls. */
  readonly #functions = new Map<string, OpenCalls>();
  readonly #clock: Pick<Clock, "now">;

  constructor(clock: Pick<Clock, "now">) {
    this.#clock = clock;
  }

  /**
   * Answers a call, unless its function has too many.
   * @throws LatticeError `overloaded`
   */
  async limit<T>(turns: Backlog, { http, path }: Request, answer: () => Promise<T>): Promise<T> {
    const [functionName = ""] = path;
    const open = this.#functions.get(functionName) ?? new OpenCalls(this.#clock, turns);
    const ended = open.admit(http);
    this.#functions.set(functionName, open);
    try {
      return await answer();
    } finally {
      ended();
      if (open.isEmpty) this.#functions.delete(functionName);
    }
  }
}

class OpenCalls {
  readonly #clock: Pick<Clock, "now">;
  readonly #turns: Backlog;
  #openCount = 0;
  #hangUpCount = 0;
  #limit: { readonly count: number; endsAt: number } | undefined;

  constructor(clock: Pick<Clock, "now">, turns: Backlog) {
    this.#clock = clock;
    this.#turns = turns;
  }

  get isEmpty(): boolean {
    return this.#openCount === 0;
  }

  /** Admits a call, and returns the function to call when it has ended. */
  admit(http: Request["http"]): () => void {
    const now = this.#clock.now();
    if (this.#limit !== undefined && now > this.#limit.endsAt) this.#limit = undefined;
    if (this.#limit !== undefined && this.#openCount >= this.#limit.count) {
      this.#limit.endsAt = now + limitMs;
      const why =
        "so many calls are waiting that callers disconnect before they are answered; nothing took effect";
      // An earlier request with the same idempotency key may have run.
      const indeterminate = "idempotency-key" in http.headers;
      throw new LatticeError("overloaded", why, { indeterminate });
    }
    const aheadCount = this.#openCount++;
    return () => {
      this.#openCount -= 1;
      if (http.hasHungUp === true) this.#hungUp(aheadCount, now);
      else if (this.#hangUpCount > 0) this.#hangUpCount -= 1;
    };
  }

  #hungUp(aheadCount: number, arrivedAt: number): void {
    const now = this.#clock.now();
    const hasWaited = aheadCount >= overloadMin.aheadCount && now - arrivedAt >= overloadMin.waitMs;
    if (!hasWaited || this.#turns.backlogCount === 0 || ++this.#hangUpCount < hangUpsMin) return;
    this.#hangUpCount = 0;
    const count = Math.min(aheadCount / 2, this.#limit?.count ?? Infinity);
    this.#limit = { count, endsAt: now + limitMs };
  }
}
