/**
 * L5 and M4: judges how a cluster copes while one part half works, and nothing else is at fault.
 * It keeps calling one key of each partition, with values that are too large for a broken link.
 */
import type { Client } from "../../../src/client/client.ts";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { crdt } from "../../../src/definition/kinds.ts";
import { LatticeError } from "../../../src/model/error.ts";
import { sameTerm } from "../../../src/model/term.ts";
import { partitionOf } from "../../../src/ring/partition.ts";
import type { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import type { HalfFault } from "../faults/half-faults.ts";
import type { Violations } from "./invariants.ts";

/** A call that takes longer does not count as served. */
const timeoutMs = 10_000;
const pauseMs = 2_000;
const valueBytes = 2_000;
/** Values of this size fill a narrow link, so that its frames wait for seconds. */
const bulkBytes = 20_000;

const sink = defineFunction({
  state: { value: crdt.register("") },
  handlers: {
    write({ state }, value: string): string {
      state.value.set(value);
      return value;
    },
  },
});

/** Its calls need the links between the nodes, even where a majority of the owners does not. */
const source = defineFunction({
  state: {},
  handlers: {
    pass: (ctx, { to, value }: { readonly to: string; readonly value: string }): Promise<string> =>
      ctx.get(sink, to).write(value),
  },
});

export const probedFunctions = { source, sink };

export class ServiceWatch {
  readonly #cluster: SimulatedCluster;
  readonly #client: Client<typeof probedFunctions>;
  readonly #violations: Violations;
  #callCount = 0;

  constructor(cluster: SimulatedCluster, client: Client<unknown>, violations: Violations) {
    this.#cluster = cluster;
    this.#client = client;
    this.#violations = violations;
  }

  /** Judges the cluster from the beginning of a fault, which is now, until its end. */
  watch(fault: HalfFault): void {
    for (let partition = 0; partition < this.#cluster.partitionCount; partition++) {
      void this.#keepCalling(fault, partition);
    }
    if (fault.isSlowLink) void this.#watchPrimaries(fault);
  }

  async #keepCalling(fault: HalfFault, partition: number): Promise<void> {
    const { time, partitionCount } = this.#cluster;
    const beganAt = time.now;
    const to = this.#keyIn("sink", partition);
    for (let round = 0; !fault.isOver; round++) {
      const afterMs = time.now - beganAt;
      // Every other call is made by a key, each time of another partition.
      const from = round % 2 === 0 ? undefined : (partition + (round + 1) / 2) % partitionCount;
      const error = await this.#call(to, from, fault.isSlowLink ? bulkBytes : valueBytes);
      // The end of a fault may break connections, too.
      if (afterMs >= fault.servedAfterMs && !hasEnded(fault)) {
        this.#violations.check("L5", error === undefined, () => {
          const by = from === undefined ? "the client" : `partition ${from}`;
          const call = `a call of partition ${partition} by ${by}, ${afterMs.toFixed(0)} ms later`;
          return `${fault.what}, at ${beganAt.toFixed(0)}: ${call}, failed: ${String(error)}`;
        });
      }
      await this.#pause();
    }
  }

  /** Resolves with the error of the call, if it fails. */
  async #call(to: string, from: number | undefined, bytes: number): Promise<Error | undefined> {
    const value = String(++this.#callCount).padEnd(bytes, ".");
    try {
      if (from === undefined) await this.#client.get("sink", to).with({ timeoutMs }).write(value);
      else {
        const handle = this.#client.get("source", this.#keyIn("source", from, to));
        await handle.with({ timeoutMs }).pass({ to, value });
      }
      return undefined;
    } catch (error) {
      if (error instanceof LatticeError) return error;
      throw error;
    }
  }

  /** Only the preferred primaries are judged, because any other hands its partition back in time. */
  async #watchPrimaries(fault: HalfFault): Promise<void> {
    const leaders = this.#cluster.running().flatMap(({ identity: { id }, parts }) =>
      [...parts.partitions.held()]
        .filter(([partition]) => parts.routes.ownersOf(partition)[0] === id)
        .filter(([, { serving }]) => serving === "primary")
        .map(([partition, replica]) => ({ id, partition, replica, term: replica.term })),
    );
    while (!fault.isOver && leaders.length > 0) {
      const lost = leaders.find(
        ({ replica, term }) => replica.serving !== "primary" || !sameTerm(replica.term, term),
      );
      this.#violations.check("M4", lost === undefined, () => {
        const at = this.#cluster.time.now.toFixed(0);
        return `${fault.what}: by ${at}, ${lost!.id} has lost partition ${lost!.partition}`;
      });
      if (lost !== undefined) return;
      await this.#pause();
    }
  }

  #keyIn(functionName: string, partition: number, prefix = ""): string {
    for (let index = 0; ; index++) {
      const key = `${prefix}k${index}`;
      if (partitionOf(functionName, key, this.#cluster.partitionCount) === partition) return key;
    }
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => void this.#cluster.time.timers.after(pauseMs, resolve));
  }
}

/** Reads the flag anew, which the compiler takes for unchanged across an `await`. */
function hasEnded(fault: HalfFault): boolean {
  return fault.isOver;
}
