/** The calls that one turn makes within a transaction. The turn ends only after all of them. */
import { isThenable } from "../../model/any-realm.ts";
import { DataError } from "../../model/data-error.ts";
import { noBytes, noop } from "../../model/empty.ts";
import { isCutShort, LatticeError, observeErrors, withDetails } from "../../model/error.ts";
import { entityName } from "../../model/ids.ts";
import { entityOf, isHeld } from "../../runtime/context/call-chain.ts";
import { isInternalName } from "../../runtime/registry/internal-name.ts";
import { accidental } from "../../runtime/turns/deliberate-refusal.ts";
import type { Ask, AskEnd, AskRequest } from "../../runtime/turns/ports.ts";
import type { PartCalls } from "../../runtime/turns/transaction-part.ts";
import { turnLogger } from "../../runtime/turns/turn-log.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { leftRunning, locksLost, notAwaited } from "./failures.ts";
import { OpenWork } from "./loose-work/open-work.ts";
import type { BranchName, PartAnswer, Ticket } from "./messages.ts";
import { callRemotely } from "./remote-call.ts";
import type { Services } from "./services.ts";
import { warnOfUnguarded } from "./unguarded.ts";

/** The part of a transaction whose turn makes the calls. */
export interface CallingPart {
  readonly ticket: Ticket;
  readonly path: string;
  /** Whether the turn reads for a page. Such reads are locked where they can be, and doom nothing. */
  readonly isOfPage: boolean;
  /** Whether a handler that returns no promise and begins nothing may end at once. */
  readonly mayEndAtOnce: boolean;
  beforeCall?(): void;
  /** Is called when the handler and all its calls have ended, and can delay or fail the turn. */
  conclude?(isSuccess: boolean): Promise<void> | undefined;
  /** Is called when work that the handler has left behind goes on after the turn has succeeded. */
  cutOff?(): void;
}

/** How many calls of one turn are under way at most. The others wait, so that no node refuses them. */
const parallelCallsMax = 1_024;
const wentOn =
  "work of a transaction went on after its handler had ended, and is cut off. If the transaction has " +
  "committed, it lacks that work: await everything that the handler begins";

export class TurnCalls implements PartCalls {
  /** The branches that the calls have reached, directly or not. */
  readonly branches: BranchName[] = [];
  /** Why the transaction cannot commit, if it cannot. */
  failure: LatticeError | undefined = undefined;
  readonly work: OpenWork | undefined;
  readonly #services: Services;
  readonly #turn: Turn;
  readonly #part: CallingPart;
  readonly #expected: { readonly isAwaited: boolean }[] = [];
  /** The function that starts each call, in the order of the calls. */
  readonly #starts: (() => void)[] = [];
  #startedCount = 0;
  #endedCount = 0;
  /** The calls of handlers that are open, and were made since the last refusal. */
  #openHandlerCount = 0;
  #isStarting = false;
  #refusalCount = 0;
  /** Once the handler has `returned`, the work that it has left may go on until that is `finished`. */
  #end: "returned" | "finished" | "threw" | undefined = undefined;
  #onIdle = noop;
  /** The first function that a root has searched while it held no key. */
  #unguarded: string | undefined = undefined;

  constructor(services: Services, turn: Turn, part: CallingPart) {
    this.#services = services;
    this.#turn = turn;
    this.#part = part;
    const { isQuery, isInternal } = turn.operation;
    this.work = isQuery || isInternal ? undefined : new OpenWork(services.runtime.platform, turn);
  }

  /** Whether the turn has neither called nor locked anything. */
  get isEmpty(): boolean {
    return this.#starts.length + this.branches.length === 0 && this.failure === undefined;
  }

  expect(promise: { readonly isAwaited: boolean }): void {
    this.#expected.push(promise);
  }

  doom(error: unknown): void {
    if (!(error instanceof LatticeError) || (this.#part.isOfPage && !isCutShort(error))) return;
    // A `DataError` has its own way to the caller, which hides the value's path.
    this.failure ??= DataError.is(error) ? error : this.#turn.letPass(error);
  }

  note(branch: BranchName): void {
    const known = this.branches.find(([node]) => node === branch[0]);
    if (known === undefined) this.branches.push(branch);
    else if (known[1] !== branch[1]) this.doom(locksLost());
  }

  searched(functionName: string): void {
    const holdsKey = !this.#turn.isStateless || this.branches.length > 0;
    if (this.#part.path === "" && !holdsKey) this.#unguarded ??= functionName;
  }

  usedTooLate(): void {
    if (this.#end !== "finished" || this.work === undefined || this.failure !== undefined) return;
    // No caller may ever hear of this error, so it is logged too.
    this.failure = leftRunning();
    turnLogger(this.#turn, this.#services.runtime.platform.logger).error(wentOn);
    this.#part.cutOff?.();
  }

  ask(request: AskRequest, done: (end: AskEnd) => void): Ask {
    const { operations } = this.#services.runtime.registry.find(request.functionName);
    const isHandler = operations.get(request.operation)?.isQuery === false;
    if (this.#end !== undefined && (isHandler || this.#end !== "returned")) {
      const error = leftRunning();
      if (this.#end !== "threw" && this.work !== undefined) this.doom(error);
      done({ type: "failed", error });
      return { cancel: noop };
    }
    if (isHandler && this.#unguarded !== undefined)
      warnOfUnguarded(this.#turn, this.#services.runtime, this.#unguarded);
    const isOfPage = request.ofPage !== undefined || this.#part.isOfPage;
    if (isOfPage && !this.#mayLock(request)) return this.#readUnlocked(request, done);
    return this.#enqueue(request, isHandler, done);
  }

  /** Whether a key is neither waiting for this call, nor of a function that serves in a split. */
  #mayLock({ functionName, key, metadata }: AskRequest): boolean {
    const { isStateless, settings } = this.#services.runtime.registry.find(functionName);
    if (isStateless) return true;
    const name = entityName(functionName, key);
    const isWaiting = metadata.chain.some((link) => isHeld(link) && entityOf(link) === name);
    return settings.whenSplit === "refuse" && !isWaiting;
  }

  /** Reads a key as outside a transaction. A page has read its own keys in that way already. */
  #readUnlocked(request: AskRequest, done: (end: AskEnd) => void): Ask {
    if (request.ofPage === undefined) return this.#services.runtime.calls.ask(request, done);
    request.ofPage.skipped("unlocked");
    done({ type: "ok", value: noBytes });
    return { cancel: noop };
  }

  #enqueue(request: AskRequest, isHandler: boolean, done: (end: AskEnd) => void): Ask {
    const refusalCount = this.#refusalCount;
    let call: Ask | undefined;
    const answered = (answer: PartAnswer): void => {
      this.#endedCount += 1;
      if (isHandler && refusalCount === this.#refusalCount) this.#openHandlerCount -= 1;
      // The failure of a claim's check would name the key that holds the value.
      if (answer.type === "failed" && answer.error.retryable && isInternalName(request.operation))
        this.doom(locksLost());
      const end = this.#endOf(answer);
      if (answer.type === "gone") request.ofPage!.skipped("gone");
      if (answer.type === "unlocked" && end.type === "ok") call = this.#readUnlocked(request, done);
      else done(end);
      this.#startMore();
    };
    if (isHandler) this.#openHandlerCount += 1;
    this.#starts.push(() => {
      if (this.failure !== undefined)
        return answered({ type: "failed", error: this.failure, branches: [] });
      const started = this.#start(request, answered);
      call ??= started;
    });
    this.#startMore();
    return {
      cancel: (error) => {
        this.failure ??= error;
        call?.cancel(error);
      },
      follow: (probe) => call?.follow?.(probe) ?? null,
    };
  }

  #startMore(): void {
    if (this.#isStarting) return;
    this.#isStarting = true;
    const openMax = this.#part.ticket.isSerial ? 1 : parallelCallsMax;
    while (this.#startedCount < Math.min(this.#starts.length, this.#endedCount + openMax)) {
      const start = this.#starts[this.#startedCount]!;
      this.#starts[this.#startedCount++] = noop;
      start();
    }
    this.#isStarting = false;
    if (this.#endedCount === this.#starts.length) this.#onIdle();
  }

  #start(ask: AskRequest, done: (answer: PartAnswer) => void): Ask {
    const { runtime } = this.#services;
    const { functionName, key, operation, input, metadata, timeoutMs } = ask;
    const address = runtime.addresses.of(functionName, key);
    const { ticket } = this.#part;
    const path = `${this.#part.path}${this.#startedCount}.`;
    this.#part.beforeCall?.();
    const page = ask.ofPage ? { where: ask.ofPage.where } : this.#part.isOfPage ? {} : undefined;
    const request = { ticket, path, operation, input, metadata, timeoutMs, page };
    // A call with a signal or a timeout of its own needs the node's caller to watch those.
    const endsWithTurn =
      ask.signal === undefined &&
      runtime.platform.clock.now() + timeoutMs + 1 >= this.#turn.deadlineAt;
    const isHere =
      runtime.partitions.isPrimary(address.partition) ||
      runtime.registry.runsAnywhere(functionName, operation);
    if (isHere && endsWithTurn) return this.#services.serve(address, request, done);
    return callRemotely(runtime, ask, request, done);
  }

  #endOf(answer: PartAnswer): AskEnd {
    for (const branch of answer.branches) this.note(branch);
    if (answer.type === "failed") this.doom(answer.error);
    if (this.failure !== undefined) return { type: "failed", error: this.failure };
    if (answer.type === "ok") return answer;
    if (!("error" in answer)) return { type: "ok", value: noBytes };
    this.#refusalCount += 1;
    this.#openHandlerCount = 0;
    // Unless the handler catches it, its caller gets the refusal. But the handler has not chosen
    // it, so background work is kept as failed.
    return { type: "failed", error: this.#turn.letPass(accidental(withDetails(answer.error, {}))) };
  }

  /** Runs the turn's code. Its outcome waits for its calls, and then for the part's conclusion. */
  run(code: () => unknown): unknown {
    try {
      const result = this.runFirstStep(code);
      const isDone = this.isEmpty && this.work?.isEmpty !== false && !isThenable(result);
      if (!isDone || !this.#part.mayEndAtOnce) return this.#finish(result);
      this.#end = "finished";
      return result;
    } catch (error) {
      if (this.isEmpty) throw error;
      // eslint-disable-next-line @typescript-eslint/prefer-promise-reject-errors -- users' code throws anything
      return this.#finish(Promise.reject(error));
    }
  }

  /** Runs a handler up to its first `await`. As outside a transaction, an error after `ctx.transact` fails it. */
  runFirstStep(code: () => unknown): unknown {
    const turn = this.#turn;
    const stop = observeErrors(
      (error) => turn.joined !== undefined && this.#starts.length === 0 && turn.rollBack(error),
    );
    try {
      return code();
    } finally {
      stop();
    }
  }

  async #finish(pending: unknown): Promise<unknown> {
    let outcome: unknown;
    try {
      outcome = await pending;
      this.#end = "returned";
      if (this.#hasLooseCalls) this.doom(notAwaited());
    } catch (error) {
      outcome = error;
      this.#end = "threw";
    }
    if (this.#end === "returned") await this.#finishWork();
    if (this.#endedCount < this.#starts.length)
      await new Promise<void>((resolve) => (this.#onIdle = resolve));
    const isSuccess = this.#end !== "threw" && this.failure === undefined;
    const concluding = this.#turn.isRevoked ? undefined : this.#part.conclude?.(isSuccess);
    if (concluding !== undefined) await concluding;
    return this.#resultOf(outcome, isSuccess);
  }

  #resultOf(outcome: unknown, isSuccess: boolean): unknown {
    if (isSuccess && this.work?.hasChangedLate === true) this.doom(leftRunning());
    if (this.failure !== undefined) throw this.failure;
    if (!isSuccess) throw outcome;
    return outcome;
  }

  async #finishWork(): Promise<void> {
    const isWhole =
      this.work === undefined || this.failure !== undefined || (await this.work.finish());
    this.#end = "finished";
    if (!isWhole) this.doom(leftRunning());
  }

  /** Whether a refusal could go unnoticed. `Promise.all` may leave calls behind once it has seen one. */
  get #hasLooseCalls(): boolean {
    if (this.#openHandlerCount > 0) return true;
    return this.#expected.some(({ isAwaited }) => !isAwaited);
  }
}
