/** Decides when the coordinator sweeps a prefix, and records in the head what is kept. */
import type { Runtime } from "../../runtime/feature.ts";
import type { ClusterHead } from "./cluster-head.ts";
import type { OwnBucket } from "./open-buckets.ts";
import { oldestToKeep, sweepBefore } from "./sweep.ts";

const sweepMsMax = 3_600_000;

export class Sweeper {
  readonly #runtime: Runtime;
  readonly #own: OwnBucket;
  readonly #head: ClusterHead;
  #isSweeping = false;

  constructor(runtime: Runtime, own: OwnBucket, head: ClusterHead) {
    this.#runtime = runtime;
    this.#own = own;
    this.#head = head;
  }

  /** Call this after each save. It never rejects. */
  async sweepIfDue(): Promise<void> {
    if (this.#isSweeping) return;
    this.#isSweeping = true;
    await this.#sweep().catch((error: unknown) => {
      const { message } = error as Error;
      if (!this.#head.hasEnded) this.#runtime.platform.logger.warn(`old instants stay: ${message}`);
    });
    this.#isSweeping = false;
  }

  async #sweep(): Promise<void> {
    const { archive, keepMs } = this.#own;
    const now = Math.floor(this.#runtime.clusterNow());
    const { instant, sweptAt = now, oldestAt = now } = this.#head.current ?? {};
    const isDue = Math.abs(now - sweptAt) >= Math.min(sweepMsMax, keepMs / 2);
    if (instant === undefined || !isDue || oldestAt > now - keepMs) return;
    await this.#head.change(() => ({ sweptAt: now }));
    const oldest = await oldestToKeep(archive, instant, now - keepMs);
    if (oldest === undefined) return;
    await this.#head.change((head) => ({ oldestAt: Math.max(head.oldestAt ?? 0, oldest.at) }));
    await sweepBefore(archive, oldest);
  }
}
