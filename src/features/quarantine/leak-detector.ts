/**
 * Detects a call that fills memory between awaits, and so never blocks the event loop. A process
 * that has run out of memory cannot warn other nodes, so they get an advance warning (a forecast)
 * that names the call. The call may just be producing a lot of garbage, so it is quarantined only
 * if this node then goes down.
 */
import { entityName } from "../../model/ids.ts";
import type { AllocationMeter } from "../../platform/allocation-meter.ts";
import type { StallMonitor } from "../../platform/stall-monitor.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { ampleShare, tightShare } from "../../runtime/partitions/memory-pressure-monitor.ts";
import { hasKey, mayBeRunning, nameOf, type CodeRun } from "./code-run.ts";
import { fingerprintOf } from "./fingerprint.ts";
import type { CallName } from "./quarantine-table.ts";
import type { Quarantine } from "./quarantine.ts";
import type { RunningCode } from "./running-code.ts";

/**
 * The smallest rise above the previous peak of memory use that counts as growth, as a fraction of
 * the memory limit. Growth has stopped once there is no such rise for `quietMs`.
 */
const riseShare = 0.01;
const quietMs = 300_000;
/**
 * How much memory use must grow during a measurement, as a fraction of the limit, before a call is
 * suspected of leaking.
 */
const grownShareMin = 0.05;

interface LeakDetectorOptions {
  readonly runtime: Runtime;
  readonly quarantine: Pick<Quarantine, "add" | "end">;
  readonly running: Pick<RunningCode, "current" | "isTracking">;
  readonly meter: AllocationMeter;
  readonly monitor: Pick<StallMonitor, "onHeartbeat">;
}

interface Measurement {
  readonly startShare: number;
  readonly startBytes: number;
  readonly bytesByRun: Map<CodeRun, number>;
  readonly stop: () => void;
}

export class LeakDetector {
  readonly #options: LeakDetectorOptions;
  #peak = { share: 0, at: 0 };
  #measurement: Measurement | undefined;
  #forecast: { readonly id: string; readonly label: string } | undefined;
  #forecastCount = 0;
  #endLooks: (() => void) | undefined;
  #isStopped = false;

  constructor(options: LeakDetectorOptions) {
    this.#options = options;
  }

  /** Looks at the memory at every heartbeat, for as long as asynchronous user code may be running. */
  start(): void {
    if (this.#isStopped) return;
    const { monitor, running, runtime } = this.#options;
    this.#endLooks ??= monitor.onHeartbeat(() => {
      runtime.defects.run(() => (running.isTracking ? this.#look() : this.#pause()));
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#pause();
  }

  #pause(): void {
    this.#endLooks?.();
    this.#endLooks = undefined;
    this.#rest();
  }

  #look(): void {
    const { platform } = this.#options.runtime;
    const share = platform.memory.share();
    const now = platform.clock.now();
    const isAmple = share < ampleShare;
    if (isAmple || share >= this.#peak.share + riseShare) this.#peak = { share, at: now };
    if (isAmple || now - this.#peak.at > quietMs) this.#rest();
    else if (this.#measurement === undefined) this.#measurement = this.#measure(share);
    else this.#judge(this.#measurement, share);
  }

  #measure(startShare: number): Measurement {
    const { meter, running } = this.#options;
    const bytesByRun = new Map<CodeRun, number>();
    const stop = meter.measure(
      () => running.current,
      (run, bytes) => bytesByRun.set(run, (bytesByRun.get(run) ?? 0) + bytes),
    );
    return { startShare, startBytes: meter.usedBytes(), bytesByRun, stop };
  }

  #judge({ startShare, startBytes, bytesByRun }: Measurement, share: number): void {
    // A handler can outlive its deadline and run beside its retries, so the runs of a call add up.
    const calls = new Map<string, { label: string; call: CallName; bytes: number }>();
    for (const [run, bytes] of bytesByRun) {
      if (mayBeRunning(run) && hasKey(run)) {
        const call = nameOf(run);
        const label = `${entityName(call.functionName, call.key)} ${call.operation}`;
        calls.set(label, { label, call, bytes: bytes + (calls.get(label)?.bytes ?? 0) });
      } else bytesByRun.delete(run);
    }
    const grownBytes = this.#options.meter.usedBytes() - startBytes;
    const suspects = [...calls.values()].filter(({ bytes }) => bytes > grownBytes / 2);
    if (suspects.some(({ label }) => label === this.#forecast?.label)) return;
    this.#withdraw();
    if (grownBytes <= 0 || share < Math.max(tightShare, startShare + grownShareMin)) return;
    const [largest] = suspects.sort((a, b) => b.bytes - a.bytes);
    if (largest !== undefined) this.#publish(largest.label, largest.call);
  }

  #publish(label: string, call: CallName): void {
    const { runtime, quarantine } = this.#options;
    const { self: node, boot, registry, platform } = runtime;
    const id = `${node}#${boot}.leak.${++this.#forecastCount}`;
    const at = Math.round(runtime.clusterNow());
    const code = fingerprintOf(registry, call);
    this.#forecast = { id, label };
    platform.logger.warn("a call may be filling the memory, and is quarantined if this node dies", {
      function: call.functionName,
      key: call.key,
      operation: call.operation,
    });
    void quarantine.add({
      id,
      node,
      boot,
      ...call,
      code,
      stack: [],
      at,
      overdueAt: at,
      hasExited: true,
      isForecast: true,
    });
  }

  #withdraw(): void {
    if (this.#forecast !== undefined) void this.#options.quarantine.end([this.#forecast.id]);
    this.#forecast = undefined;
  }

  #rest(): void {
    this.#measurement?.stop();
    this.#measurement = undefined;
    this.#withdraw();
  }
}
