/** One call within a transaction, on the node that runs it: it locks its key, and then takes a turn. */
import { stricterAcks } from "../../model/acks.ts";
import { noBytes, noop } from "../../model/empty.ts";
import { isCutShort, LatticeError, refusalCodes } from "../../model/error.ts";
import { limits } from "../../model/limits.ts";
import { isFinal } from "../../runtime/outbox/redelivery.ts";
import { isInternalName } from "../../runtime/registry/internal-name.ts";
import { isOfExpiry } from "../../runtime/turns/age.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import type { Ask, TurnOutcome } from "../../runtime/turns/ports.ts";
import type { CalledPart, LockMode } from "../../runtime/turns/transaction-part.ts";
import { ownTurnError } from "../../runtime/turns/turn-failures.ts";
import { ownTurn, type Prelude } from "../../runtime/turns/turn-request.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { Branch } from "./branch.ts";
import { mayCross } from "./call-paths.ts";
import { errorOfEarlierRun } from "./earlier-runs.ts";
import { excess, locksLost, tooManyPageKeys, usedBothWays } from "./failures.ts";
import { betweenTurns } from "./led-keys.ts";
import type { KeyUser, LockedKey } from "./locked-key.ts";
import { allowForMerges } from "./merged-keys.ts";
import {
  abandonRequest,
  guardFunction,
  guardOperations,
  noFootprint,
  reportRequest,
  undoRequest,
  type EarlierRun,
  type Footprint,
  type PartAnswer,
  type PartRequest,
  type Ticket,
} from "./messages.ts";
import { runPrelude } from "./preludes.ts";
import { addNew, moreWanted } from "./reach.ts";
import type { Services } from "./services.ts";
import { TurnCalls, type CallingPart } from "./turn-calls.ts";

const tellMs = 1_000;
/** How often a call has the `onExpire` of its key run, before it fails because that is still due. */
const preludesMax = 3;

export class Participant implements CalledPart, CallingPart, KeyUser, Ask {
  readonly isRoot = false;
  readonly ticket: Ticket;
  readonly path: string;
  readonly deadlineAt: number;
  callsPath: string;
  isCalling = false;
  readonly #services: Services;
  readonly #address: EntityAddress;
  readonly #request: PartRequest;
  #done: ((answer: PartAnswer) => void) | undefined;
  /** The attempt's branch on this node. A function without state needs none. */
  branch: Branch | undefined = undefined;
  /** The called key, and those that `ctx.transact` has added. */
  readonly #keys: LockedKey[] = [];
  #step: ReturnType<LockedKey["enter"]> | undefined = undefined;
  #turn: Turn | undefined = undefined;
  #calls: TurnCalls | undefined = undefined;
  /** How many locks and turns must end before the next turn begins. */
  #awaitedCount = 0;
  #runsAgain = false;
  #isSkipped = false;
  #hasSucceeded = false;
  #prelude: Prelude | undefined = undefined;
  #preludeCount = 0;

  constructor(
    services: Services,
    address: EntityAddress,
    request: PartRequest,
    done: (answer: PartAnswer) => void,
  ) {
    this.#services = services;
    this.#address = address;
    this.#request = request;
    this.#done = done;
    this.ticket = request.ticket;
    this.path = this.callsPath = request.path;
    this.deadlineAt = services.runtime.platform.clock.now() + request.timeoutMs;
  }

  get calls(): TurnCalls {
    return this.#calls!;
  }

  get lock(): LockedKey | undefined {
    return this.#keys[0];
  }

  get isOfPage(): boolean {
    return this.#request.page !== undefined;
  }

  get abandoned(): readonly string[] {
    return this.#request.abandoned;
  }

  get earlierRun(): EarlierRun {
    return this.#request.earlierRun;
  }

  get where(): unknown {
    return this.#request.page?.where;
  }

  start(): this {
    try {
      const mode = this.#modeNeeded();
      this.#awaitedCount = 1;
      const error = mode === "none" ? undefined : excessOf(this.#services.branches.of(this.ticket));
      if (error !== undefined) this.#answer({ type: "fatal", error, footprint: this.#footprint() });
      else if (mode === "none" || this.#lock(mode)) this.#goOn();
      else this.#answer({ type: "unlocked", footprint: this.#footprint() });
    } catch (error) {
      if (!(error instanceof LatticeError)) throw error;
      this.#fail(error);
    }
    return this;
  }

  /** Asks for the lock of the called key. Returns false if a page must do without it. */
  #lock(mode: LockMode): boolean {
    const branch = (this.branch = this.#services.branches.of(this.ticket));
    this.#join(branch);
    const known = branch.keys.get(this.#address.name);
    if (this.isOfPage && known !== undefined && this.#isUsedByCaller(known)) return false;
    if (this.isOfPage && known === undefined && branch.pageKeys.size >= limits.calledKeysMax)
      throw tooManyPageKeys();
    const key = branch.keyAt(this.#address);
    if (this.isOfPage && known === undefined) branch.pageKeys.add(key);
    this.#step = this.#enter(key, mode);
    return true;
  }

  /** Adds the call to its branch, once that has undone the abandoned calls (rule T10). */
  #join(branch: Branch): void {
    const isUndone = this.abandoned.length === 0 || branch.abandon(this.abandoned) === true;
    if (!isUndone || branch.isAbandoned(this.path)) throw locksLost();
    branch.calls.add(this);
  }

  /** Whether a turn that waits for this call has the key, by `ctx.transact`. */
  #isUsedByCaller({ user }: LockedKey): boolean {
    return user !== undefined && this.path.startsWith(user.path);
  }

  #modeNeeded(): LockMode {
    const { operation } = this.#request;
    if (isInternalName(operation))
      return operation === guardOperations.shared ? "shared" : "exclusive";
    const { registry } = this.#services.runtime;
    const { isQuery, function: of } = registry.operation(this.#address.functionName, operation);
    if (of.isStateless) return "none";
    // A deploy has changed the function, and the caller must learn of that first.
    if (of.settings.autonomous) throw locksLost();
    return isQuery ? "shared" : "exclusive";
  }

  #enter(key: LockedKey, mode: LockMode): ReturnType<LockedKey["enter"]> {
    if (this.#isUsedByCaller(key)) throw usedBothWays(key.address.name);
    if (!this.isOfPage) this.branch!.pageKeys.delete(key);
    // Another call of this transaction holds the key, and awaits calls of its own. If one of those
    // needs a key that this call's callers hold, both would wait forever.
    const { user } = key;
    if (user?.isCalling === true && mayCross(this.path, user.path)) this.#reportCrossing(key);
    // A coordinator on this node ends the attempt at once, and its locks with it.
    if (this.branch!.isDropped) throw locksLost();
    this.#keys.push(key);
    this.#awaitedCount += 1;
    return key.enter(this, mode, () => this.#goOn());
  }

  #goOn(): void {
    if (--this.#awaitedCount > 0 || this.#done === undefined) return;
    const { turns, platform } = this.#services.runtime;
    const { operation, input, metadata } = this.#request;
    this.#awaitedCount = 1;
    this.#runsAgain = this.isCalling = false;
    if (this.#address.functionName === guardFunction) return this.#succeed(noBytes);
    const request = ownTurn({
      address: this.#address,
      operation,
      input,
      metadata,
      arrivedAt: platform.clock.now(),
      deadlineAt: this.deadlineAt,
      settle: (outcome) => this.#ended(outcome),
    });
    turns.submit(request, (turn) => this.#take(turn));
  }

  #take(turn: Turn): this {
    const before = this.#calls?.reach;
    const calls = new TurnCalls(this.#services, turn, this, this.#request.isWrapped);
    calls.reach.followed = this.#request.followed;
    if (before !== undefined) {
      const { branches, abandoned } = before;
      calls.reach.add(this.path, { ...noFootprint, branches, abandoned });
      // The paths of the first run may have been abandoned.
      this.callsPath += "0.";
    }
    [this.#turn, this.#calls] = [turn, calls];
    const { acks } = turn.operation.function.settings;
    // The root's call decides how many copies are needed, unless this function asks for more.
    if (acks === undefined && turn.acks !== "durable") turn.acks = 1;
    if (calls.isWrapped && this.branch !== undefined)
      this.branch.acks = stricterAcks(this.branch.acks, "kept");
    return this;
  }

  run(code: () => unknown): unknown {
    // A deploy may have changed the function since the key was locked.
    const mode = this.#modeNeeded();
    const held = this.lock?.mode ?? "none";
    if (held !== mode && held !== "exclusive") throw locksLost();
    const earlier = errorOfEarlierRun(this.#turn!, this.ticket.root, this.earlierRun);
    if (earlier !== undefined) throw this.calls.doomForGood(earlier);
    if (mode === "shared") this.lock!.leaveToRead(this);
    else if (mode === "exclusive") allowForMerges(this.#services.runtime, this.#turn!);
    return this.calls.runFirstStep(code);
  }

  beforeCall(): void {
    this.isCalling = true;
    for (const key of this.#keys)
      if (key.user === this && key.hasCrossingLine) this.#reportCrossing(key);
  }

  #reportCrossing({ address }: LockedKey): void {
    void this.branch!.report({ crossing: address.name });
  }

  /** If the lock is not free, the turn fails, and runs again once the call has it. */
  lockNow(address: EntityAddress): boolean {
    const key = this.branch!.keyAt(address);
    if (!this.#keys.includes(key)) this.#enter(key, "exclusive");
    if (this.#awaitedCount === 1) return true;
    this.#runsAgain = true;
    this.beforeCall();
    return false;
  }

  skip(): void {
    this.#isSkipped = true;
  }

  needsPrelude(prelude: Prelude): void {
    this.#prelude = prelude;
  }

  /** Makes the attempt fail, unless its root has decided before it hears of this. */
  cutOff(): void {
    if (!this.#hasSucceeded) return;
    const { requests } = this.#services.runtime;
    const { coordinator, id } = this.ticket;
    requests.ask(coordinator, reportRequest, [id, "loose"], { timeoutMs: tellMs }).catch(noop);
  }

  afterCommit(run: () => void): void {
    this.#step!.afterCommit = run;
  }

  #ended(outcome: TurnOutcome): void {
    if (this.#done === undefined) return;
    if (outcome.type === "ok") return this.#succeed(outcome.value);
    const calls = this.#calls;
    const error = ownTurnError(outcome);
    if (this.#mayRunPrelude) void this.#runPrelude(this.#prelude!);
    else if (calls?.isFatal === true)
      this.#answer({ type: "fatal", error: calls.failure!, footprint: this.#footprint() });
    else if (
      !(this.#isRefusal(error) || this.#runsAgain) ||
      calls === undefined ||
      calls.failure !== undefined
    )
      this.#fail(error);
    else if (calls.reach.changed.length === 0) this.#undone(error);
    else void this.#undo(error);
  }

  /** Whether the caller can go on after an error, once the calls below this one are undone. */
  #isRefusal(error: LatticeError): boolean {
    if (this.isOfPage) return !isCutShort(error);
    return this.#request.isWrapped
      ? refusalCodes.some((code) => code === error.code)
      : isFinal(error);
  }

  /**
   * Whether the key's `onExpire` is due, and the lock can be given back for it because nothing else has used
   * the key. Another `onExpire` fails instead, because the two could be waiting for each other.
   */
  get #mayRunPrelude(): boolean {
    if (this.#prelude === undefined || this.#preludeCount === preludesMax) return false;
    return this.#keys[0]!.userCount === 1 && !isOfExpiry(this.ticket);
  }

  async #runPrelude(prelude: Prelude): Promise<void> {
    const { runtime } = this.#services;
    const branch = this.branch!;
    this.#prelude = undefined;
    this.#preludeCount += 1;
    branch.letGo(this.#keys.pop()!);
    branch.setWaiting(this, true);
    const error = await runPrelude(runtime, this.#address, prelude);
    betweenTurns(runtime, () => {
      branch.setWaiting(this, false);
      if (error !== undefined) this.#fail(error);
      else if (this.#done !== undefined) this.start();
    });
  }

  #undone(error: LatticeError): void {
    if (this.#runsAgain) this.#goOn();
    else
      this.#answer({
        type: "refused",
        error,
        footprint: { ...this.#footprint(), changed: [], wanted: undefined },
      });
  }

  #succeed(value: Uint8Array): void {
    const [branch, turn] = [this.branch, this.#turn];
    const error = branch && excessOf(branch);
    const hasCommit = turn?.answer?.hasCommit === true;
    const footprint = this.#footprint(hasCommit);
    if (turn !== undefined && (hasCommit || turn.hasAfterCommit))
      addNew(
        footprint.changed,
        [turn, ...(turn.joined ?? [])].map(({ operation }) => operation.function.name),
      );
    this.#hasSucceeded = error === undefined;
    const hasDrawn = turn?.hasDrawn === true && value.length > 0;
    if (error !== undefined) this.#answer({ type: "fatal", error, footprint });
    else if (this.#isSkipped) this.#answer({ type: "gone", footprint });
    else this.#answer({ type: "ok", value, hasDrawn, footprint });
  }

  /** Undoes what a call has called, before it is refused or runs again. */
  async #undo(error: LatticeError): Promise<void> {
    const { runtime } = this.#services;
    const timeoutMs = this.deadlineAt - runtime.platform.clock.now();
    const answers = await Promise.all(
      this.calls.reach.branches.map(([node]) =>
        runtime.requests
          .ask(node, undoRequest, [this.ticket.id, [this.path]], { timeoutMs })
          .catch(() => false),
      ),
    );
    betweenTurns(runtime, () => {
      if (answers.every(Boolean)) this.#undone(error);
      else this.#fail(locksLost());
    });
  }

  #footprint(hasCommit = false): Footprint & { readonly changed: string[] } {
    const { branches, abandoned, changed, searched, wanted } = this.#calls?.reach ?? noFootprint;
    const { functionName, key, name } = this.#address;
    const { turns, self } = this.#services.runtime;
    const isChanged = hasCommit && this.lock?.isWritten === true;
    const count = isChanged ? turns.queues.get(name)!.rivalCount : 0;
    return {
      wanted: count > 0 ? moreWanted(wanted, [name, self, count]) : wanted,
      branches: this.branch === undefined ? branches : [this.branch.load, ...branches],
      abandoned,
      changed: [...changed],
      searched: functionName === guardFunction ? [key] : searched,
    };
  }

  #fail(error: LatticeError): void {
    this.#answer({ type: "failed", error, footprint: this.#footprint() });
  }

  #answer(answer: PartAnswer): void {
    const done = this.#done;
    if (done === undefined) return;
    this.#done = undefined;
    this.branch?.calls.delete(this);
    // The answer may start the next call of this key at once, which must not count as crossing.
    this.isCalling = false;
    this.#turn?.cancel();
    done(answer);
    if (this.branch?.isDropped === false) for (const key of this.#keys) key.leave(this);
    if (answer.type === "failed" && !this.#request.isWrapped) this.#abandon(answer.footprint);
  }

  /** Frees the keys of a call that has failed, because its caller may go on for long, and never learn of them. */
  #abandon({ branches }: Footprint): void {
    const { requests } = this.#services.runtime;
    const input = [this.ticket.id, [this.path]] as const;
    for (const [node] of branches)
      requests.ask(node, abandonRequest, input, { timeoutMs: tellMs }).catch(noop);
  }

  refuse(error: LatticeError): void {
    this.cancel(error);
  }

  /** Ends the call because its caller has given up. */
  cancel(error: LatticeError): void {
    betweenTurns(this.#services.runtime, () => this.#fail(error));
  }

  abort(): void {
    this.#fail(locksLost());
  }
}

function excessOf({ keys, pageKeys, bytes }: Branch): LatticeError | undefined {
  return excess(keys.size - pageKeys.size, bytes);
}
