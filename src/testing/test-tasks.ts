/** Tracks the tasks of a test cluster, and replaces the bodies of their steps. */
import type { Step, TaskEnd } from "../definition/tasks.ts";
import { StoredTask, taskRecordsOf, viewOf } from "../features/tasks/stored-task.ts";
import { endOf } from "../features/tasks/task-turns.ts";
import { splitEntityName } from "../model/ids.ts";
import type { LatticeNode } from "../node/lattice-node.ts";
import { isoTime } from "../platform/iso-time.ts";
import type { VirtualTime } from "../platform/virtual/virtual-time.ts";
import type { StepSite } from "../runtime/buggify.ts";

/** Runs in place of one attempt of a step. `original` runs the step's own body. */
export type StepReplacement = (
  step: Step & { readonly name: string; readonly key: string },
  original: () => unknown,
) => unknown;

interface Replaced {
  readonly functionName: string;
  readonly step: string | RegExp;
  readonly run: StepReplacement;
}

interface KeyTasks {
  /** The tasks that are under way, or whose `onEnd` has yet to run, by id. */
  readonly unfinished: ReadonlyMap<string, StoredTask>;
  readonly ends: Map<string, TaskEnd>;
}

export class TestTasks {
  readonly #replaced: Replaced[] = [];
  readonly #keys = new Map<string, KeyTasks>();
  /** The ends whose commits are under way, by task token. */
  readonly #unstoredEnds = new Map<string, TaskEnd>();
  /** The latest attempt of each step that is running, by idempotency key. */
  readonly #attempts = new Map<string, Step>();

  get isInStep(): boolean {
    return [...this.#attempts.values()].some(({ signal }) => !signal.aborted);
  }

  of(functionName: string, key: string): KeyTasks | undefined {
    return this.#keys.get(`${functionName}/${key}`);
  }

  replace(replaced: Replaced): void {
    this.#replaced.unshift(replaced);
  }

  readonly observe = ({ parts }: LatticeNode): void => {
    // This hook goes first, because a later one removes the tasks that have ended.
    parts.hooks.onCommit.unshift((_, entity) => {
      const { functionName, key } = splitEntityName(entity.name);
      const tasks = StoredTask.all(taskRecordsOf(entity, parts.clusterNow()));
      const known = this.of(functionName, key);
      if (known === undefined && tasks.length === 0) return;
      const ends = known?.ends ?? new Map<string, TaskEnd>();
      if (known !== undefined) this.#takeUnstoredEnds(known, tasks);
      for (const task of tasks) {
        if (task.isEnding) ends.set(task.start.id, endOf(task));
        else ends.delete(task.start.id);
      }
      const unfinished = new Map(tasks.map((task) => [task.start.id, task]));
      this.#keys.set(`${functionName}/${key}`, { unfinished, ends });
    });
  };

  /** Notes the ends of the tasks that a commit has removed without showing them as ending. */
  #takeUnstoredEnds({ unfinished, ends }: KeyTasks, tasks: readonly StoredTask[]): void {
    for (const [id, { token }] of unfinished) {
      const end = this.#unstoredEnds.get(token);
      if (end === undefined || tasks.some((task) => task.token === token)) continue;
      this.#unstoredEnds.delete(token);
      if (!ends.has(id)) ends.set(id, end);
    }
  }

  readonly onUnstoredEnd = (token: string, end: TaskEnd): void => {
    this.#unstoredEnds.set(token, end);
  };

  readonly runStep = async ({ entity, name, step, body }: StepSite): Promise<unknown> => {
    const { functionName, key } = splitEntityName(entity);
    const replaced = this.#replaced.find(
      (one) => one.functionName === functionName && matches(name, one.step),
    );
    const { idempotencyKey } = step;
    const original = (): unknown => body(step);
    this.#attempts.set(idempotencyKey, step);
    try {
      return await (replaced ? replaced.run({ ...step, name, key }, original) : original());
    } finally {
      if (this.#attempts.get(idempotencyKey) === step) this.#attempts.delete(idempotencyKey);
    }
  };
}

/** Says what a task is waiting for, and how a test gets past that. */
export function whyUnfinished(task: StoredTask, time: VirtualTime): string {
  const { status, step, wakeAt, lastError } = viewOf(task);
  const doing = step === undefined ? `it is ${status}` : `it is ${status} at "${step}"`;
  if (lastError !== undefined) return `${doing}: ${lastError.message}`;
  if (status === "waiting") return `${doing} for ctx.notify`;
  if (wakeAt === undefined) return doing;
  return (
    `${doing} until ${isoTime(wakeAt)}, and the test clock, which began at ` +
    `${isoTime(time.exactWallNow - time.now)}, shows ${isoTime(time.wallNow)}; ` +
    "take dates from cluster.time.wallNow instead of Date.now(), or call cluster.skip first"
  );
}

function matches(name: string, pattern: string | RegExp): boolean {
  return typeof pattern === "string" ? name === pattern : name.search(pattern) >= 0;
}
