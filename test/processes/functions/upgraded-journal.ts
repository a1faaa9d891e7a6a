/** A table for the upgrade tests. A lost or repeated call shows as a missing or extra row. */
import { crdt, defineFunction } from "latticework";

export const journal = defineFunction({
  whenSplit: "refuse",
  state: { lines: crdt.table<number, number>() },
  handlers: { append: ({ state }, line: number) => state.lines.set(state.lines.size, line) },
  queries: { lines: ({ state }) => state.lines.range({ limit: 10_000 }).map(([, line]) => line) },
});
