/**
 * The functions of `support/tallies/functions.ts` in a second version: it keeps the sum in another field, too, and one that
 * the first version knows nothing of.
 */
import { crdt, defineFunction } from "latticework";
import { latest } from "../../support/tallies/functions.ts";

const versionTwo = (whenSplit: "serve" | "refuse") =>
  defineFunction({
    version: 2,
    whenSplit,
    state: { total: crdt.counter(), sum: crdt.counter(), label: crdt.register("") },
    migrate({ total, sum }) {
      sum.add(total.value - sum.value);
    },
    handlers: {
      add(ctx, by: number) {
        ctx.state.total.add(by);
        ctx.state.sum.add(by);
      },
      addAndRefuse(ctx, by: number): void {
        ctx.state.total.add(by);
        ctx.fail("failed_precondition", "as asked");
      },
      name(ctx, label: string) {
        ctx.state.label.set(label);
      },
    },
    queries: {
      read: ({ state }) => state.total.value,
      all: ({ state }) => ({
        total: state.total.value,
        sum: state.sum.value,
        label: state.label.value,
      }),
    },
  });

export const functions = {
  tally: versionTwo("serve"),
  strictTally: versionTwo("refuse"),
  latest,
};
export type Functions = typeof functions;
