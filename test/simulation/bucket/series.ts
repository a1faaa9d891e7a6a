/**
 * Writes 1, 2, 3 … to keys in turn, each number only once the one before it is acknowledged. So in
 * every state that the cluster ever had, the keys together hold the numbers from 1 without a gap.
 */
import { defineFunction } from "../../../src/definition/define-function.ts";
import { crdt } from "../../../src/definition/kinds.ts";
import { LatticeError } from "../../../src/model/error.ts";
import type { LatticeNode } from "../../../src/node/lattice-node.ts";
import type { Timer, Timers } from "../../../src/platform/platform.ts";
import { plainOf } from "../../../src/state/plain.ts";
import { committedEntity } from "../judges/committed-entity.ts";

export const series = defineFunction({
  state: { numbers: crdt.set<number>() },
  handlers: { add: (ctx, number: number) => ctx.state.numbers.add(number) },
});

const keys = ["a", "b", "c", "d", "e"];

export class Series {
  /** The last number that was acknowledged. */
  last = 0;
  readonly #timers: Timers;
  #timer: Timer | undefined;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Keeps writing through the nodes that `pick` returns, until the next `write` or `end`. */
  write(everyMs: number, pick: () => LatticeNode | undefined): void {
    this.end();
    this.#timer = this.#timers.after(everyMs, () => this.write(everyMs, pick));
    void this.#add(pick(), this.last + 1);
  }

  end(): void {
    this.#timer?.cancel();
  }

  async #add(node: LatticeNode | undefined, number: number): Promise<void> {
    if (node === undefined) return;
    try {
      await node.get<typeof series>("series", keys[number % keys.length]!).add(number);
      this.last = Math.max(this.last, number);
    } catch (error) {
      if (!(error instanceof LatticeError)) throw error;
    }
  }
}

/** The numbers that a cluster has committed. */
export function numbersIn(nodes: readonly LatticeNode[]): number[] {
  const entities = keys.flatMap((key) => committedEntity(nodes, `series/${key}`) ?? []);
  return entities.flatMap((entity) => plainOf(entity, series.state).numbers);
}
