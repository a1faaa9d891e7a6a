/** Decides when the coordinator sweeps a prefix, and records in the head what is kept. */
import type { Runtime } from "../../runtime/feature.ts";
import type { ClusterHead } from "./cluster-head.ts";
import { instantNameOf } from "./format/instant.ts";
import type { OwnBucket } from "./open-buckets.ts";
import { sweepProbes } from "./probe.ts";
import { keepMsOf } from "./retention.ts";
import { oldestToKeep, sweepBefore } from "./sweep.ts";

const sweepMsMax = 3_600_000;

export class Sweeper {
  readonly #runtime: Runtime;
  readonly #own: OwnBucket;
  readonly #head: ClusterHead;
  #isSweeping = false;
  #triedAt = -Infinity;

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
    const head = this.#head.current;
    if (head?.instant === undefined) return;
    const keepMs = keepMsOf(this.#own, head);
    const now = Math.floor(this.#runtime.clusterNow());
    const isRecent = (at: number): boolean => Math.abs(now - at) < Math.min(sweepMsMax, keepMs / 2);
    if (isRecent(head.sweptAt) || isRecent(this.#triedAt)) return;
    this.#triedAt = now;
    await sweepProbes(this.#own.archive);
    const time = now - keepMs;
    if (head.oldestAt! > time) return;
    await this.#sweepUpTo(time, head.instant, head.oldestAt!);
    // This comes last, so that the next start goes on with a sweep that a stop has cut short.
    await this.#head.change(() => ({ sweptAt: now }));
  }

  async #sweepUpTo(time: number, newest: string, oldestAt: number): Promise<void> {
    const { archive } = this.#own;
    const name = instantNameOf((await oldestToKeep(archive, newest, time)) ?? "");
    if (name === undefined || name.at < oldestAt) return;
    const oldest = await archive.readWithBases(name.key);
    await this.#head.change((head) => ({ oldestAt: Math.max(head.oldestAt ?? 0, name.at) }));
    await sweepBefore(archive, oldest);
  }
}
