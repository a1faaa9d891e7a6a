// board.ts
import { crdt, defineFunction } from "latticework";

export type Cursor = { who: string; x: number; y: number };

export const board = defineFunction({
  state: { notes: crdt.set<string>() },
  handlers: { point: (ctx, cursor: Cursor) => ctx.broadcast(cursor) },
});
