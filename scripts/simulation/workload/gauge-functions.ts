/** Gauges have a level that only rises, so each result of a search or a query tells how recent it is. */
import { defineFunction } from "../../../src/definition/define-function.ts";
import { crdt } from "../../../src/definition/kinds.ts";
import { transaction } from "../../../src/definition/transaction.ts";
import type { WhenSplit } from "../../../src/model/acks.ts";

export type GaugeFunctions = ReturnType<typeof gaugeFunctions>;

/** The level that a write has set, and the stamp by which the final state tells whether it was lost. */
export type Raised = readonly [level: number, stamp: string];

/** These gauges are never deleted. Any number of writes may raise one at the same time. */
export const lastingKeys = ["a", "b", "c", "d"];

export const gaugeState = {
  name: crdt.register(""),
  level: crdt.max(),
  stamps: crdt.set<string>(),
};

/** Whether a gauge exists at a level. For those that do not last, every third write is a delete. */
export function exists(key: string, level: number): boolean {
  return lastingKeys.includes(key) ? level > 0 : level % 3 > 0;
}

export function gaugeFunctions(whenSplit: WhenSplit) {
  const gauge = defineFunction({
    whenSplit,
    state: gaugeState,
    index: {
      name: ({ name }) => name.value,
      level: ({ level }) => level.value ?? 0,
      parity: ({ level }) => (level.value ?? 0) % 2,
    },
    handlers: {
      raise({ key, state, random }): Raised {
        const [level, stamp] = [(state.level.value ?? 0) + 1, random().toString(36)];
        state.name.set(key);
        state.level.observe(level);
        state.stamps.add(stamp);
        return [level, stamp];
      },
      moveTo(ctx, level: number): void {
        if (!exists(ctx.key, level)) return ctx.delete();
        ctx.state.name.set(ctx.key);
        ctx.state.level.observe(level);
      },
    },
    queries: {
      level: ({ state }): number => state.level.value ?? 0,
      /** Its input only serves to fill a link. */
      weigh: (_, ballast: Uint8Array): number => ballast.length,
    },
  });

  const panel = defineFunction({
    handlers: {
      raiseAll: transaction((ctx, keys: readonly string[]): Promise<Raised[]> =>
        Promise.all(keys.map((key) => ctx.get(gauge, key).raise())),
      ),
    },
  });

  return { gauge, panel };
}
