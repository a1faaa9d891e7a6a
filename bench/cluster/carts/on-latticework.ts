/** Carts in each kind of state that users might choose for them. */
import { type AnyFunction, crdt, defineFunction } from "latticework";
import { connect } from "latticework/client";
import { startNode } from "../../lib/start-node.ts";
import type { Subject } from "../../lib/subject.ts";
import { linesOf, skuOf, totalOf, type CartKind, type Line } from "./data.ts";
import { httpShopper, shopper } from "./shoppers.ts";

const inMap = (kind: CartKind) =>
  defineFunction({
    state: { lines: crdt.map<Line>() },
    handlers: {
      fill({ state }) {
        for (const line of linesOf(kind)) state.lines.set(line.sku, line);
      },
      add({ state }, index: number) {
        const line = state.lines.get(skuOf(index))!;
        state.lines.set(line.sku, { ...line, quantity: line.quantity + 1 });
        return totalOf(state.lines.values());
      },
    },
    queries: { show: ({ state }) => [...state.lines.values()] },
  });

const register = defineFunction({
  state: { lines: crdt.register<Line[]>([]) },
  handlers: {
    fill: ({ state }) => state.lines.set(linesOf("register")),
    add({ state }, index: number) {
      const lines = state.lines.value;
      lines[index]!.quantity += 1;
      state.lines.set(lines);
      return totalOf(lines);
    },
  },
});

const table = defineFunction({
  state: { lines: crdt.table<Line>() },
  handlers: {
    fill({ state }) {
      for (const [index, line] of linesOf("table").entries()) state.lines.set(index, line);
    },
  },
  queries: { show: ({ state }) => state.lines.range({ limit: 100 }).map(([, line]) => line) },
});

export const byClient: Subject = {
  async serve() {
    const functions = { map: inMap("map"), largeMap: inMap("largeMap"), register, table };
    return (await startNode({ functions, listen: { port: 0 }, logger: "error" })).address;
  },
  async connect(nodes) {
    const client = await connect<Record<string, AnyFunction>>({ nodes });
    return shopper((kind, key, operation, line) =>
      client.get(kind, key)[operation]!(line as never),
    );
  },
};

export const byHttp: Subject = { ...byClient, connect: httpShopper };
