/**
 * Jobs that run by the calendar, one per key. A job's timer moves to its next time in the same commit
 * as the run, so the job runs once each time, even if a node dies.
 */
import { crdt, defineFunction, type TimerView } from "latticework";

const timer = "next";

export const job = defineFunction({
  description: "Runs when its calendar says so.",
  state: { runs: crdt.counter() },
  handlers: {
    /** `0 3 * * *`: every night at three, in UTC. Returns when it runs first. */
    plan(ctx, cron: string): string {
      ctx.schedule("run", { cron, id: timer });
      return nextRun(ctx.timers());
    },
    stop: (ctx) => ctx.cancelTimer(timer),
    run(ctx) {
      const dueAt = ctx.caller.type === "timer" ? ctx.caller.at : ctx.now();
      ctx.state.runs.add(1);
      ctx.send(journal, "all").note({ job: ctx.key, dueAt });
    },
  },
  queries: {
    runs: (ctx) => ctx.state.runs.value,
    next: (ctx) => nextRun(ctx.timers()),
  },
});

function nextRun([pending]: readonly TimerView[]): string {
  return pending === undefined ? "never" : new Date(pending.at).toISOString();
}

/** What jobs do is theirs; here they write down that they ran. */
export const journal = defineFunction({
  state: { lines: crdt.set<{ job: string; dueAt: number; number: number }>() },
  handlers: {
    note(ctx, { job: name, dueAt }: { job: string; dueAt: number }) {
      const number = ctx.state.lines.size;
      ctx.state.lines.add({ job: name, dueAt, number });
    },
  },
  queries: { lines: (ctx) => [...ctx.state.lines.values()].sort((a, b) => a.number - b.number) },
});

export const functions = { job, journal };
export type Functions = typeof functions;
