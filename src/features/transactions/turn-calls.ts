/** The calls that one turn makes within a transaction. The turn ends only after all of them. */
import { isThenable } from "../../model/any-realm.ts";
import { DataError } from "../../model/data-error.ts";
import { LatticeError, observeErrors, withDetails } from "../../model/error.ts";
import { noop } from "../../model/empty.ts";
import { accidental } from "../../runtime/turns/deliberate-refusal.ts";
import type { Ask, AskEnd, AskRequest } from "../../runtime/turns/ports.ts";
import type { PartCalls } from "../../runtime/turns/transaction-part.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { locksLost, notAwaited } from "./failures.ts";
import type { BranchName, PartAnswer, Ticket } from "./messages.ts";
import { callRemotely } from "./remote-call.ts";
import type { Services } from "./services.ts";
import { isInternalName } from "../../runtime/registry/internal-name.ts";

/** The part of a transaction whose turn makes the calls. */
export interface CallingPart {
  readonly ticket: Ticket;
  readonly path: string;
  beforeCall?(): void;
  /** Is called when the handler and all its calls have ended, and can delay or fail the turn. */
  conclude?(isSuccess: boolean): Promise<void> | undefined;
}

/** How many calls of one turn are under way at most. The others wait, so that no node refuses them. */
const parallelCallsMax = 1_024;

export class TurnCalls implements PartCalls {
  /** The branches that the calls have reached, directly or not. */
  readonly branches: BranchName[] = [];
  /** Why the transaction cannot commit, if it cannot. */
  failure: LatticeError | undefined = undefined;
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
  #end: "returned" | "threw" | undefined = undefined;
  #onIdle = noop;

  constructor(services: Services, turn: Turn, part: CallingPart) {
    this.#services = services;
    this.#turn = turn;
    this.#part = part;
  }

  /** Whether the turn has neither called nor locked anything. */
  get isEmpty(): boolean {
    return this.#starts.length + this.branches.length === 0 && this.failure === undefined;
  }

  expect(promise: { readonly isAwaited: boolean }): void {
    this.#expected.push(promise);
  }

  doom(error: unknown): void {
    if (!(error instanceof LatticeError)) return;
    // A `DataError` has its own way to the caller, which hides the value's path.
    this.failure ??= DataError.is(error) ? error : this.#turn.letPass(error);
  }

  note(branch: BranchName): void {
    const known = this.branches.find(([node]) => node === branch[0]);
    if (known === undefined) this.branches.push(branch);
    else if (known[1] !== branch[1]) this.doom(locksLost());
  }

  ask(request: AskRequest, done: (end: AskEnd) => void): Ask {
    const { operations } = this.#services.runtime.registry.find(request.functionName);
    const isHandler = operations.get(request.operation)?.isQuery === false;
    if (this.#end !== undefined) {
      if (this.#end === "returned" && isHandler) this.doom(notAwaited());
      done({ type: "failed", error: notAwaited() });
      return { cancel: noop };
    }
    const refusalCount = this.#refusalCount;
    let call: Ask | undefined;
    const answered = (answer: PartAnswer): void => {
      this.#endedCount += 1;
      if (isHandler && refusalCount === this.#refusalCount) this.#openHandlerCount -= 1;
      // The failure of a claim's check would name the key that holds the value.
      if (answer.type === "failed" && answer.error.retryable && isInternalName(request.operation))
        this.doom(locksLost());
      done(this.#endOf(answer));
      this.#startMore();
    };
    if (isHandler) this.#openHandlerCount += 1;
    this.#starts.push(() => {
      if (this.failure === undefined) call = this.#start(request, answered);
      else answered({ type: "failed", error: this.failure, branches: [] });
    });
    this.#startMore();
    return {
      cancel: (error) => {
        this.failure ??= error;
        call?.cancel(error);
      },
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
    const request = { ticket, path, operation, input, metadata, timeoutMs };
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
      return this.isEmpty && !isThenable(result) ? result : this.#finish(result);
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
    if (this.#endedCount < this.#starts.length)
      await new Promise<void>((resolve) => (this.#onIdle = resolve));
    const isSuccess = this.#end === "returned" && this.failure === undefined;
    const concluding = this.#turn.isRevoked ? undefined : this.#part.conclude?.(isSuccess);
    if (concluding !== undefined) await concluding;
    if (this.failure !== undefined) throw this.failure;
    if (!isSuccess) throw outcome;
    return outcome;
  }

  /** Whether a refusal could go unnoticed. `Promise.all` may leave calls behind once it has seen one. */
  get #hasLooseCalls(): boolean {
    if (this.#openHandlerCount > 0) return true;
    return this.#expected.some(({ isAwaited }) => !isAwaited);
  }
}
