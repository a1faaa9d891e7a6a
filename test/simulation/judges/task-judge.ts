/** Judges tasks by the runs of their steps, and by what their calls and ends left in the state. */
import type { History } from "../history.ts";
import type { Violations } from "./invariants.ts";

/** The index of the step that fails its task. A retry of the task counts its attempts anew. */
export const refusingStep = 3;

export interface StartedTask {
  readonly id: string;
  readonly key: string;
  readonly mayBeCancelled: boolean;
  /** The most times that the task fails, and is retried. */
  readonly refusalCount: number;
  answer: "ok" | "failed" | "unknown" | undefined;
}

/** One run of the body of a step. Step 1 has one attempt. */
export interface StepRun {
  readonly id: string;
  /** Of the step in its task. */
  readonly index: number;
  readonly attempt: number;
  readonly idempotencyKey: string;
  readonly isFailing: boolean;
}

export interface TaskRecord {
  readonly started: readonly StartedTask[];
  /** In the order in which they began. */
  readonly runs: readonly StepRun[];
  /** How often each has happened, such as "t1 ended". */
  readonly effects: ReadonlyMap<string, number>;
  /** Describes each failure of a task that none of its steps asked for. */
  readonly givenUp: readonly string[];
}

/** @param isCalm nodes have only joined and left */
export function judgeTasks(
  record: TaskRecord,
  { lossy, hasDisks, isCalm }: Pick<History, "lossy" | "hasDisks"> & { readonly isCalm: boolean },
  violations: Violations,
): void {
  // Losing a majority of the copies may repeat anything.
  if (lossy.length > 0 && !hasDisks) return;
  for (const task of record.started) {
    const runs = record.runs.filter(({ id }) => id === task.id);
    const what = (): string => {
      const ran = runs.map(({ index, attempt }) => `${index}.${attempt}`);
      const did = [...record.effects].filter(([effect]) => effect.startsWith(`${task.id} `));
      return `task ${task.id}, answered ${task.answer ?? "never"}, ran the attempts ${ran.join(" ")}: ${did.join("; ")}`;
    };
    violations.check("C30", endsOnce(task, record) && retriesFailures(task, record), what);
    violations.check("C31", keepsRecords(task, runs, record), what);
    if (isCalm) violations.check("C32", repeatsOnlyFailures(runs), what);
  }
}

function endsOnce(
  { id, answer, mayBeCancelled }: StartedTask,
  { effects, runs }: TaskRecord,
): boolean {
  const count = (what: string): number => effects.get(`${id} ${what}`) ?? 0;
  const started = count("started");
  const isTrue = { ok: started === 1, failed: started === 0, unknown: started <= 1 }[
    answer ?? "ok"
  ];
  const cancelled = mayBeCancelled ? count("cancelled") : 0;
  const isCalled = count("called") <= started && count("called") >= count("done");
  const hasCause = started > 0 || runs.every((run) => run.id !== id);
  return (
    isTrue &&
    count("ended") === started + count("retried") &&
    count("done") + cancelled === started &&
    isCalled &&
    hasCause
  );
}

function retriesFailures({ id, refusalCount }: StartedTask, { effects }: TaskRecord): boolean {
  const count = (what: string): number => effects.get(`${id} ${what}`) ?? 0;
  return count("failed") <= refusalCount && count("failed") === count("retried");
}

/**
 * A step begins only when the one before it is recorded, and an attempt only when it is counted. A node
 * that was paused may begin an attempt late, after newer ones.
 */
function keepsRecords(
  { id }: StartedTask,
  own: readonly StepRun[],
  { runs, effects }: TaskRecord,
): boolean {
  const counted = own.filter(({ index }) => index !== refusingStep);
  const attempts = new Set(counted.map(({ index, attempt }) => `${index}.${attempt}`));
  const keys = new Set(own.map(({ idempotencyKey }) => idempotencyKey));
  const steps = new Set(own.map(({ index }) => index));
  const recorded = runs[(effects.get(`${id} result`) ?? 0) - 1];
  const isLast = own.every(
    ({ index, attempt }) => index > 0 || attempt <= (recorded?.attempt ?? Infinity),
  );
  const isAtMostOnce = own.every(({ index, attempt }) => index !== 1 || attempt === 1);
  return (
    attempts.size === counted.length &&
    keys.size === steps.size &&
    isLast &&
    isAtMostOnce &&
    followsRecords(own)
  );
}

/** Once a later step has begun, an earlier one gets no attempt beyond one that may have begun late. */
function followsRecords(own: readonly StepRun[]): boolean {
  return own.every((run, at) => {
    const before = own.slice(0, at);
    const isBehind = before.some(({ index }) => index > run.index);
    const isLate =
      run.index === 1 ||
      before.some(({ index, attempt }) => index === run.index && attempt > run.attempt);
    return !isBehind || isLate;
  });
}

function repeatsOnlyFailures(own: readonly StepRun[]): boolean {
  return own.every(
    ({ index, attempt }, at) =>
      attempt === 1 || (own[at - 1]?.index === index && own[at - 1]!.isFailing),
  );
}
