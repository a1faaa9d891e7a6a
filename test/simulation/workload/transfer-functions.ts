/**
 * Purses whose handlers follow a plan, so that a transaction can be any tree of calls. Each write
 * leaves a row, so a purse's final state lists all its versions in their order.
 */
import type { HandlerContext } from "../../../src/definition/contexts.ts";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { event, on } from "../../../src/definition/events.ts";
import { crdt, type Live } from "../../../src/definition/kinds.ts";
import { transaction } from "../../../src/definition/transaction.ts";
import { LatticeError } from "../../../src/model/error.ts";

/** Two of them share a tag, and so a partition. */
export const purseKeys = ["a", "b", "c", "d", "e", "{f}1", "{f}2"];

/** One call of a purse, with the calls that it makes. */
export type Step = {
  /** The transfer's id, a dot, and a number. */
  readonly id: string;
  readonly key: string;
  /** All but `read` write a row. `renew` deletes the purse first; `flip` creates or deletes its slip. */
  readonly way: "read" | "write" | "send" | "emit" | "renew" | "flip";
  readonly calls: readonly Step[];
  readonly isParallel: boolean;
  readonly sleepMs: number;
  /** Whether it refuses in the end. Its caller catches that. */
  readonly refuses: boolean;
};

/** `size` is the number of rows that the whole transfer leaves if it commits. */
export type Order = { readonly step: Step; readonly size: number };
/** A purse, and the id of the step that had last written it, or "". */
export type Read = readonly [key: string, last: string];
type Row = { readonly position: number; readonly size: number; readonly way: Step["way"] };

export const purseState = {
  rows: crdt.table<Row, string>(),
  last: crdt.register(""),
  count: crdt.counter(),
  /** Only version 2 keeps this equal to `count`. */
  recount: crdt.counter(),
};

const slip = defineFunction({
  state: { count: crdt.counter() },
  handlers: {
    flip: (ctx): void => (ctx.state.count.value > 0 ? ctx.delete() : ctx.state.count.add(1)),
  },
});

export function transferFunctions(version: 1 | 2) {
  const purse = defineFunction({
    version,
    state: purseState,
    ...(version === 2 && {
      migrate: ({ count, recount }: Live<typeof purseState>) =>
        recount.add(count.value - recount.value),
    }),
    eventsKept: 0,
    events: { written: event<string>() },
    handlers: {
      plainly: (ctx, order: Order): Promise<Read[]> => {
        if (order.step.way === "emit") ctx.emit("written", ctx.key);
        return follow(ctx, order);
      },
      atomically: transaction((ctx, order: Order): Promise<Read[]> => {
        if (order.step.way === "emit") ctx.emit("written", ctx.key);
        return follow(ctx, order);
      }),
    },
    queries: {
      read: (ctx): Read[] => [[ctx.key, ctx.state.last.value]],
      audit: transaction(async (ctx, keys: string[]): Promise<Read[]> => {
        const reads: Read[] = [[ctx.key, ctx.state.last.value]];
        for (const key of keys) reads.push(...(await ctx.get(purse, key).read()));
        return reads;
      }),
    },
  });

  const broker = defineFunction({
    handlers: {
      atomically: transaction((ctx, order: Order): Promise<Read[]> => callAll(ctx, order, [])),
    },
    queries: {
      audit: transaction(async (ctx, keys: string[]): Promise<Read[]> =>
        (await Promise.all(keys.map((key) => ctx.get(purse, key).read()))).flat(),
      ),
    },
  });

  const receipts = defineFunction({
    state: { counts: crdt.map(crdt.counter()) },
    follows: [on(purse.events.written, () => ["all"], "note")],
    handlers: { note: (ctx, key: string): void => ctx.state.counts.at(key).add(1) },
  });

  async function follow(ctx: PurseContext, order: Order): Promise<Read[]> {
    const { way } = order.step;
    const own: Read = [ctx.key, ctx.state.last.value];
    if (way !== "read") write(ctx, order, version);
    if (way === "send") ctx.send(receipts, "all").note(ctx.key);
    if (way === "flip") await ctx.get(slip, ctx.key).flip();
    return callAll(ctx, order, [own]);
  }

  async function callAll(ctx: Calling, { step, size }: Order, reads: Read[]): Promise<Read[]> {
    const call = async (next: Step): Promise<void> => {
      const target = ctx.get(purse, next.key);
      const isQuery = next.way === "read" && next.calls.length === 0;
      const handler = next.isParallel ? "atomically" : "plainly";
      try {
        reads.push(...(await (isQuery ? target.read() : target[handler]({ step: next, size }))));
      } catch (error) {
        const seen = readsOfRefusal(error);
        if (seen === undefined) throw error;
        reads.push(...seen);
      }
    };
    if (step.isParallel) await Promise.all(step.calls.map(call));
    else for (const next of step.calls) await call(next);
    if (step.sleepMs > 0) await ctx.sleep(step.sleepMs);
    if (step.refuses) ctx.fail("failed_precondition", "on purpose", { reads });
    return reads;
  }

  return { purse, broker, receipts, slip };
}

type PurseContext = Pick<
  HandlerContext<typeof purseState>,
  "key" | "state" | "delete" | "send" | "get" | "sleep" | "fail"
>;
type Calling = Pick<PurseContext, "get" | "sleep" | "fail">;

function write(ctx: PurseContext, { step: { id, way }, size }: Order, version: 1 | 2): void {
  const position = ctx.state.count.value;
  if (way === "renew") {
    const kept = ctx.state.rows.range();
    ctx.delete();
    for (const [earlier, row] of kept) ctx.state.rows.set(earlier, row);
  }
  const added = way === "renew" ? position + 1 : 1;
  ctx.state.rows.set(id, { position, size, way });
  ctx.state.last.set(id);
  ctx.state.count.add(added);
  if (version === 2) ctx.state.recount.add(added);
}

/** What a step had read when it refused on purpose. Returns `undefined` for any other error. */
export function readsOfRefusal(error: unknown): Read[] | undefined {
  if (!(error instanceof LatticeError)) return undefined;
  return (error.data as { reads?: Read[] } | undefined)?.reads;
}
