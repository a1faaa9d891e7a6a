/** The calls that one turn makes within a transaction. The turn ends only after all of them. */
import { metadataOfAsk } from "../../model/call-metadata.ts";
import { DataError } from "../../model/data-error.ts";
import { noBytes, noop } from "../../model/empty.ts";
import { isCutShort, LatticeError, observeErrors, withDetails } from "../../model/error.ts";
import { entityName } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import { unnamed } from "../../runtime/context/call-id.ts";
import { leftRunning, openWorkOf } from "../../runtime/context/open-work.ts";
import { advise } from "../../runtime/diagnostics/advice.ts";
import { isFinal } from "../../runtime/outbox/redelivery.ts";
import { isInternalName } from "../../runtime/registry/internal-name.ts";
import { entityOf, isHeld } from "../../runtime/turns/call-chain.ts";
import { accidental } from "../../runtime/turns/deliberate-refusal.ts";
import type { Ask, AskEnd, AskRequest } from "../../runtime/turns/ports.ts";
import type { PartCalls } from "../../runtime/turns/transaction-part.ts";
import { turnLogger } from "../../runtime/turns/turn-log.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { Branch } from "./branch.ts";
import { excess, locksLost, notAwaited } from "./failures.ts";
import { askOnce, haveHeld } from "./followed-changes.ts";
import {
  guardFunction,
  guardOperations,
  noFootprint,
  releaseRequest,
  type BranchName,
  type EarlierRun,
  type PartAnswer,
  type Ticket,
} from "./messages.ts";
import { Reach } from "./reach.ts";
import { callRemotely } from "./remote-call.ts";
import type { Services } from "./services.ts";

/** The part of a transaction whose turn makes the calls. */
export interface CallingPart {
  readonly ticket: Ticket;
  /** What the paths of the turn's calls begin with. */
  readonly callsPath: string;
  /** Whether the turn reads for a page. Such reads are locked where they can be, and doom nothing. */
  readonly isOfPage: boolean;
  /** The calls that the turn's callers had given up when they called it. */
  readonly abandoned: readonly string[];
  readonly earlierRun: EarlierRun;
  /** The branch of the turn's own keys, if it has one. */
  readonly branch: Pick<Branch, "hasFollowed" | "name"> | undefined;
  beforeCall?(): void;
  /** Is called when the handler and all its calls have ended, and can delay or fail the turn. */
  conclude?(isSuccess: boolean): Promise<void> | undefined;
  /** Is called when work that the handler has left behind goes on after the turn has succeeded. */
  cutOff?(): void;
}

/** How many calls of one turn are under way at most. The others wait, so that no node refuses them. */
const parallelCallsMax = 1_024;
/** A call that times out this shortly before its caller has only been quicker to notice their deadline. */
const sameDeadlineMs = 20;
const releaseTimeoutMs = 1_000;
const wentOn =
  "work of a transaction went on after its handler had ended, and is cut off. If the transaction has " +
  "committed, it lacks that work: await everything that the handler begins";

/** The functions that each operation has both searched and changed. */
const guardedWrites = new WeakMap<object, readonly string[]>();
const none: readonly string[] = [];

export function guardedWritesOf({ operation }: Turn): readonly string[] {
  return guardedWrites.get(operation) ?? none;
}

export class PartCall implements Ask {
  readonly request: AskRequest;
  readonly isHandler: boolean;
  readonly done: (end: AskEnd) => void;
  readonly #calls: TurnCalls;
  /** The call's path, once it has started. */
  path = "";
  sent: Ask | undefined = undefined;
  /** Whether the handler has set the call a limit of its own, or has stopped it, and so expects it to fail. */
  mayBeGivenUp: boolean;
  isOver = false;
  /** How many calls of the turn had been refused when this one was made. */
  refusalCount = 0;

  constructor(calls: TurnCalls, request: AskRequest, isHandler: boolean, done: PartCall["done"]) {
    this.#calls = calls;
    this.request = request;
    this.isHandler = isHandler;
    this.done = done;
    this.mayBeGivenUp = request.signal !== undefined;
  }

  cancel(error: LatticeError): void {
    this.#calls.failure ??= error;
    this.sent?.cancel(error);
  }

  abandon(error: LatticeError): void {
    this.mayBeGivenUp = true;
    this.#calls.answered(this, { type: "failed", error, footprint: noFootprint });
    this.sent?.cancel(error);
  }
}

export class TurnCalls implements PartCalls {
  readonly isWrapped: boolean;
  readonly reach: Reach;
  /** Why the transaction cannot commit, if it cannot. */
  failure: LatticeError | undefined = undefined;
  /** Whether no caller may catch the `failure`. */
  isFatal = false;
  /** Whether a call has run out of time before the turn. */
  hasTimedOutCall = false;
  readonly #services: Services;
  readonly #turn: Turn;
  readonly #part: CallingPart;
  readonly #expected: { readonly isAwaited: boolean }[] = [];
  /** The calls in their order. Those that have ended are removed. */
  readonly #calls: (PartCall | undefined)[] = [];
  /** The keys that have been called, once enough calls were open at one time to exceed the limit. */
  #keys: Set<string> | undefined = undefined;
  #startedCount = 0;
  #endedCount = 0;
  /** The calls of handlers that are open, and were made since the last refusal. */
  #openHandlerCount = 0;
  #isStarting = false;
  #refusalCount = 0;
  /** The guards that the turn has asked for since it last slept, by function. */
  #guards: Map<string, Promise<void>> | undefined = undefined;
  /** Once the handler has `returned`, the work that it has left may go on until that is `finished`. */
  #end: "returned" | "finished" | "threw" | undefined = undefined;
  #onIdle = noop;
  /** What the last call of an autonomous handler has waited for. Later ones keep their order by waiting for it too. */
  #held: Promise<boolean> | undefined = undefined;

  /** @param isBelowWrapper whether a handler that has led to the turn is wrapped in `transaction` */
  constructor(services: Services, turn: Turn, part: CallingPart, isBelowWrapper = false) {
    this.#services = services;
    this.#turn = turn;
    this.#part = part;
    this.isWrapped = isBelowWrapper || turn.operation.isWrapped === true;
    this.reach = new Reach();
  }

  get isEmpty(): boolean {
    return this.#calls.length + this.reach.branches.length === 0 && this.failure === undefined;
  }

  /**
   * Whether a call of the turn has a lock, or a handler that it has called is still running.
   * @param hasBranch whether a handler without state is known to have locked something
   */
  holdsKeys(hasBranch: boolean): boolean {
    const { registry } = this.#services.runtime;
    const holds = (call: PartCall | undefined): boolean =>
      call?.isHandler === true && (hasBranch || !registry.isStateless(call.request.functionName));
    return this.reach.holdsKeys || this.#calls.some(holds);
  }

  /** The functions that the turn or its calls have changed. */
  get #changed(): string[] {
    const turn = this.#turn;
    const own = [turn, ...(turn.joined ?? [])].filter(({ draft }) => draft!.hasChanges);
    return [...this.reach.changed, ...own.map(({ operation }) => operation.function.name)];
  }

  expect(promise: { readonly isAwaited: boolean }): void {
    if (this.isWrapped) this.#expected.push(promise);
  }

  doom(error: unknown): void {
    if (!(error instanceof LatticeError) || (this.#part.isOfPage && !isCutShort(error))) return;
    // A `DataError` has its own way to the caller, which hides the value's path.
    this.failure ??= DataError.is(error) ? error : this.#turn.letPass(error);
  }

  /** Like `doom`, for an error that no caller may catch either. */
  doomForGood(error: LatticeError): LatticeError {
    this.isFatal = true;
    return (this.failure = this.#turn.letPass(error));
  }

  note(branch: BranchName): void {
    if (!this.reach.note(branch)) this.doom(locksLost());
  }

  usedTooLate(): void {
    const { answer, operation } = this.#turn;
    const hasSucceeded = answer !== undefined && answer.error === undefined;
    if (!hasSucceeded || operation.isQuery || this.failure !== undefined) return;
    // No caller may ever hear of this error, so it is logged too.
    this.failure = leftRunning();
    turnLogger(this.#turn, this.#services.runtime.platform.logger).error(wentOn);
    this.#part.cutOff?.();
  }

  ask(request: AskRequest, done: (end: AskEnd) => void): Ask {
    const { operations } = this.#services.runtime.registry.find(request.functionName);
    const isHandler = operations.get(request.operation)?.isQuery === false;
    const mayGoOn = this.#end === "returned" && !(isHandler && this.isWrapped);
    if (this.#end !== undefined && !mayGoOn) {
      const error = leftRunning();
      if (this.#end !== "threw" && !this.#turn.operation.isQuery) this.doom(error);
      done({ type: "failed", error });
      return { cancel: noop };
    }
    const isOfPage = request.ofPage !== undefined || this.#part.isOfPage;
    if (isOfPage && isWaitingFor(request)) return this.#readUnlocked(request, done);
    this.#countKeys(request);
    return this.#enqueue(new PartCall(this, request, isHandler, done));
  }

  askAutonomous(request: AskRequest, done: (end: AskEnd) => void): Ask {
    const [services, followed] = [this.#services, this.#followed()];
    if (followed.length === 0) return services.runtime.calls.ask(request, done);
    const leftMs = this.#turn.deadlineAt - this.#now();
    const held = haveHeld(services, this.#part.ticket.id, followed, leftMs);
    this.#held = Promise.all([held, this.#held]).then(([hasHeld]) => {
      if (!hasHeld) this.doom(locksLost());
      return hasHeld;
    });
    return askOnce(this.#held, services, request, done);
  }

  #followed(): readonly BranchName[] {
    const { branch } = this.#part;
    if (branch?.hasFollowed === true) this.reach.follow(branch.name);
    return this.reach.followed;
  }

  /** Finds too many keys before the handler has made all its calls, which could exhaust the heap. */
  #countKeys(next: AskRequest): void {
    const openCount = this.#calls.length - this.#endedCount;
    if (this.#keys === undefined && openCount < limits.calledKeysMax) return;
    const { registry } = this.#services.runtime;
    const open = this.#keys === undefined ? this.#calls.flatMap((call) => call?.request ?? []) : [];
    this.#keys ??= new Set();
    for (const { functionName, key, ofPage } of [...open, next]) {
      const counts = !ofPage && !this.#part.isOfPage && !registry.isStateless(functionName);
      if (counts) this.#keys.add(entityName(functionName, key));
    }
    this.doom((this.#turn.calls.excess ??= excess(this.#keys.size, 0)));
  }

  /** Reads a key as outside a transaction. A page has read its own keys in that way already. */
  #readUnlocked(request: AskRequest, done: (end: AskEnd) => void): Ask {
    if (request.ofPage === undefined && request.functionName !== guardFunction)
      return this.#services.runtime.calls.ask(request, done);
    request.ofPage?.skipped("unlocked");
    done({ type: "ok", value: noBytes });
    return { cancel: noop };
  }

  guard(functionName: string, bounds: Pick<AskRequest, "timeoutMs" | "signal">): Promise<void> {
    const guards = (this.#guards ??= new Map<string, Promise<void>>());
    let guard = guards.get(functionName);
    if (guard !== undefined) return guard;
    const isWriter = this.#part.ticket.guardedWrites.includes(functionName);
    guard = this.#lockGuard(functionName, isWriter ? "exclusive" : "shared", bounds);
    guards.set(functionName, guard);
    guard.catch(() => guards.delete(functionName));
    return guard;
  }

  /** Takes the guards alone of the functions that the transaction has searched and changed (rule T12). */
  async lockGuardsOfChanges(): Promise<void> {
    const changed = this.#changed;
    const { operation, deadlineAt } = this.#turn;
    const bounds = { timeoutMs: deadlineAt - this.#now(), signal: undefined };
    const names = this.reach.searched.filter((name) => changed.includes(name));
    guardedWrites.set(operation, [...new Set([...guardedWritesOf(this.#turn), ...names])]);
    for (const name of names.sort()) await this.#lockGuard(name, "exclusive", bounds);
  }

  #lockGuard(
    key: string,
    mode: keyof typeof guardOperations,
    bounds: Pick<AskRequest, "timeoutMs" | "signal">,
  ): Promise<void> {
    const turn = this.#turn;
    const { ageTime, ageId } = turn;
    const below = {
      acks: undefined,
      readFrom: "primary",
      ageTime,
      ageId,
      chain: [],
      trace: "",
    } as const;
    const request = {
      functionName: guardFunction,
      key,
      operation: guardOperations[mode],
      input: noBytes,
      metadata: metadataOfAsk(unnamed, turn.request.metadata, below),
      noteSeen: undefined,
      ...bounds,
    };
    return new Promise((resolve, reject) => {
      const open = turn.calls.begin();
      const done = (end: AskEnd): void => {
        turn.calls.end(open);
        if (end.type === "ok") resolve();
        else reject(end.error);
      };
      open.call = this.#enqueue(new PartCall(this, request, false, done));
    });
  }

  sleeps(): void {
    if (this.isWrapped || this.#turn.isRevoked || this.#end === "finished") return;
    const reads = this.reach.takeReads(this.#changed);
    if (reads === undefined) return;
    this.#guards = this.#keys = undefined;
    const { requests } = this.#services.runtime;
    const input = [this.#part.ticket.id, reads.paths] as const;
    for (const node of reads.nodes)
      requests.ask(node, releaseRequest, input, { timeoutMs: releaseTimeoutMs }).catch(noop);
  }

  #enqueue(call: PartCall): Ask {
    call.mayBeGivenUp ||=
      this.#now() + call.request.timeoutMs + sameDeadlineMs < this.#turn.deadlineAt;
    call.refusalCount = this.#refusalCount;
    if (call.isHandler) this.#openHandlerCount += 1;
    this.#calls.push(call);
    this.#startMore();
    return call;
  }

  #startMore(): void {
    if (this.#isStarting) return;
    this.#isStarting = true;
    const openMax = this.#part.ticket.isSerial ? 1 : parallelCallsMax;
    while (this.#startedCount < Math.min(this.#calls.length, this.#endedCount + openMax)) {
      const call = this.#calls[this.#startedCount++]!;
      if (call.isOver) continue;
      if (this.failure === undefined) this.#start(call);
      else this.answered(call, { type: "failed", error: this.failure, footprint: noFootprint });
    }
    this.#isStarting = false;
    if (this.#endedCount === this.#calls.length) this.#onIdle();
  }

  #start(call: PartCall): void {
    const { runtime } = this.#services;
    const { request: ask } = call;
    const { functionName, key, operation, input, metadata, timeoutMs } = ask;
    const address = runtime.addresses.of(functionName, key);
    const { ticket, isOfPage, abandoned, earlierRun } = this.#part;
    const { isWrapped, reach } = this;
    call.path = `${this.#part.callsPath}${this.#startedCount}.`;
    this.#part.beforeCall?.();
    const request = {
      ticket,
      path: call.path,
      operation,
      input,
      metadata,
      timeoutMs,
      isWrapped,
      earlierRun,
      mayGoUnlocked: this.#mayGoUnlocked(call),
      abandoned: reach.abandoned.length === 0 ? abandoned : abandoned.concat(reach.abandoned),
      followed: this.#followed(),
      page: ask.ofPage ? { where: ask.ofPage.where } : isOfPage ? {} : undefined,
    };
    const isHere =
      runtime.partitions.isPrimary(address.partition) ||
      runtime.registry.runsAnywhere(functionName, operation);
    const done = (answer: PartAnswer): void => this.answered(call, answer);
    // A call with a signal or a timeout of its own needs the node's caller to watch those.
    const sent =
      isHere && !call.mayBeGivenUp
        ? this.#services.serve(address, request, done)
        : callRemotely(runtime, ask, request, done);
    call.sent ??= sent;
  }

  #mayGoUnlocked({ isHandler, request: { functionName, key, operation } }: PartCall): boolean {
    const isGuard = functionName === guardFunction;
    if (this.isWrapped || isHandler || (!isGuard && isInternalName(operation))) return false;
    return this.#services.runtime.registry.whenSplitOf(isGuard ? key : functionName) === "serve";
  }

  answered(call: PartCall, answer: PartAnswer): void {
    if (call.isOver) return;
    const { request, done, path } = call;
    call.isOver = true;
    if (call.isHandler && call.refusalCount === this.#refusalCount) this.#openHandlerCount -= 1;
    if (answer.type === "failed" && answer.error.code === "deadline_exceeded")
      this.hasTimedOutCall ||= !this.#isOutOfTime;
    const end = this.#endOf(call, answer);
    if (path !== "")
      this.#calls[Number(path.slice(this.#part.callsPath.length, -1)) - 1] = undefined;
    this.#endedCount += 1;
    if (answer.type === "gone") request.ofPage!.skipped("gone");
    if (answer.type === "unlocked" && end.type === "ok")
      call.sent = this.#readUnlocked(request, done);
    else done(end);
    this.#startMore();
  }

  #endOf(call: PartCall, answer: PartAnswer): AskEnd {
    if (answer.type === "failed" && this.#mayAbandon(call, answer.error)) {
      if (call.path !== "") this.reach.abandoned.push(call.path);
      return { type: "failed", error: withDetails(answer.error, { indeterminate: false }) };
    }
    if (!this.reach.add(call.path, answer.footprint)) this.doom(locksLost());
    if (answer.type === "fatal") this.doomForGood(answer.error);
    if (answer.type === "failed") this.#failed(call, answer.error);
    if (this.failure !== undefined) return { type: "failed", error: this.failure };
    if (answer.type === "ok") {
      this.#turn.hasDrawn ||= answer.hasDrawn;
      return answer;
    }
    if (!("error" in answer)) return { type: "ok", value: noBytes };
    const error = withDetails(answer.error, {});
    if (!this.isWrapped) return { type: "failed", error };
    this.#refusalCount += 1;
    this.#openHandlerCount = 0;
    // Unless the handler catches it, its caller gets the refusal. But the handler has not chosen
    // it, so background work is kept as failed.
    return { type: "failed", error: this.#turn.letPass(accidental(error)) };
  }

  /** Whether the handler can go on without a call that has failed. After a passing fault, it had better run again. */
  #mayAbandon({ mayBeGivenUp }: PartCall, error: LatticeError): boolean {
    if (this.isWrapped || this.failure !== undefined) return false;
    if (mayBeGivenUp || isFinal(error)) return true;
    return error.code === "deadline_exceeded" && !this.#isOutOfTime;
  }

  get #isOutOfTime(): boolean {
    return this.#now() + sameDeadlineMs >= this.#turn.deadlineAt;
  }

  #failed({ request }: PartCall, error: LatticeError): void {
    const turn = this.#turn;
    // A turn that expires cancels its calls, and must not expire again because of them.
    const isOverdue = error.code === "deadline_exceeded" && this.#isOutOfTime && !turn.isRevoked;
    if (isOverdue && turn.isUnattended) turn.expire();
    // The failure of a claim's check would name the key that holds the value.
    this.doom(error.retryable && request.operation === "(claim-locked)" ? locksLost() : error);
  }

  /** Runs a handler up to its first `await`. As outside a transaction, an error after `ctx.transact` fails it. */
  runFirstStep(code: () => unknown): unknown {
    const turn = this.#turn;
    const stop = observeErrors(
      (error) => turn.joined !== undefined && this.#calls.length === 0 && turn.rollBack(error),
    );
    try {
      return code();
    } finally {
      stop();
    }
  }

  handlerEnded(hasReturned: boolean): void {
    this.#end = hasReturned ? "returned" : "threw";
    if (!this.isWrapped || !hasReturned) return;
    // Even a synchronous handler may have begun work that only shows in a later microtask.
    openWorkOf(this.#turn, this.#services.runtime.platform);
    // `Promise.all` may leave calls behind once it has seen a refusal.
    const isLoose =
      this.#openHandlerCount > 0 || this.#expected.some(({ isAwaited }) => !isAwaited);
    if (isLoose) this.doom(notAwaited());
  }

  async conclude(isSuccess: boolean): Promise<void> {
    const turn = this.#turn;
    this.#end = isSuccess ? "finished" : "threw";
    if (!isSuccess && !this.isWrapped && !turn.isRevoked) this.#giveUpAll();
    if (this.#endedCount < this.#calls.length)
      await new Promise<void>((resolve) => (this.#onIdle = resolve));
    const concluding = turn.isRevoked
      ? undefined
      : this.#part.conclude?.(isSuccess && this.failure === undefined);
    if (concluding !== undefined) await concluding;
    if (this.failure !== undefined) throw this.failure;
  }

  /** Abandons the open calls of a handler that has thrown, and tells a developer what its refusal undoes. */
  #giveUpAll(): void {
    const { operation, hasRefused } = this.#turn;
    if (this.#endedCount < this.#calls.length) {
      const error = new LatticeError("cancelled", "the handler has thrown");
      // The last call goes first, so that none of those that wait begins.
      for (const call of this.#calls.toReversed()) call?.abandon(error);
    }
    const [undone] = this.reach.changed;
    if (!hasRefused || undone === undefined) return;
    advise(
      this.#services.runtime,
      operation,
      () =>
        `${operation.function.name}.${operation.name} has refused, which has undone its call of ${undone}. ` +
        `If that call counts failures or keeps a log, give ${undone} the option autonomous: true`,
    );
  }

  #now(): number {
    return this.#services.runtime.platform.clock.now();
  }
}

/** Whether the handler of a key has led to a call of that key, and waits for it. */
function isWaitingFor({ functionName, key, metadata }: AskRequest): boolean {
  const name = entityName(functionName, key);
  return metadata.chain.some((link) => isHeld(link) && entityOf(link) === name);
}
