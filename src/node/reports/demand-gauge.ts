/** Measures how busy a node has been lately. Its counters are read only on request. */
import { sum } from "../../views/sum.ts";
import type { NodeDemand } from "../../views/nodes-wanted.ts";
import type { NodeParts } from "../node-parts.ts";

interface Reading {
  readonly at: number;
  readonly busyMs: number;
  /** The number of calls so far, indexed by partition. */
  readonly calls: readonly number[];
}

/** The time span that a demand report covers. It is longer if reports are requested less often. */
const spanMs = 5_000;
const readEveryMs = 1_000;

export class DemandGauge {
  readonly #parts: NodeParts;
  /** The recent readings of the node's counters, oldest first. */
  readonly #readings: Reading[];

  constructor(parts: NodeParts) {
    this.#parts = parts;
    this.#readings = [this.#read()];
  }

  report(): NodeDemand {
    const { identity, platform } = this.#parts.foundation;
    const readings = this.#readings;
    if (platform.clock.now() - readings.at(-1)!.at >= readEveryMs) readings.push(this.#read());
    const now = readings.at(-1)!;
    while (readings.length > 2 && now.at - readings[1]!.at >= spanMs) readings.shift();
    const before = readings[0]!;
    // A count can fall when the least used keys are merged into one row.
    const calls = now.calls.map((count, at) => Math.max(0, count - before.calls[at]!));
    return {
      node: identity.id,
      busy: Math.min(1, (now.busyMs - before.busyMs) / Math.max(1, now.at - before.at)),
      hottest: Math.max(...calls) / Math.max(1, sum(calls, Number)),
      memory: this.#parts.partitions.budget.neededShare(this.#parts.memory.keptShare),
    };
  }

  #read(): Reading {
    const { turns, settings, foundation } = this.#parts;
    const { clock } = foundation.platform;
    const calls = turns.meter.metering.callsByPartition(settings.partitionCount);
    return { at: clock.now(), busyMs: clock.busyMs?.() ?? 0, calls };
  }
}
