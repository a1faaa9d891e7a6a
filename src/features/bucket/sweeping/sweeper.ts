/** Decides when the coordinator sweeps a prefix, and records in the head what is kept. */
import type { Runtime } from "../../../runtime/feature.ts";
import type { ClusterHead } from "../saving/cluster-head.ts";
import { instantNameOf } from "../format/instant.ts";
import type { OwnBucket } from "../open-buckets.ts";
import { sweepProbes } from "../starting/probe.ts";
import { keepMsOf } from "./retention.ts";
import { oldestToKeep, sweepBefore } from "./sweep.ts";
import { sweepIntervalOf, sweepTimeOf } from "./sweep-time.ts";
import { Timeline } from "../past/timeline.ts";
import { wallNowOf } from "../wall-clock.ts";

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
    const { archive, everyMs } = this.#own;
    const { clock } = this.#runtime.platform;
    if (clock.now() < this.#triedAt + sweepIntervalOf(keepMs)) return;
    const now = await wallNowOf(this.#runtime);
    const due = sweepTimeOf(head, { keepMs, everyMs }, now);
    if (due === undefined) return;
    this.#triedAt = clock.now();
    await sweepProbes(archive);
    const time = await (await Timeline.open(archive, now)).olderThan(due.trustedAt - keepMs);
    if (time > 0) await this.#sweepUpTo(time, head.instant, head.oldestAt!);
    // This comes last, so that the next start goes on with a sweep that a stop has cut short.
    await this.#head.change(() => ({ sweptAt: due.sweptAt }));
  }

  async #sweepUpTo(time: number, newest: string, oldestAt: number): Promise<void> {
    const { archive } = this.#own;
    const name = instantNameOf((await oldestToKeep(archive, newest, time)) ?? "");
    if (name === undefined || name.at < oldestAt) return;
    const oldest = await archive.readWithBases(name.key);
    const changed = await this.#head.change((head) =>
      (head.oldestAt ?? 0) < name.at ? { oldestAt: name.at, oldestShiftMs: name.shiftMs } : {},
    );
    // A head that has been closed meanwhile takes no change, and still promises the old instants.
    if ((changed.oldestAt ?? 0) >= name.at) await sweepBefore(archive, oldest);
  }
}
