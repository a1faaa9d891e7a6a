/** A task that uses everything that tasks of the last release have, in rounds that a test sets off. */
import { appendFileSync } from "node:fs";
import path from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import {
  crdt,
  defineFunction,
  internal,
  type LatticeError,
  type Task,
  type TaskEnd,
} from "latticework";

/** One attempt of a step, as a line of `attempts.jsonl` in the site's folder. */
export interface Attempt {
  readonly step: string;
  readonly idempotencyKey: string;
  /** The version of the node that ran the attempt. */
  readonly version: string;
}

export const order = defineFunction({
  whenSplit: "refuse",
  state: { calls: crdt.counter(), ends: crdt.map(crdt.counter()) },
  tasks: {
    /** Returns the distinct outcomes of its rounds. */
    async work(task) {
      const outcomes = new Set<string>();
      for (let round = 0; await task.waitFor(`go ${round}`); round++)
        outcomes.add((await runRound(task, round)).join());
      return [...outcomes].join(" or ");
    },
    async doomed(task) {
      await task.sleep("sleep", 1_200);
      await task.step("charge", () => task.fail("failed_precondition", "declined"));
    },
  },
  handlers: {
    begin: (ctx) => ctx.start("work", null, { id: "work", onEnd: "end" }),
    proceed(ctx, { round, goesOn }: { round: number; goesOn: boolean }): boolean {
      ctx.start("doomed", null, { id: "doomed", onEnd: "end" });
      return ctx.notify("work", `go ${round}`, goesOn);
    },
    count(ctx): string {
      ctx.state.calls.add(1);
      return "counted";
    },
    refuse: (ctx) => ctx.fail("not_found", "sold out"),
    end: internal((ctx, { status, result, error }: TaskEnd<string>) =>
      ctx.state.ends.at(result ?? error?.message ?? status).add(1),
    ),
  },
  queries: {
    openSteps: (ctx) => ctx.tasks().map(({ step, status }) => step ?? status),
    totals: ({ state }) => ({
      calls: state.calls.value,
      ends: Object.fromEntries(state.ends.entries()),
    }),
  },
});

function runRound(task: Task, round: number): Promise<unknown[]> {
  const step = (name: string, body: (attempt: number) => Promise<string>): Promise<string> =>
    task.step(
      `${name} ${round}`,
      ({ attempt, idempotencyKey }) => {
        const version = path.basename(process.cwd());
        const line: Attempt = { step: `${task.key} ${name} ${round}`, idempotencyKey, version };
        appendFileSync("../attempts.jsonl", `${JSON.stringify(line)}\n`);
        return body(attempt);
      },
      { attempts: 2 },
    );
  const busy = (): Promise<never> => Promise.reject(new Error("busy"));
  const codeOf = (error: unknown): string => (error as LatticeError).code;
  return Promise.all([
    step("slow", () => pause(500, "")).then(() => task.call(`count ${round}`, "count")),
    task.step(`outer ${round}`, () =>
      pause(1).then(() => task.step(`inner ${round}`, () => "nested")),
    ),
    step("flaky", (attempt) => (attempt === 1 ? busy() : Promise.resolve("retried"))),
    step("broken", busy).catch(codeOf),
    task.step(`bytes ${round}`, () => Buffer.of(7)).then((bytes) => bytes[0]),
    task.call(`refuse ${round}`, "refuse").catch(codeOf),
    task.sleep(`sleep ${round}`, 1_200).then(() => "slept"),
    task.waitFor(`silence ${round}`, { timeoutMs: 1_200 }).then((data) => data ?? "timed out"),
  ]);
}
