import type { Timer, Timers } from "../../platform/platform.ts";

/** While it sleeps, the cluster's clock may be slewed by up to a thousandth of this. */
const sleepMsMax = 60_000;
/** So that work which keeps being due at once leaves time for everything else. */
const sleepMsMin = 1;

export interface ClusterAlarmOptions {
  readonly timers: Pick<Timers, "after">;
  /** The cluster's time in milliseconds. */
  readonly clusterNow: () => number;
  readonly ring: () => void;
}

/** Rings at a time of the cluster's clock, or earlier: whoever hears it looks what is due. */
export class ClusterAlarm {
  readonly #options: ClusterAlarmOptions;
  #timer: Timer | undefined = undefined;
  #at = Infinity;

  constructor(options: ClusterAlarmOptions) {
    this.#options = options;
  }

  get isSet(): boolean {
    return this.#at < Infinity;
  }

  /** Rings then at the latest. */
  set(at: number): void {
    if (at >= this.#at) return;
    this.cancel();
    const { timers, clusterNow, ring } = this.#options;
    const delayMs = Math.min(sleepMsMax, Math.max(sleepMsMin, at - clusterNow()));
    this.#at = at;
    this.#timer = timers.after(delayMs, () => {
      this.#at = Infinity;
      ring();
    });
  }

  cancel(): void {
    this.#timer?.cancel();
    this.#at = Infinity;
  }
}
