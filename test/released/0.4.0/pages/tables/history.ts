// history.ts
import { crdt, defineFunction } from "latticework";

export const history = defineFunction({
  state: { lines: crdt.table<string, [at: number, tiebreaker: number]>() },
  handlers: {
    add: (ctx, line: string) => ctx.state.lines.set([ctx.now(), ctx.random()], line),
    prune(ctx, cutoff: number): void {
      if (!Number.isFinite(cutoff)) ctx.fail("invalid_argument", "the cutoff must be a number");
      const { lines } = ctx.state;
      // `gte` keeps rows whose keys are not arrays out of the range.
      const old = { gte: [0], lt: [cutoff] } as const;
      for (const [rowKey] of lines.range({ ...old, limit: 1_000 })) lines.delete(rowKey);
      if (lines.count(old) > 0) ctx.schedule("prune", { inMs: 10 }, cutoff);
    },
  },
  queries: { size: (ctx) => ctx.state.lines.size },
});
