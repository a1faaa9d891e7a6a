/**
 * Calls with `acks: 1` are answered before their commits are announced to `onCommit`. A node waits
 * for those commits before it tells a host that it owes nothing more.
 */
import type { PartitionId } from "../../../model/ids.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { Turn } from "../../../runtime/turns/turn.ts";
import { confirmPrimary } from "../confirm-primary.ts";

export class EarlyAnswers {
  readonly #runtime: Runtime;
  /** The partitions that have answered such a call since they were last seen fully committed. */
  readonly #partitions = new Set<PartitionId>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  settled(turn: Turn): void {
    if (turn.acks === 1) this.#partitions.add(turn.request.address.partition);
  }

  async announced(): Promise<void> {
    for (const partition of this.#partitions) {
      const uncommitted = this.#runtime.partitions.replica(partition)?.reads.held;
      if (uncommitted === undefined) this.#partitions.delete(partition);
    }
    await Promise.all([...this.#partitions].map((one) => confirmPrimary(this.#runtime, one)));
  }
}
