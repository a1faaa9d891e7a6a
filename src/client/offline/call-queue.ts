/**
 * A stored queue of calls that survives closing the page. All tabs append to it, and the tab that
 * holds the lock sends the calls one by one. Each call has an idempotency key, so it may be resent
 * for as long as nodes remember the key. To enforce this limit, the time of the first attempt is
 * stored before the call is sent. A tab sends only the calls of its own user: the others are kept
 * until their users connect again.
 */
import type { HandleCall, HandleCallee } from "../../definition/calling/handle.ts";
import { LatticeError, type ErrorCode, type ErrorDetails } from "../../model/error.ts";
import { pause } from "../../platform/pause.ts";
import type { Platform } from "../../platform/platform.ts";
import type { CallGate, Inspect } from "../call-gate.ts";
import type { Identity } from "../identity.ts";
import {
  between,
  committed,
  storageFailed,
  tryLock,
  type Database,
  type KeptCall,
} from "./database.ts";
import type { OfflineOptions, SettledCall } from "./offline-options.ts";

export interface Sender {
  readonly platform: Platform;
  readonly identity: Pick<Identity, "user" | "isConfirmed" | "mayBe">;
  /** Returns a function that makes calls, and refuses them once the user has changed. */
  boundToUser(): HandleCallee["call"];
  readonly links: { readonly isConnected: boolean; hurry(): void };
  readonly gate?: Pick<CallGate, "follow" | "note"> | undefined;
}

type Outcome = Pick<SettledCall, "value" | "error">;

interface Waiting {
  readonly isUserAssumed: boolean;
  readonly settle: (outcome: Outcome) => void;
  /** Inspects the call's first attempt, once this tab has made it. */
  inspect?: Inspect | undefined;
}

/**
 * A message between tabs: the outcome of the call `id`, or, without an id, news that a call was
 * queued.
 */
interface Notice {
  readonly id?: string;
  readonly value?: unknown;
  readonly error?:
    (ErrorDetails & { readonly code: ErrorCode; readonly message: string }) | undefined;
}

/**
 * How long a stored call may be resent. Even when short of memory, nodes remember its idempotency key
 * for ten minutes, which leaves one minute for the call to arrive.
 */
export const resendMsMax = 9 * 60 * 1_000;
/** A stored call fails after being refused for this long, because it blocks all later calls. */
export const refusedMsMax = 60_000;
const lookMs = 250;
const closeMsMax = 5_000;
const closeLookMs = 20;
/**
 * The errors that count towards `refusedMsMax`, the time after which a repeatedly refused call
 * fails. `unavailable` does not count, because stored calls wait out a missing majority just like a
 * lost connection.
 */
const refusalCodes: readonly ErrorCode[] = ["overloaded", "aborted"];
const passingCodes: readonly ErrorCode[] = ["deadline_exceeded", "indeterminate", "cancelled"];

export class CallQueue {
  readonly #name: string;
  readonly #database: Database;
  readonly #sender: Sender;
  readonly #onSettled: OfflineOptions["onSettled"];
  readonly #tabs: InstanceType<typeof BroadcastChannel>;
  /** The calls whose promises are pending in this tab, by id. */
  readonly #waiting = new Map<string, Waiting>();
  readonly #end = new AbortController();
  #attempt: { readonly sentAt: number; readonly end: AbortController } | undefined;
  #running: Promise<void> | undefined;
  #hasWork = false;
  #hasToldOfOthers = false;

  constructor(database: Database, sender: Sender, { name, onSettled }: OfflineOptions) {
    this.#name = `${name} calls`;
    this.#database = database;
    this.#sender = sender;
    this.#onSettled = onSettled;
    this.#tabs = new BroadcastChannel(this.#name);
    this.#tabs.onmessage = (event) => {
      const { id, value, error } = (event as { readonly data: Notice }).data;
      if (id === undefined) this.#wake();
      else
        this.#waiting
          .get(id)
          ?.settle(
            error ? { error: new LatticeError(error.code, error.message, error) } : { value },
          );
    };
    this.#wake();
  }

  add(call: HandleCall): Promise<unknown> {
    const id = this.#sender.platform.ids.unique();
    const { user, isConfirmed } = this.#sender.identity;
    const isUserAssumed = !isConfirmed;
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, {
        isUserAssumed,
        settle: ({ value, error }) => (error === undefined ? resolve(value) : reject(error)),
      });
      const stored = this.#store({ id, call, user, isUserAssumed });
      this.#sender.gate?.note(() => this.#hasNoEffect(id, stored).catch(() => false));
      stored.then(() => {
        if (!this.#end.signal.aborted) this.#tabs.postMessage({} satisfies Notice);
        this.#wake();
      }, reject);
    }).finally(() => this.#waiting.delete(id));
  }

  /** Whether a call of this tab is certain to have changed nothing. Another tab may have sent it. */
  async #hasNoEffect(id: string, stored: Promise<number>): Promise<boolean> {
    const kept = await this.#database.get("calls", await stored);
    if (kept === undefined) return false;
    return kept.sentAt === undefined || (this.#waiting.get(id)?.inspect?.() ?? false);
  }

  /**
   * Aborts the current attempt if the client is disconnected or the call was first sent too long
   * ago. The client might otherwise retry the call after nodes have forgotten its idempotency key.
   */
  checkAttempt(): void {
    if (this.#attempt === undefined) return;
    const isOver = !this.#sender.links.isConnected || this.#isForgotten(this.#attempt.sentAt);
    if (isOver || this.#end.signal.aborted) this.#attempt.end.abort();
  }

  /** Stops sending. While a node is connected, the calls of this tab first get some time to finish. */
  async close(): Promise<void> {
    const { platform, links } = this.#sender;
    const untilAt = platform.clock.now() + closeMsMax;
    while (this.#waiting.size > 0 && links.isConnected && platform.clock.now() < untilAt)
      await pause(platform.timers, closeLookMs);
    this.#end.abort();
    this.checkAttempt();
    await this.#running;
    this.#tabs.close();
    const message = "the client was closed; the call is kept, and runs when another one connects";
    const error = new LatticeError("cancelled", message, { indeterminate: true });
    for (const { settle } of this.#waiting.values()) settle({ error });
  }

  /** Rejects the promises of the former user's calls, and looks for those of the new one. */
  userChanged(): void {
    const message =
      "the client now has another user; the call is kept, and runs when its own user connects again";
    const error = new LatticeError("unauthenticated", message, { indeterminate: true });
    for (const { isUserAssumed, settle } of this.#waiting.values())
      if (!isUserAssumed) settle({ error });
    this.#wake();
  }

  #wake(): void {
    this.#hasWork = true;
    if (!this.#end.signal.aborted) this.#running ??= this.#run();
  }

  /**
   * Sends stored calls until the queue is empty. Every tab keeps trying, since the sending tab may
   * close at any time.
   */
  async #run(): Promise<void> {
    const { timers, logger } = this.#sender.platform;
    while (this.#hasWork && !this.#end.signal.aborted) {
      this.#hasWork = false;
      const isEmpty = await this.#drain().catch((error: unknown) => {
        logger.error("kept calls cannot be sent", { error });
        return pause(timers, 40 * lookMs, this.#end.signal);
      });
      if (isEmpty === true) continue;
      this.#hasWork = true;
      await pause(timers, lookMs, this.#end.signal);
    }
    this.#running = undefined;
  }

  /** Sends stored calls in order, if this tab gets the lock. Returns whether none is left to send. */
  async #drain(): Promise<boolean> {
    const { identity } = this.#sender;
    const release = await tryLock(this.#name);
    const { user } = identity;
    const send = this.#sender.boundToUser();
    try {
      for (let from = 0; release !== undefined && !this.#end.signal.aborted;) {
        const kept = await this.#database.get("calls", between(from, Infinity));
        if (user !== identity.user) break;
        if (kept === undefined) return true;
        from = kept.number! + 1;
        const isOwn = identity.mayBe(kept.user);
        if (!isOwn && kept.isUserAssumed !== true) {
          this.#tellOfOthers();
          continue;
        }
        if (!isOwn && !identity.isConfirmed) break;
        const outcome = isOwn ? await this.#send(kept, send) : { error: ownerless(kept.call) };
        if (outcome === undefined) break;
        this.#report(kept, outcome);
        await this.#database.delete("calls", kept.number!);
        // The call is deleted first, because the code that awaits it may leave the page.
        this.#settle(kept, outcome);
      }
      return false;
    } finally {
      await release?.();
    }
  }

  #tellOfOthers(): void {
    if (this.#hasToldOfOthers) return;
    this.#hasToldOfOthers = true;
    this.#sender.platform.logger.warn("kept calls of another user wait until that user connects");
  }

  /** Makes one attempt at a stored call. Returns `undefined` if it must be retried. */
  async #send(stored: KeptCall, send: HandleCallee["call"]): Promise<Outcome | undefined> {
    const { platform, links, identity } = this.#sender;
    const kept = { ...stored, user: identity.user, isUserAssumed: false };
    const { call, sentAt = platform.clock.wallNow() } = kept;
    if (this.#isForgotten(sentAt)) return { error: forgotten(call) };
    if (!links.isConnected) {
      links.hurry();
      return undefined;
    }
    if (kept.sentAt === undefined) await this.#store({ ...kept, sentAt });
    const begunAt = platform.clock.now();
    try {
      return { value: await this.#attemptOf(kept, sentAt, send) };
    } catch (thrown) {
      const error = thrown as LatticeError;
      if (!isPassing(error)) return { error };
      // The call may have run, so `sentAt` stays and limits how long it is retried.
      if (error.indeterminate || kept.sentAt !== undefined) return undefined;
      let { refusedMs = 0 } = kept;
      if (refusalCodes.includes(error.code)) refusedMs += platform.clock.now() - begunAt + lookMs;
      if (refusedMs >= refusedMsMax) return { error };
      // The call has not run, so it is stored without `sentAt`.
      await this.#store({ ...kept, refusedMs });
      return undefined;
    }
  }

  #attemptOf(kept: KeptCall, sentAt: number, send: HandleCallee["call"]): Promise<unknown> {
    const { id, call } = kept;
    const { timers } = this.#sender.platform;
    const end = new AbortController();
    this.#attempt = { sentAt, end };
    void (async () => {
      while (!end.signal.aborted) {
        this.checkAttempt();
        await pause(timers, lookMs, end.signal);
      }
    })();
    // The other side of a split would not know that it ran.
    const options = {
      idempotencyKey: id,
      ...call.options,
      whenSplit: "refuse",
      signal: end.signal,
    } as const;
    const run = (): Promise<unknown> => send({ ...call, options });
    const [answer, inspect] = this.#sender.gate?.follow(run) ?? [run(), undefined];
    const waiting = this.#waiting.get(id);
    if (waiting && kept.sentAt === undefined) waiting.inspect = inspect;
    return answer.finally(() => end.abort());
  }

  /**
   * Whether nodes may have forgotten a call sent at `sentAt`. Also true if the clock was set back,
   * since its age is then unknown.
   */
  #isForgotten(sentAt: number): boolean {
    const ageMs = this.#sender.platform.clock.wallNow() - sentAt;
    return ageMs > resendMsMax || ageMs < -1_000;
  }

  /** Writes a call durably, and returns its number. If a power cut lost its `sentAt`, it could run twice. */
  async #store(kept: KeptCall): Promise<number> {
    try {
      const transaction = this.#database.transaction("calls", "readwrite", {
        durability: "strict",
      });
      const [number] = await Promise.all([transaction.store.put(kept), committed(transaction)]);
      return number;
    } catch (error) {
      storageFailed(error);
    }
  }

  #settle({ id }: KeptCall, outcome: Outcome): void {
    const { value, error } = outcome;
    const told = error && Object.assign({ message: error.message }, error);
    this.#tabs.postMessage({ id, value, error: told } satisfies Notice);
    this.#waiting.get(id)?.settle(outcome);
  }

  #report({ id, call: { functionName, key, operation, input } }: KeptCall, outcome: Outcome): void {
    const { logger } = this.#sender.platform;
    const { error } = outcome;
    const isHeard = this.#waiting.has(id) || this.#onSettled !== undefined;
    if (error !== undefined && !isHeard) logger.warn("a kept call failed", { error });
    try {
      this.#onSettled?.({ functionName, key, operation, input, ...outcome });
    } catch (thrown) {
      logger.error("onSettled failed", { error: thrown });
    }
  }
}

/**
 * Whether an error is temporary. `unauthenticated` is temporary if it comes from the connection,
 * since new credentials may fix it. It is permanent if it comes from a handler, in which case
 * `call` is set.
 */
function isPassing({ code, retryable, call }: LatticeError): boolean {
  return (
    retryable || passingCodes.includes(code) || (code === "unauthenticated" && call === undefined)
  );
}

function forgotten(call: HandleCall): LatticeError {
  const what =
    "it was sent long ago and never answered; it may have taken effect: check before you repeat it";
  return errorOf(call, "indeterminate", what);
}

/** The error for a call that either of two users may have made. */
function ownerless(call: HandleCall): LatticeError {
  const what = "it was made before the client knew its user, who has changed; the call did not run";
  return errorOf(call, "unauthenticated", what);
}

function errorOf(
  { functionName, key, operation }: HandleCall,
  code: ErrorCode,
  what: string,
): LatticeError {
  return new LatticeError(code, `${functionName}/${key} ${operation}: ${what}`, {
    function: functionName,
    key,
  });
}
