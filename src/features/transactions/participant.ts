/** One call within a transaction, on the node that runs it: it locks its key, and then takes a turn. */
import { noop } from "../../model/empty.ts";
import { isCutShort, LatticeError, refusalCodes } from "../../model/error.ts";
import { limits } from "../../model/limits.ts";
import { warnOnce } from "../../runtime/diagnostics/warn-once.ts";
import { isInternalName } from "../../runtime/registry/internal-name.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import { firstFinding } from "../../runtime/turns/deadlock-detector.ts";
import type { Ask, Finding, Probe, TurnOutcome } from "../../runtime/turns/ports.ts";
import type { CalledPart, LockMode } from "../../runtime/turns/transaction-part.ts";
import { ownTurnError } from "../../runtime/turns/turn-failures.ts";
import { ownTurn } from "../../runtime/turns/turn-request.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { Branch } from "./branch.ts";
import { excess, locksLost, servesSplit, usedBothWays } from "./failures.ts";
import { betweenTurns } from "./led-keys.ts";
import type { KeyUser, LockedKey } from "./locked-key.ts";
import {
  conflictRequest,
  undoRequest,
  type PartAnswer,
  type PartRequest,
  type Ticket,
} from "./messages.ts";
import type { Services } from "./services.ts";
import { TurnCalls, type CallingPart } from "./turn-calls.ts";

const tellMs = 1_000;
const pageLimitWarning =
  `a transaction's pages have read more than ${limits.calledKeysMax} keys of one node, and the others ` +
  "are read without a lock: split the transaction";

export class Participant implements CalledPart, CallingPart, KeyUser, Ask {
  readonly isRoot = false;
  /** Most called handlers are synchronous. If one leaves work behind all the same, `cutOff` tells. */
  readonly mayEndAtOnce = true;
  readonly ticket: Ticket;
  readonly path: string;
  readonly deadlineAt: number;
  isCalling = false;
  readonly #services: Services;
  readonly #address: EntityAddress;
  readonly #request: PartRequest;
  #done: ((answer: PartAnswer) => void) | undefined;
  /** The attempt's branch on this node. A function without state needs none. */
  #branch: Branch | undefined = undefined;
  /** The called key, and those that `ctx.transact` has added. */
  readonly #keys: LockedKey[] = [];
  /** The lock of a query further up the chain, if this call is a query that leads back to its key. */
  #borrowed: LockedKey | undefined = undefined;
  #step: ReturnType<LockedKey["enter"]> | undefined = undefined;
  #turn: Turn | undefined = undefined;
  #calls: TurnCalls | undefined = undefined;
  /** How many locks and turns must end before the next turn begins. */
  #awaitedCount = 0;
  #runsAgain = false;
  #isSkipped = false;
  #hasSucceeded = false;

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
    this.path = request.path;
    this.deadlineAt = services.runtime.platform.clock.now() + request.timeoutMs;
  }

  get calls(): TurnCalls {
    return this.#calls!;
  }

  get lock(): LockedKey | undefined {
    return this.#borrowed ?? this.#keys[0];
  }

  get isOfPage(): boolean {
    return this.#request.page !== undefined;
  }

  get where(): unknown {
    return this.#request.page?.where;
  }

  start(): this {
    try {
      const mode = this.#modeNeeded();
      this.#awaitedCount = 1;
      if (mode === "none" || this.#lock(mode)) this.#goOn();
      else this.#answer({ type: "unlocked", branches: this.#branches() });
    } catch (error) {
      if (!(error instanceof LatticeError)) throw error;
      this.#fail(error);
    }
    return this;
  }

  /** Asks for the lock of the called key. Returns false if a page must do without it. */
  #lock(mode: LockMode): boolean {
    const branch = (this.#branch = this.#services.branches.of(this.ticket));
    branch.calls.add(this);
    const known = branch.keys.get(this.#address.name);
    if (known?.isBeingRead === true && mode === "shared" && this.#isUsedByCaller(known)) {
      this.#borrowed = known;
      return true;
    }
    const isRefused = known
      ? this.#isUsedByCaller(known)
      : branch.pageKeys.size >= limits.calledKeysMax;
    if (this.isOfPage && isRefused) {
      const { logger } = this.#services.runtime.platform;
      if (!known) warnOnce(logger, this.#address.functionName, pageLimitWarning);
      return false;
    }
    const key = branch.keyAt(this.#address);
    if (this.isOfPage && known === undefined) branch.pageKeys.add(key);
    this.#step = this.#enter(key, mode);
    return true;
  }

  /** Whether a turn that waits for this call has the key, by `ctx.transact`. */
  #isUsedByCaller({ user }: LockedKey): boolean {
    return user !== undefined && this.path.startsWith(user.path);
  }

  #modeNeeded(): LockMode {
    const { operation } = this.#request;
    if (isInternalName(operation)) return "exclusive";
    const { registry } = this.#services.runtime;
    const { isQuery, function: of } = registry.operation(this.#address.functionName, operation);
    if (of.isStateless) return "none";
    if (of.settings.whenSplit !== "refuse") throw servesSplit(of.name);
    return isQuery ? "shared" : "exclusive";
  }

  #enter(key: LockedKey, mode: LockMode): ReturnType<LockedKey["enter"]> {
    if (this.#isUsedByCaller(key)) throw usedBothWays(key.address.name);
    if (!this.isOfPage) this.#branch!.pageKeys.delete(key);
    // Another call of this transaction holds the key, and awaits calls of its own. If one of those
    // needs a key that this call's callers hold, both would wait forever.
    if (key.user?.isCalling === true) this.#branch!.giveWay("entangled");
    // A coordinator on this node ends the attempt at once, and its locks with it.
    if (this.#branch!.isDropped) throw locksLost();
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
    const request = ownTurn({
      address: this.#address,
      operation,
      input,
      metadata,
      arrivedAt: platform.clock.now(),
      deadlineAt: this.deadlineAt,
      settle: (outcome) => this.#ended(outcome),
    });
    turns.submit(request, (turn) => {
      this.#turn = turn;
      const reached = this.#calls?.branches ?? [];
      this.#calls = new TurnCalls(this.#services, turn, this);
      for (const branch of reached) this.#calls.note(branch);
      return this;
    });
  }

  run(code: () => unknown): unknown {
    // A deploy may have changed the function since the key was locked.
    const mode = this.#modeNeeded();
    const held = this.lock?.mode ?? "none";
    if (held !== mode && held !== "exclusive") throw locksLost();
    return this.calls.run(code);
  }

  beforeCall(): void {
    this.isCalling = true;
    if (this.#keys.some((key) => key.hasLine)) this.#branch!.giveWay("entangled");
  }

  /** If the lock is not free, the turn fails, and runs again once the call has it. */
  lockNow(address: EntityAddress): boolean {
    const key = this.#branch!.keyAt(address);
    if (!this.#keys.includes(key)) this.#enter(key, "exclusive");
    if (this.#awaitedCount === 1) return true;
    this.#runsAgain = true;
    this.beforeCall();
    return false;
  }

  skip(): void {
    this.#isSkipped = true;
  }

  /** Makes the attempt fail, unless its root has decided before it hears of this. */
  cutOff(): void {
    if (!this.#hasSucceeded) return;
    const { requests } = this.#services.runtime;
    const { coordinator, id } = this.ticket;
    requests.ask(coordinator, conflictRequest, [id, "loose"], { timeoutMs: tellMs }).catch(noop);
  }

  afterCommit(run: () => void): void {
    this.#step!.afterCommit = run;
  }

  #ended(outcome: TurnOutcome): void {
    if (this.#done === undefined) return;
    if (outcome.type === "ok") return this.#succeed(outcome.value);
    const calls = this.#calls;
    const error = ownTurnError(outcome);
    const isRefusal = this.isOfPage
      ? !isCutShort(error)
      : refusalCodes.some((code) => code === error.code);
    if (!(isRefusal || this.#runsAgain) || calls === undefined || calls.failure !== undefined)
      this.#fail(error);
    else if (calls.isEmpty) this.#undone(error);
    else void this.#undo(error);
  }

  #undone(error: LatticeError): void {
    if (this.#runsAgain) this.#goOn();
    else this.#answer({ type: "refused", error, branches: this.#branches() });
  }

  #succeed(value: Uint8Array): void {
    const branch = this.#branch;
    const error = branch && excess(branch.keys.size - branch.pageKeys.size, branch.bytes);
    const branches = this.#branches();
    this.#hasSucceeded = error === undefined;
    if (error === undefined)
      this.#answer(this.#isSkipped ? { type: "gone", branches } : { type: "ok", value, branches });
    else this.#fail(error);
  }

  /** Undoes what a call has called, before it is refused or runs again. */
  async #undo(error: LatticeError): Promise<void> {
    const { runtime } = this.#services;
    const timeoutMs = this.deadlineAt - runtime.platform.clock.now();
    const answers = await Promise.all(
      this.calls.branches.map(([node]) =>
        runtime.requests
          .ask(node, undoRequest, [this.ticket.id, this.path], { timeoutMs })
          .catch(() => false),
      ),
    );
    betweenTurns(runtime, () => {
      if (answers.every(Boolean)) this.#undone(error);
      else this.#fail(locksLost());
    });
  }

  #branches(): PartAnswer["branches"] {
    const below = this.#calls?.branches ?? [];
    return this.#branch === undefined ? below : [this.#branch.name, ...below];
  }

  #fail(error: LatticeError): void {
    this.#answer({ type: "failed", error, branches: this.#branches() });
  }

  #answer(answer: PartAnswer): void {
    const done = this.#done;
    if (done === undefined) return;
    this.#done = undefined;
    this.#branch?.calls.delete(this);
    // The answer may start the next call of this key at once, which must not count as entangled.
    this.isCalling = false;
    done(answer);
    // A call that fails while it waits for a lock cannot pass the key on.
    if (this.#awaitedCount === 1) for (const key of this.#keys) key.leave();
    else betweenTurns(this.#services.runtime, () => this.#branch?.drop());
  }

  follow(probe: Probe): Promise<Finding> {
    const { deadlockDetector } = this.#services.runtime.turns;
    const waits = this.#keys.map((key) => deadlockDetector.followLock(key, probe));
    return firstFinding([...waits, this.#turn?.follow(probe) ?? null]);
  }

  refuse(error: LatticeError): void {
    this.cancel(error);
  }

  /** Ends the call because its caller has given up, and so has its attempt. */
  cancel(error: LatticeError): void {
    betweenTurns(this.#services.runtime, () => {
      if (this.#done === undefined) return;
      this.abort(error);
      this.#branch?.drop();
    });
  }

  abort(error = locksLost()): void {
    const done = this.#done;
    this.#done = undefined;
    this.#turn?.cancel();
    done?.({ type: "failed", error, branches: this.#branches() });
  }
}
