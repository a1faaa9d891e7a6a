/** How much state each function has in the partitions that this node leads. */
import { splitEntityName } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";

/**
 * The scan pauses for `pauseMs` after about every `sliceSize` keys, so that the node can serve
 * calls.
 */
const pace = { sliceSize: 4_096, pauseMs: 1 };

/**
 * Sums each function's stored bytes in one pass over all keys. It pauses regularly so that the node
 * can serve calls.
 */
export class StoredBytesScan {
  readonly #runtime: Runtime;
  readonly #done: (bytes: ReadonlyMap<string, number>) => void;
  readonly #bytes = new Map<string, number>();
  readonly #steps = this.#count();

  /** @param done is called once with the bytes by function, never before the constructor returns */
  constructor(runtime: Runtime, done: (bytes: ReadonlyMap<string, number>) => void) {
    this.#runtime = runtime;
    this.#done = done;
    this.#goOn();
  }

  /** Completes the scan synchronously. */
  finish(): void {
    while (this.#steps.next().done !== true);
  }

  #goOn(): void {
    this.#runtime.scheduler.after(pace.pauseMs, () => {
      if (this.#steps.next().done !== true) this.#goOn();
    });
  }

  *#count(): Generator<void, void> {
    const { partitions, registry } = this.#runtime;
    let count = 0;
    for (const [partition, replica] of partitions.held()) {
      for (const name of partitions.isPrimary(partition) ? [...replica.entityNames()] : []) {
        const { functionName } = splitEntityName(name);
        const bytes = registry.has(functionName) ? replica.stateBytes(name) : 0;
        if (bytes > 0) this.#bytes.set(functionName, (this.#bytes.get(functionName) ?? 0) + bytes);
        if (++count % pace.sliceSize === 0) yield;
      }
    }
    this.#done(this.#bytes);
  }
}
