/** The second version of the uptime monitor, which also keeps each day's fastest answer. */
import { crdt, defineFunction, handler } from "latticework";
import { z } from "zod";

/** `pingMs` is `null` if the site did not answer. */
const Check = z.object({ date: z.iso.date(), pingMs: z.number().nullable() });

const Day = z.object({
  up: z.int(),
  down: z.int(),
  /** The rows of version 1 lack this column, and are read with its default. */
  fastestMs: z.number().nullable().default(null),
});

export const monitor = defineFunction({
  description: "The checks of one site, summed up by day. The key names the site.",
  state: { days: crdt.table(Day) },
  handlers: {
    record: handler(Check, ({ state: { days } }, { date, pingMs }) => {
      const day = days.get(date) ?? { up: 0, down: 0, fastestMs: null };
      if (pingMs === null) day.down += 1;
      else {
        day.up += 1;
        day.fastestMs = Math.min(pingMs, day.fastestMs ?? pingMs);
      }
      days.set(date, day);
    }),
  },
  queries: {
    lastWeek: ({ state: { days } }) => days.range({ descending: true, limit: 7 }),
  },
});

export const functions = { monitor };
