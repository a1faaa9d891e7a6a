/** Seats with an index, and handlers that run whatever code a test gives them. */
import { crdt, defineFunction, transaction, type HandlerContext } from "../../../src/entry/main.ts";
import type { StartOptions } from "../../../src/testing/simulated-cluster.ts";
import { openBank } from "../bucket/bank.ts";

const state = { guest: crdt.register(""), price: crdt.counter() };
export type Context = HandlerContext<typeof state>;
type Code = (ctx: Context) => unknown;

const codes: Code[] = [];
const runCode = (ctx: unknown, at: number): unknown => codes[at]!(ctx as Context);

/** Returns the input that makes a handler or query run this code. */
export const code = (run: Code): number => codes.push(run) - 1;

const options = {
  state,
  handlers: {
    give: (ctx: Context, guest: string) => ctx.state.guest.set(guest),
    add: (ctx: Context, by: number) => ctx.state.price.add(by),
    refuse: (ctx: Context): void => ctx.fail("failed_precondition", "refused"),
    plainly: runCode,
    atomically: transaction(runCode),
  },
};

export const seat = defineFunction({
  ...options,
  whenSplit: "refuse",
  index: { guest: ({ guest }) => guest.value, price: ({ price }) => price.value },
  queries: {
    guest: (ctx) => ctx.state.guest.value,
    price: (ctx) => ctx.state.price.value,
    read: runCode,
  },
});

export const merging = defineFunction({
  ...options,
  whenSplit: "serve",
  index: { guest: ({ guest }) => guest.value },
  queries: { guest: (ctx) => ctx.state.guest.value },
});

export const desk = defineFunction({ handlers: { atomically: transaction(runCode) } });

export const log = defineFunction({
  autonomous: true,
  state,
  handlers: { add: options.handlers.add },
  queries: { price: (ctx) => ctx.state.price.value },
});

const functions = { seat, merging, desk, log };

export async function openSeats(
  nodeCount: number,
  more: Parameters<typeof openBank>[0] = {},
  start: Partial<StartOptions> = {},
) {
  const ids = ["a", "b", "c"].slice(0, nodeCount);
  const bank = await openBank(
    { partitionCount: 32, buggify: { checksAll: true }, ...more },
    functions,
  );
  await bank.start(ids, start);
  await bank.time.sleep(10_000);
  const run = <T>(work: PromiseLike<T>): Promise<T> => bank.time.settled(Promise.resolve(work));
  const get = (key: string, id?: string) => bank.node(id).get<typeof seat>("seat", key);
  let deskCount = 0;
  return {
    ...bank,
    ids,
    connect: () => run(bank.cluster.connect<typeof functions>(ids)),
    run,
    get,
    searcher: bank.searcher<typeof functions>,
    /** Runs code as a transaction that has no state. */
    atDesk: (body: Code) =>
      bank.node().get<typeof desk>("desk", `d${deskCount++}`).atomically(code(body)),
    prices: (keys: Iterable<string>) => run(Promise.all([...keys].map((key) => get(key).price()))),
    /** A key whose primary is this node. */
    keyOn: (id: string, prefix = "s", suffix = "", functionName = "seat"): string => {
      const { partitions } = bank.node(id).parts;
      return Array.from({ length: 99 }, (_, at) => `${prefix}${at}${suffix}`).find((key) =>
        partitions.isPrimary(partitions.partitionOf(`${functionName}/${key}`)),
      )!;
    },
  };
}
