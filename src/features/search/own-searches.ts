/**
 * Makes the searches of this node's own process and functions, without a connection or encoding.
 * Like a client, it retries a search until its deadline.
 */
import type { HandleCall } from "../../definition/calling/handle.ts";
import type { SearchInput } from "../../definition/search.ts";
import { plainMetadata } from "../../model/call-metadata.ts";
import { LatticeError } from "../../model/error.ts";
import { limits } from "../../model/limits.ts";
import type { Principal } from "../../model/principal.ts";
import type { Value } from "../../model/value.ts";
import { AbortListeners } from "../../platform/abort-listeners.ts";
import { DeadlineWheel, notInWheel, type WheelEntry } from "../../platform/deadline-wheel.ts";
import { TransientMap } from "../../platform/transient-map.ts";
import { pause } from "../../platform/pause.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Requester } from "../../runtime/operations.ts";
import { copyOf } from "../../model/copy-value.ts";
import { runsQuery } from "./pages/pages.ts";

const retryMs = 100;

/** The handler, query or step on whose behalf a search is made. */
export interface Searching {
  readonly requester: Requester;
  /** The time of the monotonic clock at which the search ends, even if its own timeout is later. */
  readonly deadlineAt: number;
  readonly signal?: AbortSignal;
  /** The user whose grants the search's queries need. Without one, they need none. */
  readonly principal?: Principal | undefined;
}

export class OwnSearches {
  readonly #runtime: Runtime;
  readonly #aborts = new AbortListeners();
  readonly #deadlines: DeadlineWheel;
  /** The functions that fail the unanswered searches, by the searches' numbers. */
  readonly #open = new TransientMap<number, (error: LatticeError) => void>();
  #begunCount = 0;
  #wasUsed = false;
  #isStopped = false;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    this.#deadlines = new DeadlineWheel(runtime.platform.clock, runtime.platform.timers);
  }

  readonly call = (call: HandleCall, by: Searching = ofProcess(call)): Promise<unknown> =>
    new Promise((resolve, reject) => {
      const { platform } = this.#runtime;
      const { functionName, options } = call;
      const signals = [options.signal, by.signal].filter((signal) => signal !== undefined);
      const aborted = signals.find((signal) => signal.aborted);
      if (aborted !== undefined) throw cancelled(functionName, aborted);
      if (this.#isStopped) throw stopped();
      const now = platform.clock.now();
      const timeoutMs = Math.min(
        options.timeoutMs ?? limits.deadlineMsDefault,
        Math.max(0, by.deadlineAt - now),
      );
      const number = ++this.#begunCount;
      let isOpen = true;
      const end = (): void => {
        isOpen = false;
        this.#open.delete(number);
        this.#deadlines.cancel(deadline);
        for (const stopListening of listeners) stopListening();
      };
      const fail = (error: LatticeError): void => {
        end();
        reject(error);
      };
      const deadline: WheelEntry = {
        expire: () => fail(overdue(functionName, timeoutMs)),
        wheelTick: notInWheel,
        wheelNext: undefined,
        wheelPrevious: undefined,
      };
      this.#deadlines.add(deadline, timeoutMs, now);
      const listeners = signals.map((signal) =>
        this.#aborts.add(signal, () => fail(cancelled(functionName, signal))),
      );
      this.#open.set(number, fail);
      this.#wasUsed = true;
      void this.#search(call, by, now + timeoutMs, () => isOpen)
        .then(resolve, reject)
        .then(end);
    });

  /** Whether a search has been open since this was last asked. */
  takeUse(): boolean {
    const wasUsed = this.#wasUsed;
    this.#wasUsed = this.#open.size > 0;
    return wasUsed;
  }

  stop(): void {
    this.#isStopped = true;
    for (const fail of this.#open.values()) fail(stopped());
    this.#deadlines.clear();
  }

  async #search(
    { functionName, operation, input }: HandleCall,
    { requester, principal }: Searching,
    deadlineAt: number,
    isWanted: () => boolean,
  ): Promise<unknown> {
    const { requests, self, platform, scheduler, pacer } = this.#runtime;
    const search = copyOf(input as Value);
    // The search runs users' code, which must not happen in the middle of the calling handler.
    await (pacer.mustWait() ? pacer.wait(functionName) : Promise.resolve());
    while (isWanted()) {
      const timeoutMs = deadlineAt - platform.clock.now();
      try {
        const options = { functionName, timeoutMs, isWanted, requester, principal };
        const answer = await requests.ask<Value, Value>(self, operation, search, options);
        // The results of queries are copies already, whereas matches belong to the index.
        return runsQuery(input as SearchInput) ? answer : copyOf(answer);
      } catch (error) {
        const { retryable, retryAfterMs = retryMs } = error as LatticeError;
        if (!retryable || platform.clock.now() + 2 * retryAfterMs >= deadlineAt) throw error;
        await pause(scheduler, retryAfterMs);
      }
    }
    return undefined;
  }
}

/** Describes a search that the node's own process makes, perhaps for a user. */
export function ofProcess({ options }: HandleCall, user?: Principal): Searching {
  const { chain, readTag } = plainMetadata;
  const requester = { principal: user?.id ?? "", chain, trace: options.traceparent ?? "", readTag };
  return { requester, deadlineAt: Infinity, principal: user };
}

function cancelled(functionName: string, signal: AbortSignal): LatticeError {
  const message = `the search of ${functionName}: its signal was aborted`;
  return new LatticeError("cancelled", message, { function: functionName, cause: signal.reason });
}

function overdue(functionName: string, timeoutMs: number): LatticeError {
  const message = `the search of ${functionName}: no answer in ${Math.round(timeoutMs)} ms`;
  return new LatticeError("deadline_exceeded", message, { function: functionName });
}

function stopped(): LatticeError {
  return new LatticeError("unavailable", "this node has stopped");
}
