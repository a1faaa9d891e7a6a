/** The first version of the uptime monitor. `functions.ts` is deployed over its data. */
import { crdt, defineFunction, handler } from "latticework";
import { z } from "zod";

/** `pingMs` is `null` if the site did not answer. */
const Check = z.object({ date: z.iso.date(), pingMs: z.number().nullable() });

const Day = z.object({ up: z.int(), down: z.int() });

export const monitor = defineFunction({
  description: "The checks of one site, summed up by day. The key names the site.",
  state: { days: crdt.table(Day) },
  handlers: {
    record: handler(Check, ({ state: { days } }, { date, pingMs }) => {
      const day = days.get(date) ?? { up: 0, down: 0 };
      if (pingMs === null) day.down += 1;
      else day.up += 1;
      days.set(date, day);
    }),
  },
  queries: {
    lastWeek: ({ state: { days } }) => days.range({ descending: true, limit: 7 }),
  },
});

export const functions = { monitor };
