/** Fields take their types from their schemas, and a write may leave out what has a default. */
import { type } from "arktype";
import * as v from "valibot";
import { z } from "zod";
import { defineFunction } from "../../src/definition/define-function.ts";
import { crdt } from "../../src/definition/kinds.ts";

const Day = z.object({ up: z.int(), pingMin: z.number().default(0) });
const Settings = z.object({ kind: z.enum(["http", "push"]).default("http") });

export const monitor = defineFunction({
  state: {
    days: crdt.table(Day),
    numbered: crdt.table<z.output<typeof Day>, number>(Day),
    hosts: crdt.map(v.object({ up: v.optional(v.number(), 0) })),
    arks: crdt.map(type({ up: "number = 0" })),
    settings: crdt.record(Settings),
    arkSettings: crdt.record(type({ name: "string = ''" })),
    mode: crdt.register(z.enum(["on", "off"]), "on"),
    count: crdt.register(z.int().default(0)),
    nested: crdt.map(crdt.record(Settings)),
  },
  handlers: {
    write({ state }) {
      state.days.set("a", { up: 1 });
      state.numbered.set(1, { up: 1, pingMin: 2 });
      state.hosts.set("a", {});
      state.settings.update({ kind: "push" });
      state.mode.set("off");
      // @ts-expect-error a column without a default
      state.days.set("a", { pingMin: 1 });
      // @ts-expect-error the type of row keys
      state.numbered.get("a");
      // @ts-expect-error not in the enum
      state.nested.at("a").update({ kind: "HTTP" });
      // @ts-expect-error not in the enum
      state.mode.set("maybe");
      // @ts-expect-error only the initial value may be undefined
      state.count.set(undefined);
    },
  },
  queries: {
    read: ({ state }): readonly (number | undefined)[] => [
      state.days.range({ limit: 1 })[0]![1].pingMin.valueOf(),
      state.numbered.range({ limit: 1 })[0]![0],
      state.hosts.get("a")?.up.valueOf(),
      state.arks.get("a")?.up.valueOf(),
      state.arkSettings.get("name").length,
      state.count.value.valueOf(),
    ],
  },
});

// @ts-expect-error the initial value must fit
crdt.register(z.enum(["on", "off"]), "maybe");
// @ts-expect-error the stated type must be the schema's output
crdt.table<{ up: string }>(Day);

defineFunction({
  // @ts-expect-error a Date cannot be stored
  state: { days: crdt.table(z.object({ at: z.date() })) },
  handlers: {},
});

defineFunction({
  // @ts-expect-error an optional field has no default
  state: { settings: crdt.record(z.object({ name: z.string().optional() })) },
  handlers: {},
});
