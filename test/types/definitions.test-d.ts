/** Defaults, records, functions without handlers, and what `ctx.fail` narrows. */
import { z } from "zod";
import type { Client } from "../../src/client/client.ts";
import {
  crdt,
  defineFunction,
  event,
  handler,
  type AnyFunction,
  type Handle,
  type HandlerContext,
  type QueryContext,
  type StatelessContext,
  type TaskContext,
} from "../../src/entry/main.ts";

const define = defineFunction.with({ whenSplit: "refuse" }).with({ deadlineMs: 5_000 });
// @ts-expect-error only options have defaults
defineFunction.with({ state: {} });
// @ts-expect-error no such choice
defineFunction.with({ whenSplit: "wait" });

const user = define({
  state: {
    profile: crdt.record({ name: "", isAdmin: false, tags: [] as string[] }),
    items: crdt.map(crdt.record<{ status: "open" | "done" }>({ status: "open" })),
  },
  handlers: {
    save: handler(z.object({ name: z.string().optional() }), ({ state }, change) => {
      state.profile.update({ ...change, isAdmin: true });
      state.items.at("a").update({ status: "done" });
      // @ts-expect-error no such status
      state.items.at("a").update({ status: "lost" });
      // @ts-expect-error no such field
      state.profile.update({ nmae: "" });
      return state.profile.get("tags");
    }),
  },
  queries: {
    // @ts-expect-error queries cannot write
    change: ({ state }): unknown => state.profile.update,
  },
});
// @ts-expect-error every field needs an initial value
crdt.record<{ name: string; bio?: string }>({ name: "" });

const state = { count: crdt.counter() };
export const functions = {
  user,
  plain: define({ state, queries: { count: (ctx) => ctx.state.count.value } }),
  stateless: define({ queries: { count: handler(z.number(), (ctx, n) => ctx.now() + n) } }),
  emitting: define({ state, events: { gone: event<number>() }, queries: { count: () => 1 } }),
};
declare const client: Client<typeof functions>;
(await client.get("user", "a").save({})) satisfies readonly string[];
(await client.get("plain", "a").count()) satisfies number;
(await client.get("stateless", "a").count(1)) satisfies number;
(await client.get("emitting", "a").count()) satisfies number;
// @ts-expect-error it has no handlers
export const missing: unknown = client.get("plain", "a").add;

type Id = string | undefined;
export const narrowing = [
  handler(z.string().optional(), (ctx: HandlerContext<typeof state>, id): string => {
    if (!id) ctx.fail("not_found", "no id");
    return id;
  }),
  (ctx: QueryContext<typeof state>, id: Id): string => {
    if (!id) ctx.fail("not_found", "no id");
    return id;
  },
  (ctx: StatelessContext, id: Id): string => {
    if (!id) ctx.fail("not_found", "no id");
    return id;
  },
  (task: TaskContext, id: Id): string => {
    if (!id) task.fail("not_found", "no id");
    return id;
  },
];

// Programs use `any` to name any handle.
export const anyHandle = <F extends AnyFunction>(handle: Handle<F>): Handle<typeof untyped> =>
  handle;
declare const untyped: ReturnType<typeof JSON.parse>;
