/**
 * Runs a task's code and implements its `task` object, whose methods replay recorded results and
 * record new ones.
 */
import { didYouMean, quote } from "../../definition/checks/known-names.ts";
import type { Fail } from "../../definition/contexts.ts";
import type { TaskError } from "../../definition/task-view.ts";
import { portMember } from "../../definition/connector.ts";
import type { TaskPort } from "../../definition/task-port.ts";
import type { Step, TaskContext, Tasks } from "../../definition/tasks.ts";
import { isPlainObject } from "../../model/any-realm.ts";
import { noop } from "../../model/empty.ts";
import { LatticeError } from "../../model/error.ts";
import { splitEntityName } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import { checkOptionalValue } from "../../model/value-check.ts";
import type { Logger } from "../../platform/platform.ts";
import { idOf } from "../../runtime/context/id-of.ts";
import { checkRefusalCode } from "../../runtime/context/member-checks.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import { logThrown, messageOf } from "../../runtime/turns/turn-failures.ts";
import { searchFeature } from "../search/feature.ts";
import { encodeEvent } from "../events/context.ts";
import { callOperation, requestTimeoutMs } from "./messages.ts";
import { FailureTrace, skipWarning } from "./failure-trace.ts";
import { OpenSteps } from "./open-steps.ts";
import { OutcomeOrder } from "./outcome-order.ts";
import { UnreachedRecords } from "./renamed-steps.ts";
import type { Run } from "./run.ts";
import { buffersIn, withBuffers } from "./step-buffers.ts";
import { causeOf, errorOf, labeledError, stepError } from "./step-errors.ts";
import { StepNames } from "./step-names.ts";
import { checkStepOptions, nextAttemptInMs, type StepRules } from "./step-options.ts";
import { holdPlace } from "./step-places.ts";
import { StepPromise } from "./step-promise.ts";
import {
  checkName,
  decoded,
  encoded,
  forgottenMax,
  isHalfDone,
  isOutcome,
  type Excused,
  type Failure,
  type OpenStep,
  type Outcome,
  type Start,
  type StepRecord,
} from "./stored-task.ts";
import { TaskMeter } from "./task-meter.ts";
import { UnhandledErrors, type Asked, type Delivery } from "./unhandled-errors.ts";
import { endOfSleep, endOfSleepUntil, endOfWait } from "./wait-times.ts";

/**
 * The code and records from which a task's run starts. The run keeps this code even if a deploy
 * replaces it.
 */
export interface Replay {
  readonly registered: RegisteredFunction;
  readonly code: Tasks[string];
  readonly start: Start;
  readonly records: ReadonlyMap<string, StepRecord>;
  readonly excused: Excused | undefined;
}

const awaitCure = "await every step, and use Promise.all(list.map(...)) instead of forEach";
/** How long the end of a task waits for steps that run beside a failure, or may have lost a race. */
const graceMs = 5_000;
const loggedStepsMax = 20;
const callForms = "write task.call(handler, { input }) or task.call(name, handler, input)";

type Body = (step: Step) => unknown;
type Attempted = { readonly result: unknown } | { readonly thrown: unknown };

export function execute(runtime: Runtime, run: Run, replay: Replay, port: TaskPort): void {
  void new Execution(runtime, run, replay, port).toEnd();
}

class Execution {
  readonly #runtime: Runtime;
  readonly #run: Run;
  readonly #replay: Replay;
  readonly #port: TaskPort;
  readonly #meter: TaskMeter;
  readonly #order: OutcomeOrder;
  readonly #names = new StepNames();
  /** The errors thrown by `task.fail`, which are neither retried nor logged as bugs. */
  readonly #refusals = new WeakSet<object>();
  /** The errors from a wrong use of `task.fail` or `step.emit`, which no retry would fix. */
  readonly #mistakes = new WeakSet<object>();
  readonly #steps: OpenSteps;
  readonly #unhandled: UnhandledErrors;
  /** The steps and calls whose outcomes the code has not got, with the error of one that has failed. */
  readonly #owed = new Map<string, { readonly step: Asked; error?: LatticeError }>();
  /** Whether the task is about to end, so that no further step may begin. */
  #isEnding = false;
  /** Whether the steps that were still open have been given up, so that their outcomes no longer count. */
  #isCut = false;
  #hasFailed = false;
  readonly #trace: FailureTrace;
  /** Resolves when the code has reacted to the last failed step. It is unset from then on. */
  #pause: Promise<void> | undefined;
  /** The check of a retry, which all new steps share so that they begin in order. */
  #skipCheck: Promise<void> | undefined;
  readonly #unreached: UnreachedRecords;
  /** The check for renamed steps, which new steps share likewise. */
  #pathCheck: Promise<void> | undefined;

  constructor(runtime: Runtime, run: Run, replay: Replay, port: TaskPort) {
    this.#runtime = runtime;
    this.#run = run;
    this.#replay = replay;
    this.#port = port;
    const isReplay = replay.records.size > 0;
    this.#trace = new FailureTrace(replay.start, replay.records);
    this.#unreached = new UnreachedRecords(replay.start, replay.records, replay.excused);
    this.#meter = new TaskMeter(runtime, run.name.entity, replay.start.principal);
    this.#steps = new OpenSteps(replay.start.forgotten);
    this.#unhandled = new UnhandledErrors(runtime);
    this.#order = new OutcomeOrder(runtime, run, replay.records, (deliver, outcome) => {
      // Code that awaits one step after another can leave nothing behind, and is spared the cost.
      const isPlain = this.#steps.count <= 1 && !this.#steps.hasReturned && !isReplay;
      if (isPlain && outcome.state === "done") runtime.scheduler.afterPoll(deliver);
      else void this.#unhandled.alone(deliver);
    });
    run.onOver = () => this.#unhandled.stop();
    if (replay.excused === "all") run.onIdle = () => this.#excuseUnreached();
  }

  async toEnd(): Promise<void> {
    const { code, start } = this.#replay;
    try {
      const result = await this.#meter.time(() =>
        code(this.#task(), decoded(start.input) as never),
      );
      if (this.#run.isOver) {
        this.#warnOfLateUse(undefined);
        return;
      }
      this.#steps.noteReturn();
      if (this.#steps.count > 0) await this.#finishLeftovers();
      if (this.#trace.isBehind) await this.#checkForSkips();
      const { unfinished } = this.#steps;
      if (this.#owed.size > 0 || this.#unhandled.isWatching)
        await this.#run.active(() => this.#failIfUnhandled());
      if (this.#hasFailed) return;
      if (unfinished.length > 0) {
        const message = `a task has returned before its steps: unless they lost a race, ${awaitCure}`;
        this.#log.warn(message, { step: unfinished[0], count: unfinished.length });
      }
      this.#run.end(this.#done(result, undefined));
    } catch (thrown) {
      this.#warnOfOpenSteps();
      this.#failWith(this.#errorOf(thrown, undefined), thrown);
    }
  }

  /** Names what a failure cuts short. An unawaited undo looks just like work that should stop. */
  #warnOfOpenSteps(): void {
    const { names } = this.#steps;
    if (names.length === 0 || this.#run.isOver || this.#hasFailed) return;
    const message = `a task has failed before its steps ended, so they may not run, and nothing follows them: to undo work, ${awaitCure}`;
    this.#log.warn(message, { steps: names.slice(-loggedStepsMax), count: names.length });
  }

  /**
   * Runs forgotten steps, and those that follow them, to their end. A step that may have lost a race
   * instead could hang until it is aborted, so it gets a limited time and no successor.
   */
  async #finishLeftovers(): Promise<void> {
    const run = this.#run;
    await this.#finish("forgotten");
    this.#isEnding = true;
    if (this.#steps.has("unclear")) {
      const timeout = run.wait(this.#runtime.clusterNow() + graceMs);
      await run.active(() => Promise.race([this.#finish("unclear"), timeout]));
    }
  }

  /**
   * Fails a task that has returned, if an error in it is unhandled. The steps that its end cuts short
   * are rejected first. That tells the losers of races, whose errors are handled, from forgotten steps.
   */
  async #failIfUnhandled(): Promise<void> {
    if (this.#hasFailed) return;
    this.#isCut = this.#isEnding = true;
    const owed = [...this.#owed.values()].filter(({ step }) => !this.#steps.hasLostRace(step.name));
    const cuts = owed.map(({ step, error }) => () => {
      const cut = new LatticeError("cancelled", "the task returned before this step had ended");
      this.#reject({ step, error: error ?? cut, isCut: error === undefined });
    });
    await Promise.all([...cuts, noop].map((cut) => this.#unhandled.alone(cut)));
    const { all, failedSteps } = this.#unhandled;
    if (all[0] === undefined || this.#run.isOver) return;
    this.#hasFailed = true;
    const error = this.#unhandledError(all[0]);
    const undo = all.find((each) => each.error && !each.isCut && each.follower)?.follower;
    // A step that was never begun is reached through the one before it.
    const forgotten = all.flatMap(({ step }) =>
      step === undefined ? [] : this.#names.has(step.name) ? step.name : (step.after ?? []),
    );
    const failure: Failure = {
      ...this.#trace.concludeUnhandled(failedSteps),
      ...(undo !== undefined && { undo }),
      forgotten: [...new Set([...failedSteps, ...forgotten])].slice(0, forgottenMax),
    };
    if (!this.#refusals.has(error)) logThrown(this.#log, "a task failed", error);
    const cause = error.cause !== undefined && { cause: causeOf(error.cause) };
    this.#run.end({ state: "failed", error: errorOf(error), ...cause, failure });
  }

  #unhandledError({ step, error, isCut }: Delivery): LatticeError {
    if (step === undefined) return error!;
    const label = this.#label(step.name);
    if (isCut) return misuse(`${label}: ${error!.message}: ${awaitCure}`);
    const unhandled = `and nothing handled that (${awaitCure})`;
    if (error === undefined) return misuse(`${label}: the code after it threw, ${unhandled}`);
    const message = `${label}: it failed, ${unhandled}: ${error.message}`;
    return new LatticeError("invalid_argument", message, { cause: error.cause });
  }

  async #finish(kind: "forgotten" | "unclear"): Promise<void> {
    while (this.#steps.has(kind)) {
      await this.#steps.nextOutcome();
      await new Promise<void>((resolve) => this.#runtime.scheduler.afterPoll(resolve));
    }
  }

  /** Limits a forced retry to the records that it has skipped, so that a later rename is noticed. */
  #excuseUnreached(): void {
    this.#run.onIdle = undefined;
    this.#run.add({ type: "excuse", names: this.#unreached.names });
  }

  #warnOfLateUse(step: string | undefined): void {
    if (this.#steps.hasReturned || (this.#hasFailed && step !== undefined)) {
      this.#log.warn(`a step does not run, because its task has ended: ${awaitCure}`, { step });
    } else if (this.#run.isAsleep) {
      const message =
        "a task was suspended while it awaited something outside a step, and goes on only after its wait: move that into a step";
      this.#log.warn(message, { step });
    }
  }

  #task(): TaskContext {
    const log = (): Logger => this.#log;
    const members = {
      [portMember]: this.#port,
      step: (name: string, body: Body, options?: unknown) =>
        this.#once(name, "work", (record) => this.#step(name, body, options, record)),
      sleep: (name: string, ms: number) =>
        this.#once(name, "wait", (record) =>
          this.#sleep(name, (now) => endOfSleep(now, ms), record),
        ),
      sleepUntil: (name: string, time: unknown) =>
        this.#once(name, "wait", (record) =>
          this.#sleep(name, (now) => endOfSleepUntil(now, time), record, true),
        ),
      waitFor: (name: string, options: unknown = {}) =>
        this.#once(name, "wait", (record) => this.#waitFor(name, options, record)),
      call: (name: string, ...rest: unknown[]) =>
        this.#once(name, "work", () => this.#call(name, ...handlerAndInput(name, rest))),
    } as Pick<TaskContext, "step" | "sleep" | "sleepUntil" | "waitFor" | "call">;
    return {
      ...members,
      id: this.#replay.start.id,
      key: splitEntityName(this.#run.name.entity).key,
      fail: this.#fail,
      get log() {
        return log();
      },
    };
  }

  get #log(): Logger {
    const { functionName, key } = splitEntityName(this.#run.name.entity);
    const { name: task, id } = this.#replay.start;
    return this.#runtime.platform.logger.child({ function: functionName, key, task, id });
  }

  readonly #fail: Fail = (code, message, data) => {
    const details = this.#withoutRetry(() => {
      checkRefusalCode(`${messageOf(message)}; task.fail`, code);
      return { data: checkOptionalValue(data, "data") };
    });
    const refusal = new LatticeError(code, messageOf(message), details);
    this.#refusals.add(refusal);
    if (!this.#run.isOver) this.#unhandled.noteDelivery({ error: refusal });
    throw refusal;
  };

  #withoutRetry<T>(check: () => T): T {
    try {
      return check();
    } catch (thrown) {
      if (thrown instanceof Object) this.#mistakes.add(thrown);
      throw thrown;
    }
  }

  /**
   * Replays a step's recorded outcome, or calls `perform` if there is none. If `perform` throws,
   * the task has a bug that no retry would fix, and fails.
   */
  #once(
    name: string,
    kind: "work" | "wait",
    perform: (record?: OpenStep) => Promise<Outcome>,
  ): Promise<unknown> {
    const promise = new StepPromise();
    const step = this.#unhandled.noteAsked(name, promise);
    if (this.#isCut) return promise;
    if (kind === "work") this.#owed.set(name, { step });
    if (this.#run.isOver || this.#isEnding) {
      this.#warnOfLateUse(name);
      return promise;
    }
    const begin = async (): Promise<Outcome> => {
      this.#steps.open(name, kind, promise);
      const record = this.#replay.records.get(name);
      if (record !== undefined) this.#unreached.noteReached(name, record);
      const isOuterWork = kind === "work" && this.#run.attempts.size === 0;
      if (this.#pause && kind === "work" && record === undefined) {
        await this.#pause;
        if (this.#hasFailed) return never();
      }
      this.#trace.noteAsked(name, isOuterWork);
      const check = isOutcome(record) ? undefined : this.#checkBefore(name, record);
      if (check !== undefined) await check;
      const outcome = isOutcome(record) ? record : await perform(record);
      await this.#order.admit(name, outcome);
      return outcome;
    };
    this.#take(name, begin).then(
      (outcome) => this.#deliver(step, kind, outcome),
      (thrown: unknown) => this.#failWith(this.#named(thrown, name), thrown),
    );
    return promise;
  }

  #deliver(step: Asked, kind: "work" | "wait", outcome: Outcome): void {
    if (this.#run.isOver || this.#isCut) return;
    const { name, promise } = step;
    const error = outcome.state === "failed" ? stepError(outcome.error, outcome.cause) : undefined;
    if (error) this.#noteFailed(name, outcome, error);
    if (this.#hasFailed) return;
    if (kind === "work" && !this.#steps.hasReturned) this.#trace.noteWorkEnded(name);
    if (this.#steps.hasLostRace(name)) this.#owed.delete(name);
    if (!this.#steps.close(name)) {
      if (error && this.#owed.has(name)) this.#owed.set(name, { step, error });
      return;
    }
    this.#owed.delete(name);
    this.#meter.timeContinuation(() => {
      if (outcome.state === "failed") {
        this.#pauseNewWork();
        return this.#reject({ step, error, inner: outcome.inner });
      }
      this.#unhandled.noteDelivery({ step });
      promise.resolve(withBuffers(decoded(outcome.result), outcome.buffers));
    });
  }

  #noteFailed(name: string, outcome: Outcome, error: LatticeError): void {
    this.#trace.noteFailed(name, error);
    // Code that caught this error would assume that the call has had no effect.
    if (isHalfDone(outcome)) this.#failWith(errorOf(error), error);
  }

  #reject(delivery: Delivery & { readonly step: Asked }): void {
    if (this.#run.isOver) return;
    this.#unhandled.noteDelivery(delivery);
    delivery.step.promise.reject(delivery.error!);
  }

  /**
   * Holds back new steps until it is clear whether an error fails the task. A pool of workers asks
   * for its next step while the error is still on its way up, and that step would look like an undo.
   */
  #pauseNewWork(): void {
    const rest = new Promise<void>((resolve) => this.#runtime.scheduler.afterPoll(resolve));
    const pause = this.#run.active(() => rest);
    this.#pause = pause;
    void pause.then(() => {
      if (this.#pause === pause) this.#pause = undefined;
    });
  }

  /** Stops a retry without force that skips a step of the run that failed. */
  async #checkForSkips(): Promise<void> {
    const skipped = await this.#run.active(() => this.#trace.findSkipped(this.#runtime.scheduler));
    if (skipped === undefined) return;
    const message = `${skipWarning(skipped)}, so it needs force`;
    throw new LatticeError("failed_precondition", message);
  }

  /** Returns the check that a step must pass before it begins or goes on, if there is one. */
  #checkBefore(name: string, record: OpenStep | undefined): Promise<void> | undefined {
    if (this.#trace.isBehind) this.#skipCheck ??= this.#checkForSkips();
    if (record !== undefined) return this.#skipCheck;
    if (!this.#unreached.isEmpty && this.#replay.excused !== "all")
      this.#pathCheck ??= Promise.resolve(this.#skipCheck).then(() => this.#checkPath(name));
    return this.#pathCheck ?? this.#skipCheck;
  }

  /** Stops the task as stuck if its code would begin the step `name` without reaching an older record. */
  async #checkPath(name: string): Promise<void> {
    const skipped = await this.#run.active(() =>
      this.#unreached.findSkipped(this.#runtime.scheduler, () => this.#order.isBusy),
    );
    if (skipped === undefined) return;
    const why = `it is new, and the code has not reached the recorded step ${quote(skipped)}`;
    const way = "if that was renamed, roll back; otherwise retry the task with force";
    const message = `${this.#label(name)}: ${why}: ${way}`;
    const error = { code: "failed_precondition", message } as const;
    if (!this.#hasFailed) this.#run.closeAfterSteps(() => ({ type: "stop", error }), graceMs);
    return never();
  }

  async #take(name: string, begin: () => Promise<Outcome>): Promise<Outcome> {
    if (typeof name !== "string")
      throw misuse('steps, waits and calls take a name first, as in task.sleep("pause", 100)');
    checkName(name, "its name");
    const outcome = this.#names.use(name, begin);
    if (outcome === undefined) throw misuse("its name is used twice: in a loop, add the index");
    return await outcome;
  }

  async #step(name: string, body: Body, options: unknown, record?: OpenStep): Promise<Outcome> {
    if (typeof body !== "function") throw misuse("task.step takes a name and a function");
    const rules = checkStepOptions(options);
    let last: StepRecord = record ?? { state: "retrying" };
    while (!isOutcome(last)) {
      const { attempt = 0, until = 0, error }: OpenStep = last;
      if (attempt >= rules.attempts) return this.#exhausted(name, last);
      await this.#run.wait(until);
      if (this.#run.isLeaving) return never();
      if (attempt > 0 && this.#steps.hasLostToWait(name)) {
        const message =
          "a step is tried again after it lost a race: limit it with timeoutMs and attempts";
        this.#log.warn(message, { step: name });
      }
      const begun = { state: "running", attempt: attempt + 1, ...(error && { error }) } as const;
      last = await this.#run.active(async (): Promise<StepRecord> => {
        const { concurrency } = rules;
        const release = concurrency && (await holdPlace(this.#run, this.#port, concurrency));
        if (this.#run.isLeaving) {
          release?.();
          return last;
        }
        this.#record(name, begun);
        await this.#run.flush();
        const { pacer } = this.#runtime;
        if (pacer.mustWait()) await pacer.wait(this.#replay.registered.name);
        const ended = await this.#attempt(name, body, begun.attempt, rules.timeoutMs);
        release?.();
        if ("result" in ended) return this.#afterSuccess(name, ended.result);
        return this.#record(
          name,
          await this.#afterFailure(name, ended.thrown, begun.attempt, rules),
        );
      });
    }
    return last;
  }

  #attempt(name: string, body: Body, attempt: number, timeoutMs?: number): Promise<Attempted> {
    const run = this.#run;
    const abort = new AbortController();
    return new Promise((resolve) => {
      if (run.isOver) return;
      const end = (ended: Attempted): void => {
        timer?.cancel();
        run.attempts.delete(abort);
        if (!run.isOver && !this.#isCut) resolve(ended);
      };
      const expire = (): void => {
        const message = `${this.#label(name)}: no result in ${String(timeoutMs)} ms`;
        const thrown = new LatticeError("deadline_exceeded", message);
        end({ thrown });
        abort.abort(thrown);
      };
      const timer =
        timeoutMs === undefined ? undefined : this.#runtime.scheduler.after(timeoutMs, expire);
      run.attempts.add(abort);
      const start = async (): Promise<unknown> => {
        this.#steps.bodyCount += 1;
        try {
          return await this.#invoke(name, body, this.#stepOf(name, attempt, abort));
        } finally {
          this.#steps.bodyCount -= 1;
        }
      };
      this.#steps.noteBegun(name);
      this.#meter.count("calls");
      this.#meter
        .time(() => this.#names.runAttempt(name, start))
        .then(
          (result) => end({ result }),
          (thrown: unknown) => end({ thrown }),
        );
    });
  }

  #invoke(name: string, body: Body, step: Step): unknown {
    const { runStep } = this.#runtime.buggify;
    return runStep ? runStep({ entity: this.#run.name.entity, name, step, body }) : body(step);
  }

  #stepOf(name: string, attempt: number, abort: AbortController): Step {
    const run = this.#run;
    const emit = (type: string, given: unknown): void => {
      // The output of an attempt that has ended would garble that of the next.
      if (!run.attempts.has(abort)) return;
      const { registered } = this.#replay;
      const data = this.#withoutRetry(() =>
        encodeEvent("step.emit", registered, this.#runtime.values, { type, given }),
      );
      run.add({ type: "event", name: type, data });
    };
    const { principal } = this.#replay.start;
    const searcher = this.#runtime
      .use(searchFeature)
      .forStep({ entity: run.name.entity, principal, abort });
    return {
      attempt,
      emit,
      ...searcher,
      get signal() {
        return abort.signal;
      },
      get idempotencyKey() {
        return idOf(["step", run.name.entity, run.name.token, name]);
      },
    };
  }

  /** A result that cannot be recorded fails the step for good, because the step has had its effect. */
  #afterSuccess(name: string, value: unknown): Outcome {
    try {
      const result = encoded(value, "result");
      const buffers = buffersIn(value);
      return { state: "done", result, ...(buffers.length > 0 && { buffers }) };
    } catch (thrown) {
      this.#meter.count("failures");
      logThrown(this.#log.child({ step: name }), "a step's result cannot be recorded", thrown);
      return { state: "failed", error: this.#named(thrown, name), hadEffect: true };
    }
  }

  async #afterFailure(
    name: string,
    thrown: unknown,
    attempt: number,
    rules: StepRules,
  ): Promise<StepRecord> {
    this.#meter.count("failures");
    const inner = this.#trace.noteThrown(name, thrown);
    const error = this.#errorOf(thrown, name);
    if (this.#refusals.has(thrown as object)) return { state: "failed", error };
    const log = this.#log.child({ step: name, attempt });
    logThrown(log, "a step failed", thrown);
    const { clusterNow, platform } = this.#runtime;
    const failed: Outcome = {
      state: "failed",
      error,
      cause: causeOf(thrown),
      ...(inner.length > 0 && { inner }),
    };
    if (this.#mistakes.has(thrown as object)) return failed;
    const delayMs = await nextAttemptInMs(rules, thrown, attempt, platform.random).catch(
      (bug: unknown) => logThrown(log, "a step's retry option threw, so no attempt follows", bug),
    );
    if (typeof delayMs !== "number") return failed;
    const until = Math.ceil(clusterNow() + delayMs);
    return { state: "retrying", attempt, error, until };
  }

  /**
   * Returns the failed outcome of a step that is resumed with no attempts left. This happens if a
   * crash interrupted its last attempt, or if newly deployed code allows fewer attempts.
   */
  #exhausted(name: string, { state, error }: OpenStep): Outcome {
    if (state === "retrying" && error !== undefined) return { state: "failed", error };
    const message = `${this.#label(name)}: its node was lost during the last attempt, which may have taken effect`;
    return { state: "failed", error: { code: "indeterminate", message } };
  }

  async #sleep(
    name: string,
    endOf: (now: number) => number,
    record?: OpenStep,
    isDate = false,
  ): Promise<Outcome> {
    const mark = isDate && { isDate };
    const until = record?.until ?? endOf(this.#runtime.clusterNow());
    if (record?.state !== "sleeping") this.#record(name, { state: "sleeping", until, ...mark });
    await this.#run.wait(until);
    await this.#order.waitForEarlier(until);
    return this.#done(undefined, name);
  }

  async #waitFor(name: string, options: unknown, record?: OpenStep): Promise<Outcome> {
    const run = this.#run;
    const until = this.#beginWait(name, options, record);
    await run.wait(until, name);
    // A notification that was committed in time may not have reached this node yet. The wait is
    // committed first, so that the primary refuses any later one.
    const fetched = run.notes.has(name) ? undefined : run.flush().then(() => run.fetchNote(name));
    await this.#order.waitForEarlier(Math.min(until, run.notes.get(name)?.at ?? until), fetched);
    const result = run.notes.get(name)?.data ?? encoded(undefined, name);
    return { state: "done", result };
  }

  /** Records a wait unless an earlier run has, and returns the cluster time of its timeout. */
  #beginWait(name: string, options: unknown, record?: OpenStep): number {
    if (record?.state === "waiting") return record.until ?? Infinity;
    const until = record?.until ?? endOfWait(this.#runtime.clusterNow(), options);
    this.#record(name, { state: "waiting", ...(until < Infinity && { until }) });
    return until;
  }

  async #call(name: string, handler: string, given: unknown): Promise<Outcome> {
    const run = this.#run;
    const { handlers, queries, settings } = this.#replay.registered;
    // In a first run an unknown name is a typo. Later a deploy may have removed the handler, and
    // the primary makes the task wait for it.
    const mayWait = this.#replay.records.size > 0;
    if (!mayWait && !handlers.includes(handler) && !queries.includes(handler)) {
      // This message may reach clients, so it does not list the handlers, which may be internal.
      const similar = didYouMean(handler, [...handlers, ...queries]);
      throw misuse(`there is no handler or query ${quote(handler)}${similar}; ${callForms}`);
    }
    const { principal } = this.#replay.start;
    const [input, isAlone] = [encoded(given, "input"), this.#steps.isAlone(name)];
    const call = { name, handler, principal, input, isAlone, ...run.name };
    if (run.isLeaving) return never();
    return run.active(async () => {
      // The handler may act outside the cluster before it commits, so no replay may differ up to here.
      await run.committed();
      this.#steps.noteBegun(name);
      const timeoutMs = Math.min(limits.deadlineMsMax, settings.deadlineMs + requestTimeoutMs);
      const placed = this.#steps.count === 1 ? this.#order.reserve() : undefined;
      return run.request(callOperation, Object.assign(call, placed), timeoutMs);
    });
  }

  /** Records the progress of an open step. Outcomes are left to `OutcomeOrder`. */
  #record<R extends StepRecord>(name: string, record: R): R {
    if (isOutcome(record)) return record;
    const isAlone = this.#steps.isAlone(name);
    this.#run.add({ type: "step", name, record: { isAlone, ...record } });
    return record;
  }

  /** Encodes a result as a successful outcome. @throws LatticeError if it cannot be recorded */
  #done(result: unknown, step: string | undefined): Outcome {
    try {
      return { state: "done", result: encoded(result, "result") };
    } catch (thrown) {
      const { code, message } = this.#named(thrown, step);
      throw new LatticeError(code, message);
    }
  }

  #failWith(error: TaskError, thrown: unknown): void {
    if (this.#run.isOver || this.#hasFailed) return;
    this.#hasFailed = this.#isEnding = true;
    const isRefusal = this.#refusals.has(thrown as object);
    if (!isRefusal) logThrown(this.#log, "a task failed", thrown);
    const original = thrown instanceof LatticeError ? thrown.cause : thrown;
    const cause = original !== undefined && { cause: causeOf(original) };
    const failureOf = this.#trace.conclude(thrown, isRefusal);
    this.#run.closeAfterSteps(() => {
      const failure = failureOf();
      // A retry would fail again with the failures that nothing has handled.
      const steps = [...new Set([...failure.steps, ...this.#unhandled.failedSteps])];
      const outcome: Outcome = { state: "failed", error, ...cause, failure: { ...failure, steps } };
      return { type: "end", outcome };
    }, graceMs);
  }

  /**
   * Converts an exception to a task error. Anything but a `LatticeError` is labeled with the task
   * and step.
   */
  #errorOf(thrown: unknown, step: string | undefined): TaskError {
    return thrown instanceof LatticeError ? errorOf(thrown) : this.#named(thrown, step);
  }

  #named(thrown: unknown, step: string | undefined): TaskError {
    return labeledError(this.#label(step), thrown);
  }

  #label(step: unknown): string {
    const task = `task ${this.#replay.start.name}`;
    return typeof step === "string" ? `${task}, step ${messageOf(step)}` : task;
  }
}

/** Reads the arguments of either form of `task.call`. */
function handlerAndInput(name: string, [second = {}, third]: unknown[]): [string, unknown] {
  if (typeof second === "string") return [second, third];
  const isWrapped = isPlainObject(second) && Object.keys(second).every((key) => key === "input");
  if (isWrapped && third === undefined) return [name, second["input"]];
  throw misuse(callForms);
}

function misuse(problem: string): LatticeError {
  return new LatticeError("invalid_argument", problem);
}

/**
 * Returns a promise that never settles, to stop a task's code at a point where a later run will
 * continue.
 */
function never(): Promise<never> {
  return new Promise(() => undefined);
}
