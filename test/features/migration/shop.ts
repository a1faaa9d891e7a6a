/** Three versions of a function whose migrations must not run twice, on a simulated cluster. */
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { openBank } from "../bucket/bank.ts";

export interface Item {
  price: number;
  visits: number;
  points: number;
  rows: Record<string, number>;
  notes: string[];
}

export function itemAt(version: number) {
  return defineFunction({
    whenSplit: "serve",
    version,
    state: {
      price: crdt.register(0),
      visits: crdt.counter(),
      points: crdt.counter(),
      rows: crdt.table<number, string>(),
      notes: crdt.list<string>(),
    },
    migrate:
      version === 1
        ? undefined
        : ({ price, visits, points, rows, notes }, from) => {
            if (from < 2) {
              price.set(100 * price.value);
              points.add(10 * visits.value - points.value);
              rows.set("gift", 1);
              if (!notes.toArray().includes("hello")) notes.push("hello");
            }
            if (from < 3 && version >= 3) {
              price.set(price.value + 7);
              for (const [name, count] of rows.range()) rows.set(name, 2 * count);
            }
          },
    handlers: {
      price: ({ state }, price: number) => state.price.set(price),
      visit({ state }) {
        state.visits.add(1);
        if (version >= 2) state.points.add(10);
      },
      wait: (ctx, ms: number) => ctx.sleep(ms),
      put: ({ state }, name: string) => state.rows.set(name, 5),
      drop: ({ state }, name: string) => state.rows.delete(name),
      note: ({ state }, text: string) => state.notes.push(text),
    },
    queries: {
      read: ({ state }) => ({
        price: state.price.value,
        visits: state.visits.value,
        points: state.points.value,
        rows: Object.fromEntries(state.rows.range()),
        notes: state.notes.toArray().toSorted(),
      }),
    },
  });
}

export const nodes = ["a", "b", "c"];

export async function openShop(options: Parameters<typeof openBank>[0] = {}) {
  const bank = await openBank(options, { item: itemAt(1) });
  await bank.start(nodes);
  const { time, cluster } = bank;
  const item = (key: string, id = "a") =>
    bank.node(id).get<ReturnType<typeof itemAt>>("item", key).with({ timeoutMs: 60_000 });
  return {
    ...bank,
    item,
    read: (key: string) => time.settled(item(key).read()),
    async deploy(this: void, version: number, ids = nodes): Promise<void> {
      for (const id of ids) await bank.node(id).reload({ item: itemAt(version) });
    },
    /** Cuts the node `a` off while `during` runs, and waits for the merge. */
    async split(this: void, during: () => Promise<unknown>): Promise<void> {
      await time.sleep(1_000);
      cluster.network.split(["a"], ["b", "c"]);
      await time.settled(during());
      cluster.network.heal();
      await time.sleep(30_000);
    },
  };
}
