/**
 * `ctx.compute` of simulated nodes: modules are loaded and their functions called in this process,
 * one after the other, while virtual time stands still. So a run takes no virtual time and is
 * repeatable, but a function that never ends is not aborted.
 */
import { resultOf } from "../features/compute/module-end.ts";
import { runModule } from "../features/compute/run-module.ts";
import type { Compute, ComputeRun } from "../platform/compute.ts";
import type { VirtualTime } from "../platform/virtual/virtual-time.ts";

export class InProcessCompute implements Compute {
  readonly #time: VirtualTime;
  #last: Promise<unknown> = Promise.resolve();

  constructor(time: VirtualTime) {
    this.#time = time;
  }

  /**
   * Runs a computation after all earlier ones. One instance serves all nodes, so that modules are
   * loaded in a fixed order.
   */
  run({ module, input, signal }: ComputeRun): Promise<Uint8Array> {
    const end = this.#last.then(() => runModule({ module, input }));
    this.#last = end;
    return this.#time.standStill(
      end.then((ended) => {
        signal.throwIfAborted();
        return resultOf(ended);
      }),
    );
  }
}
