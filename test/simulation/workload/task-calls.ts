/**
 * Starts, notifies, cancels and retries tasks. Their steps write down when they run, outside the cluster,
 * as an outside service would; what their calls and ends did is counted in the state.
 */
import type { CallOptions } from "../../../src/definition/calling/call-options.ts";
import type { Handle } from "../../../src/definition/calling/handle.ts";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { internal } from "../../../src/definition/internal.ts";
import { crdt } from "../../../src/definition/kinds.ts";
import type { TaskEnd } from "../../../src/definition/tasks.ts";
import { LatticeError } from "../../../src/model/error.ts";
import { randomBelow } from "../../../src/model/random.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import type { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import {
  refusingStep,
  type StartedTask,
  type StepRun,
  type TaskRecord,
} from "../judges/task-judge.ts";
import type { Scenario } from "../scenario.ts";
import type { SimulatedClient } from "./workload.ts";

interface Plan {
  readonly id: string;
  readonly stepMs: number;
  readonly sleepMs: number;
  readonly waitMs: number;
  readonly refusalCount: number;
}

const keys = ["e1", "e2", "e3"] as const;
/** Longer than a primary waits for a silent run, and within the budget of a leave. */
const stepMsMax = 9_000;
const retryDelayMs = 500;
const readLimitMs = 30_000;

export class TaskCalls {
  readonly #scenario: Scenario;
  readonly #random;
  readonly #started: StartedTask[] = [];
  readonly #runs: StepRun[] = [];
  readonly #givenUp: string[] = [];
  readonly #errand = this.#define();
  #cluster!: SimulatedCluster;

  constructor(scenario: Scenario) {
    this.#scenario = scenario;
    this.#random = seededRandom(scenario.seed, "tasks");
  }

  get functions() {
    return this.#scenario.taskCount === 0 ? {} : { errand: this.#errand };
  }

  get unansweredCount(): number {
    return this.#started.filter(({ answer }) => answer === undefined).length;
  }

  /** Arms all its calls; nothing of it changes what others draw. */
  start(cluster: SimulatedCluster, who: SimulatedClient): void {
    this.#cluster = cluster;
    const { taskCount, durationMs } = this.#scenario;
    for (let i = 0; i < taskCount; i++) {
      cluster.time.timers.after(this.#random() * durationMs * 0.85, () => {
        void this.#start(who, `t${i + 1}`);
      });
    }
  }

  /** To be called when the cluster is at rest. */
  async finish(who: SimulatedClient): Promise<TaskRecord> {
    const used = new Set(this.#started.map(({ key }) => key));
    const reads = [...used].map((key) => this.#handle(who, key, { timeoutMs: readLimitMs }).look());
    const looks = await this.#cluster.time.settled(Promise.all(reads));
    const effects = new Map(looks.flatMap((look) => Object.entries(look)));
    return { started: this.#started, runs: this.#runs, effects, givenUp: this.#givenUp };
  }

  async #start(who: SimulatedClient, id: string): Promise<void> {
    const random = this.#random;
    const key = keys[randomBelow(random, keys.length)]!;
    const refusalCount = random() < 0.6 ? 0 : 1 + randomBelow(random, 2);
    const task: StartedTask = {
      id,
      key,
      refusalCount,
      answer: undefined,
      mayBeCancelled: random() < 0.15,
    };
    this.#started.push(task);
    const errand = this.#handle(who, key, { timeoutMs: this.#scenario.callTimeoutMs });
    const plan = {
      id,
      stepMs: random() ** 2 * stepMsMax,
      sleepMs: random() * 2_500,
      waitMs: 1 + random() * 3_000,
      refusalCount,
    };
    try {
      await errand.begin(plan);
      task.answer = "ok";
      await this.#pause(random() * 10_000);
      await (task.mayBeCancelled ? errand.cancel(id) : errand.notify(id));
    } catch (error) {
      if (!(error instanceof LatticeError)) throw error;
      task.answer ??= error.indeterminate ? "unknown" : "failed";
    }
  }

  #handle({ client }: SimulatedClient, key: string, options: Pick<CallOptions, "timeoutMs">) {
    type Errand = Handle<NonNullable<TaskCalls["functions"]["errand"]>>;
    return (
      client as { get(f: string, k: string): unknown } as { get(f: string, k: string): Errand }
    )
      .get("errand", key)
      .with(options);
  }

  #runCount(id: string, index: number): number {
    return this.#runs.filter((run) => run.id === id && run.index === index).length;
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#cluster.time.timers.after(ms, resolve));
  }

  #define() {
    return defineFunction({
      state: { effects: crdt.map(crdt.counter()) },
      deadlineMs: 20_000,
      tasks: {
        run: async (task, { id, stepMs, sleepMs, waitMs, refusalCount }: Plan) => {
          const step = (index: number, attempts: number, ms: number): Promise<number> =>
            task.step(
              `step ${index}`,
              async ({ attempt, idempotencyKey }) => {
                const isFailing = attempts > 1 && this.#random() < 0.15;
                const number =
                  this.#runs.push({ id, index, attempt, idempotencyKey, isFailing }) - 1;
                await this.#pause(ms);
                if (isFailing) throw new Error("it fails");
                if (index === refusingStep && this.#runCount(id, index) <= refusalCount)
                  task.fail("failed_precondition", "it refuses");
                return number;
              },
              { attempts, backoffMs: 300 },
            );
          const first = await step(0, 100, stepMs);
          await task.call("count", "count", `${id} called`);
          await Promise.all([
            task.sleep("sleep", sleepMs),
            task.waitFor("go", { timeoutMs: waitMs }),
          ]);
          await step(1, 1, stepMs / 4).catch(() => undefined);
          await step(2, 100, 0);
          if (refusalCount > 0) await step(refusingStep, 100, 0);
          return first;
        },
      },
      handlers: {
        begin(ctx, plan: Plan): void {
          ctx.state.effects.at(`${plan.id} started`).add(1);
          ctx.start("run", plan, { id: plan.id, onEnd: "end" });
        },
        notify: (ctx, id: string) => ctx.notify(id, "go"),
        cancel: (ctx, id: string) => ctx.cancelTask(id),
        count: (ctx, what: string) => ctx.state.effects.at(what).add(1),
        retry(ctx, id: string): void {
          const isRetried = ctx.retryTask(id);
          ctx.state.effects.at(`${id} ${isRetried ? "retried" : "not kept"}`).add(1);
        },
        end: internal((ctx, { id, status, result, error }: TaskEnd<number>): void => {
          const { effects } = ctx.state;
          if (status === "failed" && error.code !== "failed_precondition")
            this.#givenUp.push(`${id}, ${error.code}: ${error.message}`);
          if (status === "failed") ctx.schedule("retry", { inMs: retryDelayMs }, id);
          effects.at(`${id} ended`).add(1);
          effects.at(`${id} ${status}`).add(1);
          if (result !== undefined) effects.at(`${id} result`).add(result + 1);
        }),
      },
      queries: { look: ({ state }) => Object.fromEntries(state.effects.entries()) },
    });
  }
}
