/**
 * Decides what a node does while its event loop is blocked. All of it runs on top of the blocking code
 * (`StallWatcher`), so it only reads the node, and writes nothing but its log and the quarantine's file.
 *
 *     the same turn in several samples ─▶ warn, again and again ─▶ past its deadline ─▶ exit
 *                                           └─▶ it has gone on: the warning is withdrawn
 */
import { isFinal } from "../../membership/member.ts";
import type { Logger } from "../../platform/platform.ts";
import type { StallMonitor, StallSample, StallWatcher } from "../../platform/stall-monitor.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { fingerprintOf } from "./fingerprint.ts";
import type { QuarantineNews, StallRecord } from "./quarantine-table.ts";
import type { Quarantine } from "./quarantine.ts";
import type { RunningTurn } from "./running-turn.ts";
import type { Stall, WatchdogMode } from "./stall.ts";
import { usersFrames } from "./stack.ts";
import type { Warning } from "./warning.ts";

/** The others may take over after one missed probe (`probeIntervalMs`), and must have heard by then. */
const warnAfterMs = 500;
/** Fewer would blame a quick turn that ran after a long collection, or among many others. */
const samplesMin = 4;
/** A turn that is missing from so many samples in a row has gone on. */
const missesMax = 10;
const warnEveryMs = 1_000;
/** However short the deadline, no process is killed sooner. */
const exitAfterMsMin = 5_000;
/** Blocking code that belongs to no turn is logged after so long. */
const foreignAfterMs = 5_000;

/** Options of the node. */
export interface WatchdogSettings extends Pick<Warning, "cluster" | "secrets"> {
  readonly watchdog: WatchdogMode;
  readonly onStall: ((stall: Stall) => void) | undefined;
}

interface WatchdogOptions {
  readonly settings: WatchdogSettings;
  readonly runtime: Runtime;
  readonly quarantine: Pick<Quarantine, "store" | "end">;
  readonly running: Pick<RunningTurn, "current">;
  readonly monitor: Pick<StallMonitor, "exit">;
}

/** A turn that was seen in the present stall. */
interface Suspect {
  readonly firstMs: number;
  sampleCount: number;
  missCount: number;
  /** Once it is blamed. */
  record: StallRecord | undefined;
  /** The last round of warnings that named it was heard by a majority. */
  isHeard: boolean;
  isOverdue: boolean;
}

export class Watchdog implements StallWatcher {
  readonly #options: WatchdogOptions;
  readonly #logger: Logger;
  readonly #suspects = new Map<Turn, Suspect>();
  #recordCount = 0;
  /** Records of the present stall whose turns have gone on. */
  #ended: string[] = [];
  #warnAtMs = 0;
  #isForeignLogged = false;
  #hasSamples = false;

  constructor(options: WatchdogOptions) {
    this.#options = options;
    this.#logger = options.runtime.platform.logger;
  }

  stalled(sample: StallSample): void {
    const turn = this.#options.running.current;
    for (const [other, suspect] of this.#suspects) {
      suspect.missCount = other === turn ? 0 : suspect.missCount + 1;
      if (suspect.missCount >= missesMax) this.#clear(other, suspect);
    }
    if (turn !== undefined) this.#seen(turn, sample);
    else this.#foreign(sample);
    this.#hasSamples = true;
    if (sample.stalledMs >= this.#warnAtMs) this.#warn(sample);
  }

  /** Its program may exit before the event loop turns again, and must not leave the record behind. */
  turnEnded(turn: Turn): void {
    const suspect = this.#suspects.size === 0 ? undefined : this.#suspects.get(turn);
    if (suspect !== undefined) this.#clear(turn, suspect);
  }

  resumed(): void {
    for (const [turn, suspect] of this.#suspects) this.#clear(turn, suspect);
    const ended = this.#ended;
    this.#ended = [];
    this.#warnAtMs = 0;
    this.#isForeignLogged = false;
    this.#hasSamples = false;
    if (ended.length > 0) void this.#options.quarantine.end(ended);
  }

  failed(error: unknown): void {
    const risk = "a handler with an endless loop can hang one node after the other";
    this.#logger.warn(`the watchdog cannot run here, so ${risk}`, { error });
  }

  #seen(turn: Turn, sample: StallSample): void {
    const { stalledMs } = sample;
    const suspect = this.#suspects.get(turn) ?? {
      firstMs: this.#hasSamples ? stalledMs : 0,
      ...{ sampleCount: 0, missCount: 0, record: undefined, isHeard: false, isOverdue: false },
    };
    this.#suspects.set(turn, suspect);
    suspect.sampleCount += 1;
    if (suspect.sampleCount < samplesMin || stalledMs < warnAfterMs) return;
    const record = suspect.record ?? this.#blame(turn, suspect, sample);
    if (stalledMs - suspect.firstMs >= patienceMsOf(turn)) this.#overdue(suspect, record);
  }

  #blame(turn: Turn, suspect: Suspect, sample: StallSample): StallRecord {
    const { self: node, boot, clusterNow } = this.#options.runtime;
    const { functionName, key } = turn.request.address;
    const at = Math.round(clusterNow() - (sample.stalledMs - suspect.firstMs));
    const record: StallRecord = {
      id: `${node}#${String(boot)}.${String(++this.#recordCount)}`,
      ...{ node, boot, functionName, key, operation: turn.operation.name },
      code: fingerprintOf(turn.operation.function),
      stack: usersFrames(sample.stack()),
      ...{ at, overdueAt: at + patienceMsOf(turn) },
    };
    suspect.record = record;
    this.#warnAtMs = 0;
    this.#options.quarantine.store(this.#news());
    const { stack } = record;
    this.#log(record).warn("a call blocks this node, and is quarantined until it ends", { stack });
    this.#tell("began", record);
    return record;
  }

  #overdue(suspect: Suspect, record: StallRecord): void {
    const { settings, runtime, monitor } = this.#options;
    const mode = settings.watchdog;
    const isDispensable = suspect.isHeard && runtime.settings.replicas > 1;
    const what = "a call still blocks this node after its deadline";
    if (mode === "always-exit" || (mode === "exit" && isDispensable)) {
      this.#log(record).error(`${what}: the process is killed`, { stack: record.stack });
      this.#tell("exit", record);
      monitor.exit();
    } else if (!suspect.isOverdue) {
      const why =
        mode === "exit"
          ? "too few other nodes can take over, and killing it may lose data"
          : `watchdog is "${mode}"`;
      this.#log(record).error(`${what}; the process is not killed, because ${why}`);
    }
    suspect.isOverdue = true;
  }

  #clear(turn: Turn, { record }: Suspect): void {
    this.#suspects.delete(turn);
    if (record === undefined) return;
    this.#ended.push(record.id);
    this.#options.quarantine.store(this.#news());
    this.#log(record).warn("the call no longer blocks this node; use ctx.compute for long work");
    this.#tell("ended", record);
  }

  #foreign(sample: StallSample): void {
    if (sample.stalledMs < foreignAfterMs || this.#isForeignLogged) return;
    if (this.#suspects.size > 0) return;
    this.#isForeignLogged = true;
    const stack = usersFrames(sample.stack());
    this.#logger.warn("code outside of any call blocks this node", { stack });
  }

  /** Again and again: nodes restart, and only those that still answer can take over. */
  #warn(sample: StallSample): void {
    const news = this.#news();
    if (news.stalls.length + news.ended.length === 0) return;
    const blamed = [...this.#suspects.values()].filter(({ record }) => record !== undefined);
    const warning: Warning = this.#warningOf(news);
    const memberCount = warning.addresses.length + 1;
    this.#warnAtMs = sample.stalledMs + warnEveryMs;
    sample.runTask(warning, (heardCount = 0) => {
      for (const suspect of blamed) suspect.isHeard = (heardCount as number) > memberCount / 2;
    });
  }

  /** To all other members, also those that seem dead. */
  #warningOf(news: QuarantineNews): Warning {
    const { settings, runtime } = this.#options;
    const addresses = [...runtime.cluster.members.values()]
      .filter(({ id, status }) => id !== runtime.self && !isFinal(status))
      .map(({ address }) => address);
    const { cluster, secrets } = settings;
    return { cluster, secrets, addresses, token: runtime.ownToken, news: JSON.stringify(news) };
  }

  #news(): QuarantineNews {
    const stalls = [...this.#suspects.values()].flatMap(({ record }) => record ?? []);
    return { stalls, ended: this.#ended };
  }

  #log({ functionName, key, operation }: StallRecord): Logger {
    return this.#logger.child({ function: functionName, key, operation });
  }

  #tell(phase: Stall["phase"], { functionName, key, operation, stack }: StallRecord): void {
    try {
      this.#options.settings.onStall?.({ phase, function: functionName, key, operation, stack });
    } catch (error) {
      this.#logger.error("onStall failed", { error });
    }
  }
}

/** By the function's deadline and not the caller's, who could otherwise have a node killed. */
function patienceMsOf({ operation }: Turn): number {
  return Math.max(exitAfterMsMin, operation.function.settings.deadlineMs);
}
