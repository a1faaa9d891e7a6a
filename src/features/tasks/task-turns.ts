/**
 * The turns (atomic updates of an entity) in which a primary records a task's progress or ends the
 * task. They never run on a replica that is serving without a majority.
 */
import type { Caller } from "../../definition/contexts.ts";
import type { TaskError } from "../../definition/task-view.ts";
import type { TaskEnd } from "../../definition/tasks.ts";
import { assert } from "../../model/assert.ts";
import { noBytes } from "../../model/empty.ts";
import { plainMetadata, type CallMetadata } from "../../model/call-metadata.ts";
import { LatticeError } from "../../model/error.ts";
import { splitEntityName, type EntityName } from "../../model/ids.ts";
import type { Value } from "../../model/value.ts";
import type { Retried, RetriedTrigger } from "../../runtime/context/work.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { draftOperation, type TurnOperation } from "../../runtime/operations.ts";
import { isFinal } from "../../runtime/outbox/redelivery.ts";
import { ageSince, type Age } from "../../runtime/turns/age.ts";
import { isDeliberate } from "../../runtime/turns/deliberate-refusal.ts";
import { ownTurnError } from "../../runtime/turns/turn-failures.ts";
import type { Trigger } from "../../runtime/turns/turn-request.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { Draft } from "../../state/draft.ts";
import { canCall } from "./context.ts";
import { thrownBy } from "./handler-errors.ts";
import { identityOfCall, identityOfEnd, retriedOfCall } from "./identities.ts";
import type { Change, HandlerCall, Notes, Report } from "./messages.ts";
import { RecordRoom } from "./record-room.ts";
import { noteObstacle } from "./obstacles.ts";
import { endOrRewind, retire } from "./retry.ts";
import { errorOf, plainError } from "./step-errors.ts";
import { withHistory } from "./step-history.ts";
import {
  decoded,
  isOutcome,
  StoredTask,
  taskRecordsOf,
  type Outcome,
  type StepRecord,
} from "./stored-task.ts";

export const taskRecordsOperation = "(journal)";

/**
 * Marks a turn (an atomic update of an entity) as started by a task. Its callbacks change the task
 * records in that turn's commit.
 */
export class TaskTrigger implements RetriedTrigger {
  readonly caller: Caller;
  readonly identity: Trigger["identity"];
  retried: Retried | undefined;
  /** Runs before the turn's handler. If it throws, the turn fails. */
  before: ((draft: Draft) => void) | undefined;
  /** Runs after the turn's handler, as part of the same commit. */
  after: ((draft: Draft, result: Uint8Array) => void) | undefined;

  constructor(entity: EntityName, identity: Trigger["identity"]) {
    this.caller = { type: "function", ...splitEntityName(entity) };
    this.identity = identity;
  }
}

/**
 * Creates an internal operation for updating only an entity's task records. The operation itself
 * does nothing: the `TaskTrigger` that accompanies each call makes the changes.
 */
export function taskRecordsTurn({ registry }: Runtime): TurnOperation {
  return draftOperation(registry, () => undefined);
}

export function triggerOf({ request: { trigger } }: Turn): TaskTrigger | undefined {
  return trigger instanceof TaskTrigger ? trigger : undefined;
}

interface TaskTurn {
  readonly operation: string;
  readonly input: Uint8Array;
  readonly principal: string;
  readonly trigger: TaskTrigger;
  readonly age?: Age | undefined;
}

export class TaskTurns {
  readonly #runtime: Runtime;
  #lastMetadata = plainMetadata;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /**
   * Changes a task's records in a turn, and resolves with the result of `change` once it is
   * committed. An expired entity has no tasks.
   */
  async change<T>(
    entity: EntityName,
    token: string,
    change: (task: StoredTask | undefined, draft: Draft) => T,
  ): Promise<T> {
    let result: T | undefined;
    const trigger = new TaskTrigger(entity, ["task", token]);
    trigger.before = (draft) => {
      assert(!draft.isFork, "a fork adds requests, but never changes a task's progress");
      const hasExpired = draft.entity.hasExpired(this.#runtime.expiryNow());
      result = change(hasExpired ? undefined : StoredTask.find(draft.taskRecords, token), draft);
    };
    await this.#run(entity, {
      operation: taskRecordsOperation,
      input: noBytes,
      principal: "",
      trigger,
    });
    return result as T;
  }

  /** @param onLast runs in the report's turn, if the report has ended its run */
  report(report: Report, onLast: (task: StoredTask, draft: Draft) => void): Promise<Notes | null> {
    return this.change(report.entity, report.token, (task, draft) => {
      if (task?.isClaimedBy(report.claim) !== true) return null;
      if (acceptOnce(task, report)) record(task, draft, report, this.#runtime);
      if (task.isClaimedBy(report.claim)) return task.notes(report.awaited);
      onLast(task, draft);
      return null;
    });
  }

  /**
   * Runs the handler of a `task.call`. Its changes and its recorded outcome share one commit, and
   * the first outcome recorded wins.
   */
  async call(call: HandlerCall): Promise<Outcome | null> {
    const { entity, token, claim, name, handler, input, principal } = call;
    const entry = `step:${name}` as const;
    const trigger = new TaskTrigger(entity, identityOfCall(token, name));
    const { clusterNow } = this.#runtime;
    const startedAt = Math.floor(clusterNow());
    const stamps = () =>
      ({
        order: call.order ?? null,
        kind: "call",
        isAlone: call.isAlone,
        startedAt,
        endedAt: Math.floor(clusterNow()),
      }) as const;
    let recorded: Outcome | undefined;
    trigger.before = ({ taskRecords }) => {
      const task = StoredTask.find(taskRecords, token);
      if (task?.isClaimedBy(claim) !== true || isOutcome(task.get(entry))) throw superseded();
      trigger.retried = retriedOfCall(task, name);
    };
    trigger.after = ({ taskRecords }, result) => {
      const task = StoredTask.find(taskRecords, token);
      assert(
        !isOutcome(task?.get(entry)),
        "a call's handler commits together with its only outcome",
      );
      recorded = { state: "done", result: result.slice(), ...stamps() };
      task?.set(entry, recorded);
    };
    let outcome: Outcome | undefined;
    let failure: TaskError | undefined;
    try {
      const age = this.#ageOfRetry(entity, token, name);
      const result = await this.#run(entity, {
        operation: handler,
        input,
        principal,
        trigger,
        age,
      });
      if (recorded !== undefined) return recorded;
      outcome = { state: "done", result: result.slice() };
    } catch (error) {
      // A deploy may have removed the handler while its turn was queued.
      if (isFinal(error as LatticeError) && canCall(this.#runtime, entity, handler))
        outcome = {
          state: "failed",
          error: errorOf(error as LatticeError),
          ...thrownBy(this.#runtime, handler, error as LatticeError),
          ...(isDeliberate(error as LatticeError) && { isRefusal: true }),
        };
      else failure = errorOf(error as LatticeError);
    }
    // Queries and refusals commit nothing, and an earlier attempt may have succeeded.
    const kept = await this.change(entity, token, (task) => {
      if (task?.isClaimedBy(claim) !== true) return null;
      const present = task.get(entry);
      if (isOutcome(present)) return present;
      outcome &&= { ...outcome, ...stamps() };
      if (outcome !== undefined) task.set(entry, outcome);
      if (failure !== undefined) noteObstacle(task, failure, name);
      return outcome;
    });
    if (kept === undefined) throw new LatticeError("unavailable", `${handler} has not run`);
    return kept;
  }

  /**
   * Runs an ended task's `onEnd` handler. The same commit removes the task, so the handler takes
   * effect only once.
   */
  async runOnEnd(entity: EntityName, ending: StoredTask): Promise<void> {
    const { token, start } = ending;
    const end = endOf(ending);
    const { retryCount } = start;
    const trigger = new TaskTrigger(entity, identityOfEnd(ending));
    trigger.before = (draft) => {
      const task = StoredTask.find(draft.taskRecords, token);
      if (task?.isEnding !== true || endOf(task).status !== end.status) throw superseded();
      if (task.start.retryCount !== retryCount) throw superseded();
      retire(this.#runtime, draft, task, "handled");
    };
    const input = this.#runtime.values.encode(end as unknown as Value);
    const { onEnd: operation, principal } = start;
    const age = this.#ageOfRetry(entity, token, "");
    await this.#run(entity, { operation, input, principal, trigger, age });
  }

  /** Once a task has met an obstacle, its handlers are as old as the task, so that they cannot starve. */
  #ageOfRetry(name: EntityName, token: string, step: string): Age | undefined {
    const { partitions, clusterNow } = this.#runtime;
    const entity = partitions.replica(partitions.partitionOf(name))?.awakeEntity(name);
    const task = entity && StoredTask.find(taskRecordsOf(entity, clusterNow()), token);
    return task?.obstacle && ageSince(task.start.at, `${name} ${token} ${step}`);
  }

  #run(
    entity: EntityName,
    { operation, input, principal, trigger, age }: TaskTurn,
  ): Promise<Uint8Array> {
    const { turns, addresses } = this.#runtime;
    return new Promise((resolve, reject) => {
      const address = addresses.ofName(entity);
      const metadata = this.#metadataOf(principal);
      turns.submitOwn({
        operation,
        input,
        trigger,
        address,
        metadata: age === undefined ? metadata : { ...metadata, ...age },
        settle: (outcome) => {
          if (outcome.type === "ok") resolve(outcome.value);
          else reject(ownTurnError(outcome));
        },
      });
    });
  }

  /**
   * Reuses the metadata of the last turn if it fits, as it does for nearly every report. Whatever
   * `acks` says, the record of a step must not be lost once the step has had effects.
   */
  #metadataOf(principal: string): CallMetadata {
    if (this.#lastMetadata.principal !== principal || this.#lastMetadata.acks === undefined)
      this.#lastMetadata = { ...plainMetadata, principal, acks: "kept" };
    return this.#lastMetadata;
  }
}

/**
 * Returns whether a report is new, and sees to it that a repeat will not be. The usual report begins
 * with a numbered outcome, whose record gives a repeat away. Others leave their number in the claim.
 */
function acceptOnce(task: StoredTask, { number, changes: [first] }: Report): boolean {
  const { id, node, boot, reportCount, lostCount } = task.get("claim")!;
  if (first === undefined || number <= reportCount) return false;
  if (lostCount === 0 && first.type === "step" && orderOf(first.record) !== undefined)
    return orderOf(first.record) !== orderOf(task.get(`step:${first.name}`));
  task.set("claim", { id, node, boot, reportCount: number, lostCount: 0 });
  return true;
}

function orderOf(step: StepRecord | undefined): number | undefined {
  return isOutcome(step) ? (step.order ?? undefined) : undefined;
}

function record(task: StoredTask, draft: Draft, { changes }: Report, runtime: Runtime): void {
  const room = new RecordRoom(task, draft.entity, runtime);
  for (const change of changes) {
    if (!room.admit(change)) continue;
    // Progress renews `ttlMs`, as a change of the state does.
    if (change.type !== "suspend" && change.type !== "stop") draft.expiry.touch();
    apply(task, draft, change, runtime);
  }
}

function apply(task: StoredTask, draft: Draft, change: Change, { clusterNow }: Runtime): void {
  switch (change.type) {
    case "step": {
      const entry = `step:${change.name}` as const;
      assert(
        task.get(entry)?.state !== "done" || change.record.state !== "running",
        "a step whose result is recorded never runs again",
      );
      task.set(entry, withHistory(change.record, task.get(entry), clusterNow()));
      return;
    }
    case "event": {
      const { hybridTime: stamp } = draft;
      if (task.get("output") === undefined) task.set("output", stamp);
      const { id, principal } = task.start;
      const event = { type: change.name, data: change.data, stamp, principal, trace: "" };
      draft.envelope.emit({ ...event, task: [id, task.get("output")!] });
      return;
    }
    case "excuse":
      task.set("excused", change.names.length === 0 ? undefined : change.names);
      return;
    case "stop":
      task.set("obstacle", { error: change.error, count: 1, isOfEnd: false, hasSkipped: true });
      task.set("claim", undefined);
      return;
    case "suspend":
      task.set("wake", change.wake);
      task.set("claim", undefined);
      return;
    case "end":
      endOrRewind(task, change.outcome);
  }
}

export function endOf(task: StoredTask): TaskEnd {
  const { id, name } = task.start;
  const end = task.get("end");
  if (end === undefined) return { id, name, status: "cancelled" };
  if (end.state === "failed") {
    const { error, cause } = end;
    return { id, name, status: "failed", error: { ...plainError(error), ...(cause && { cause }) } };
  }
  const result = decoded(end.result);
  return { id, name, status: "done", ...(result === undefined ? {} : { result }) };
}

function superseded(): LatticeError {
  return new LatticeError("aborted", "the task has moved on");
}
