/** The functions of the proofs `keys-and-find`, `totals` and `follow`. */
import { crdt, defineFunction, event, on, type Live, type View } from "latticework";

const parcel = defineFunction({
  whenSplit: "serve",
  state: { weight: crdt.counter(), depot: crdt.register(0) },
  index: { weight: ({ weight }) => weight.value, depot: ({ depot }) => depot.value },
  handlers: {
    pack({ state }, [depot, weight]: readonly [number, number]) {
      state.depot.set(depot);
      state.weight.add(weight);
    },
    scrap: (ctx) => ctx.delete(),
  },
  queries: { read: ({ state }) => [state.depot.value, state.weight.value] as const },
});

/** The key of a scanner, and which of its scans it is, from 1. */
type Scan = readonly [scanner: string, number: number];

const scanner = defineFunction({
  whenSplit: "refuse",
  state: { count: crdt.counter() },
  events: { scanned: event<Scan>() },
  handlers: {
    scan({ state, key, emit }) {
      state.count.add(1);
      emit("scanned", [key, state.count.value]);
    },
  },
});

const state = { counts: crdt.map(crdt.counter()), misplaced: crdt.counter() };

/** The nth scan of a scanner that arrives has to be the one with that number. */
function take({ counts, misplaced }: Live<typeof state>, [from, number]: Scan): void {
  counts.at(from).add(1);
  if (counts.get(from) !== number) misplaced.add(1);
}

const queries = {
  read: (ctx: { readonly state: View<typeof state> }) => ({
    counts: [...ctx.state.counts.values()],
    misplaced: ctx.state.misplaced.value,
  }),
};

const sorter = defineFunction({
  whenSplit: "serve",
  state,
  queries,
  events: { sorted: event<Scan>() },
  follows: [on(scanner.events.scanned, ([from]) => String(Number(from) % 101), "sort")],
  handlers: {
    sort(ctx, scan: Scan) {
      take(ctx.state, scan);
      ctx.emit("sorted", scan);
    },
  },
});

const truck = defineFunction({
  whenSplit: "serve",
  state,
  queries,
  follows: [on(sorter.events.sorted, ([from]) => String(Number(from) % 37), "load")],
  handlers: { load: (ctx, scan: Scan) => take(ctx.state, scan) },
});

export const functions = { parcel, scanner, sorter, truck };
export type Functions = typeof functions;
