/**
 * What a schema costs a handler that reads 1,000 rows of a table and writes one, beside the same
 * table without a schema. Times are for each row that is read.
 */
import { type } from "arktype";
import * as v from "valibot";
import { z } from "zod";
import { crdt, type StandardSchema, type TableKind } from "../../src/entry/main.ts";
import { Draft } from "../../src/state/draft.ts";
import { Entity } from "../../src/state/entity.ts";
import type { Batch, MicroBench } from "../lib/micro.ts";

const rowCount = 1_000;
const writer = 7_234_567_890_123_456;

type Day = { up: number; down: number; status: string; pingMin?: number };

const schemas: Readonly<Record<string, StandardSchema<unknown, Day>>> = {
  Zod: z.object({ up: z.int(), down: z.int(), status: z.string(), pingMin: z.number().default(0) }),
  Valibot: v.object({
    up: v.pipe(v.number(), v.integer()),
    down: v.pipe(v.number(), v.integer()),
    status: v.string(),
    pingMin: v.optional(v.number(), 0),
  }),
  ArkType: type({
    up: "number.integer",
    down: "number.integer",
    status: "string",
    pingMin: "number = 0",
  }),
};

const old: Day = { up: 1_430, down: 10, status: "degraded" };
const whole: Day = { ...old, pingMin: 12.5 };

export const schema: MicroBench = {
  name: "schema",
  comparisons: () =>
    Object.entries(schemas).flatMap(([library, checked]) =>
      [whole, old].map((row) => ({
        task: `${library}, ${row === whole ? "rows that fit" : "rows that lack a column"}`,
        subject: turnsOn(crdt.table<Day, number>(checked), row),
        reference: turnsOn(crdt.table<Day, number>(), row),
      })),
    ),
};

function turnsOn(days: TableKind<Day, number>, row: Day): Batch {
  const entity = Entity.create("monitor/shop");
  let hybridTime = 1_790_000_000_000_000;
  const filling = { days: crdt.table<Day, number>() };
  const first = new Draft({ entity, shape: filling, writer, hybridTime });
  for (let day = 0; day < rowCount; day++) first.live.days.set(day, row);
  entity.apply(first.finish()!);
  const shape = { days };
  return (count) => {
    for (let read = 0; read < count; read += rowCount) {
      const draft = new Draft({ entity, shape, writer, hybridTime: ++hybridTime });
      const rows = draft.live.days.range({ limit: rowCount });
      draft.live.days.set(rowCount, { ...whole, up: rows.length });
      if (draft.unsaved !== undefined || !entity.apply(draft.finish()!))
        throw new Error("a turn did not write its row");
    }
    return Promise.resolve();
  };
}
