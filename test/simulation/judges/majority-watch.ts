/**
 * Checks that slow is not split: an owner serves degraded only after it has judged a majority lost.
 * It waits half a second in between, so regular looks cannot miss that judgement.
 */
import type { LatticeNode } from "../../../src/node/lattice-node.ts";
import type { Violations } from "./invariants.ts";

export class MajorityWatch {
  /** Whether any owner has judged a majority lost. Until then, all functions are judged strictly. */
  wasLost = false;
  readonly #cutOff = new WeakSet();
  readonly #violations: Violations;

  constructor(violations: Violations) {
    this.#violations = violations;
  }

  look({ parts: { partitions, peers, self } }: LatticeNode): void {
    const isLost = (set: readonly string[]): boolean =>
      2 * set.filter((owner) => peers.lost(owner)).length >= set.length;
    for (const [partition, replica] of partitions.held()) {
      const { owners, serving } = replica;
      if (owners === undefined) continue;
      if ([owners, ...owners.previous].some(({ processes }) => isLost(processes))) {
        this.wasLost = true;
        this.#cutOff.add(replica);
      } else if (serving !== "degraded") this.#cutOff.delete(replica);
      this.#violations.check("P13", serving !== "degraded" || this.#cutOff.has(replica), () => {
        return `${self} serves partition ${partition} degraded, with most of its owners alive`;
      });
    }
  }
}
