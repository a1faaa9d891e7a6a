/** What the samples beside it hold. Never edit it, nor the samples. */
import { defineFunction } from "latticework";

export const nodeOptions = { partitions: 4, listen: { port: 0 }, logger: "silent" } as const;
export const calendar = { cron: "0 9 29 2 *", timeZone: "Asia/Kolkata" };

export const functions = {
  team: defineFunction.with({ strict: true })({
    state: {},
    handlers: {
      subscribe: (ctx) => ctx.schedule("report", { ...calendar, id: "leap" }, "größer"),
      report: (ctx, text: string) => ctx.log.info(text),
    },
    queries: {
      timers: (ctx) => ctx.timers().map((timer) => ({ ...timer, input: timer.input ?? null })),
    },
  }),
};
