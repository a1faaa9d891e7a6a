/**
 * Decides what a node does while its event loop is blocked. This code interrupts the blocking code
 * (`StallWatcher`), so it only reads the node, and writes nothing but the log and the quarantine's
 * file.
 *
 *     the same run in several samples ─▶ warn repeatedly ─▶ past its deadline ─▶ exit
 *                                           └─▶ it stops blocking: the warning is withdrawn
 *     a run ends the process ─▶ warn once
 */
import { isFinal } from "../../membership/member.ts";
import { limits } from "../../model/limits.ts";
import type { Logger } from "../../platform/platform.ts";
import type {
  ProcessExit,
  StallMonitor,
  StallSample,
  StallWatcher,
} from "../../platform/stall-monitor.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { Turn } from "../../runtime/turns/turn.ts";
import { hasKey, nameOf, type CodeRun } from "./code-run.ts";
import { fingerprintOf } from "./fingerprint.ts";
import { encodeNews, type QuarantineNews, type StallRecord } from "./quarantine-table.ts";
import type { Quarantine } from "./quarantine.ts";
import type { RunningCode } from "./running-code.ts";
import type { Stall, WatchdogMode } from "./stall.ts";
import { isOwnCode, usersFrames } from "./stack.ts";
import type { Warning } from "./warning.ts";

/**
 * How long a stall lasts before the other nodes are warned. They may take over after one missed
 * probe (`probeIntervalMs`), and must know by then.
 */
const warnAfterMs = 500;
/**
 * A run must appear in this many stack samples to be blamed. Fewer would blame a quick turn that
 * follows a long garbage collection, or runs among many others.
 */
const samplesMin = 4;
/** A run that keeps making calls may block the node this much longer for each, up to their limit. */
const msPerCall = 0.5;
/** A run that is absent from this many consecutive stack samples no longer blocks the node. */
const missesMax = 10;
const warnEveryMs = 1_000;
/**
 * The minimum length of a stall before the process is killed, however short the function's
 * deadline.
 */
const exitAfterMsMin = 5_000;
/** Blocking code outside any call is logged after this time. */
const foreignAfterMs = 5_000;

/** The node options that the watchdog uses. */
export interface WatchdogSettings extends Pick<Warning, "cluster" | "secrets"> {
  readonly dataDir?: string | undefined;
  readonly watchdog: WatchdogMode;
  readonly onStall: ((stall: Stall) => void) | undefined;
}

interface WatchdogOptions {
  readonly settings: WatchdogSettings;
  readonly runtime: Runtime;
  readonly quarantine: Pick<Quarantine, "store" | "end">;
  readonly running: Pick<RunningCode, "current" | "guess">;
  readonly monitor: Pick<StallMonitor, "exit">;
}

/** A run of user code that the watchdog has sampled during the current event loop stall. */
interface Suspect {
  readonly firstMs: number;
  sampleCount: number;
  missCount: number;
  /** How many calls the run had made at the last sample. */
  callCount: number;
  /** The most recently sampled stack trace that contained user code. */
  stack: readonly string[] | undefined;
  /**
   * The stall record of this run of user code, set once the run is identified as a cause of the
   * stall.
   */
  record: StallRecord | undefined;
  /** Whether a majority of nodes received the last warning about this run. */
  isHeard: boolean;
  isOverdue: boolean;
}

export class Watchdog implements StallWatcher {
  readonly #options: WatchdogOptions;
  readonly #logger: Logger;
  readonly #suspects = new Map<CodeRun, Suspect>();
  #recordCount = 0;
  /**
   * The ids of the stall records of calls that have stopped blocking during the current event loop
   * stall.
   */
  #ended: string[] = [];
  #warnAtMs = 0;
  #isForeignLogged = false;
  #hasSamples = false;
  /** Whether a turn has ended since the last sample. */
  #hasTurnEnded = false;
  /** How long the current stall had lasted when calls were last seen to end. */
  #progressAtMs = 0;

  constructor(options: WatchdogOptions) {
    this.#options = options;
    this.#logger = options.runtime.platform.logger;
  }

  stalled(sample: StallSample): void {
    const { running } = this.#options;
    const run = running.current ?? running.guess;
    for (const [other, suspect] of this.#suspects) {
      suspect.missCount = other === run ? 0 : suspect.missCount + 1;
      if (suspect.missCount >= missesMax) this.#clear(other, suspect);
    }
    if (this.#hasTurnEnded && this.#hasSamples) this.#progressAtMs = sample.stalledMs;
    this.#hasTurnEnded = false;
    if (run !== undefined) this.#seen(run, sample);
    else this.#foreign(sample);
    this.#hasSamples = true;
    if (sample.stalledMs >= this.#warnAtMs) this.#warn(sample);
  }

  /**
   * Clears a finished turn's stall record immediately, because the program may exit before the
   * event loop runs again.
   */
  turnEnded(turn: Turn): void {
    this.#hasTurnEnded = true;
    const suspect = this.#suspects.size === 0 ? undefined : this.#suspects.get(turn);
    if (suspect !== undefined) this.#clear(turn, suspect);
  }

  resumed(): void {
    for (const [run, suspect] of this.#suspects) this.#clear(run, suspect);
    const ended = this.#ended;
    this.#ended = [];
    this.#warnAtMs = 0;
    this.#progressAtMs = 0;
    this.#isForeignLogged = false;
    this.#hasSamples = false;
    if (ended.length > 0) void this.#options.quarantine.end(ended);
  }

  exiting(exit: ProcessExit): void {
    const { running, quarantine } = this.#options;
    const run = running.current ?? running.guess;
    for (const [other, suspect] of this.#suspects) if (other !== run) this.#clear(other, suspect);
    const stalls: StallRecord[] = [];
    if (run !== undefined) {
      const known = this.#suspects.get(run)?.record ?? this.#recordOf(run, 0, exit.stack);
      const isTentative = running.current === undefined;
      const record = { ...known, overdueAt: known.at, hasExited: true, isTentative };
      this.#log(record).error("a call ends the process of this node", { stack: record.stack });
      if (hasKey(run)) stalls.push(record);
    }
    if (stalls.length + this.#ended.length === 0) return;
    const news = { stalls, ended: this.#ended };
    quarantine.store(news);
    exit.runTask(this.#warningOf(news));
  }

  failed(error: unknown): void {
    const risk = "a handler with an endless loop can hang one node after the other";
    this.#logger.warn(`the watchdog cannot run here, so ${risk}`, { error });
  }

  #seen(run: CodeRun, sample: StallSample): void {
    const { stalledMs, isFillingMemory } = sample;
    const suspect = this.#suspects.get(run) ?? {
      firstMs: this.#hasSamples ? stalledMs : 0,
      sampleCount: 0,
      missCount: 0,
      callCount: 0,
      stack: undefined,
      record: undefined,
      isHeard: false,
      isOverdue: false,
    };
    this.#suspects.set(run, suspect);
    suspect.sampleCount += 1;
    const stack = sample.stack();
    if (!isOwnCode(stack)) suspect.stack = stack;
    const blockedMs = stalledMs - excusedMs(run, suspect);
    const isLong = suspect.sampleCount >= samplesMin && blockedMs >= warnAfterMs;
    // A process that is running out of memory may not live to see another sample.
    const isUrgent = isFillingMemory && suspect.stack !== undefined;
    if (isLong || isUrgent) this.#judge(run, suspect, sample);
  }

  #judge(run: CodeRun, suspect: Suspect, sample: StallSample): void {
    const blockedMs = sample.stalledMs - suspect.firstMs;
    const leftMs = this.#patienceMsOf(run) - blockedMs;
    // The others must know before the process is killed, so this is one round of warnings early.
    const isRunaway = leftMs <= warnEveryMs;
    if (suspect.stack === undefined && !isRunaway) return;
    const record =
      suspect.record ?? this.#recordOf(run, blockedMs, suspect.stack ?? sample.stack());
    if (suspect.record === undefined) this.#blame(run, suspect, record);
    if (record.isTentative === true && (isRunaway || sample.isFillingMemory)) {
      this.#publish(suspect, { ...record, isTentative: false });
    }
    if (leftMs <= 0 && suspect.sampleCount >= samplesMin) this.#overdue(run, suspect, record);
  }

  #recordOf(run: CodeRun, blockedMs: number, stack: readonly string[]): StallRecord {
    const { self: node, boot, clusterNow, registry } = this.#options.runtime;
    const call = nameOf(run);
    const at = Math.round(clusterNow() - blockedMs);
    return {
      id: `${node}#${boot}.${++this.#recordCount}`,
      node,
      boot,
      ...call,
      code: fingerprintOf(registry, call),
      stack: usersFrames(stack),
      at,
      overdueAt: at + this.#patienceMsOf(run),
      isTentative: true,
      survivesTakeover: !(run instanceof Turn) && run.lifetime !== undefined,
    };
  }

  /**
   * How long a run of user code may block the node before the process may be killed. This uses the
   * function's deadline rather than the call's, so that a caller cannot get a node killed by
   * choosing a short deadline.
   */
  #patienceMsOf(run: CodeRun): number {
    const deadlineMs = this.#options.runtime.registry.deadlineMsOf(nameOf(run).functionName);
    return Math.max(exitAfterMsMin, deadlineMs ?? 0);
  }

  #blame(run: CodeRun, suspect: Suspect, record: StallRecord): void {
    this.#publish(suspect, record);
    const consequence = hasKey(run) ? ", and is quarantined until it ends" : "";
    this.#log(record).warn(`a call blocks this node${consequence}`, { stack: record.stack });
    this.#tell("began", record);
  }

  /**
   * Saves the stall record of a run that is suspected of blocking the event loop, and makes the
   * next warning to other nodes due immediately.
   */
  #publish(suspect: Suspect, record: StallRecord): void {
    suspect.record = record;
    this.#warnAtMs = 0;
    this.#options.quarantine.store(this.#news());
  }

  #overdue(run: CodeRun, suspect: Suspect, record: StallRecord): void {
    const { settings, runtime, monitor } = this.#options;
    const mode = settings.watchdog;
    const isDispensable = suspect.isHeard && runtime.settings.replicas > 1;
    const what = "a call still blocks this node after its deadline";
    // Code without a key may have blocked the other nodes too, and then only a restart helps.
    if (mode === "always-exit" || (mode === "exit" && (isDispensable || !hasKey(run)))) {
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

  #clear(run: CodeRun, { record }: Suspect): void {
    this.#suspects.delete(run);
    if (record === undefined) return;
    if (hasKey(run)) this.#ended.push(record.id);
    this.#options.quarantine.store(this.#news());
    this.#log(record).warn("the call no longer blocks this node; use ctx.compute for long work");
    this.#tell("ended", record);
  }

  #foreign(sample: StallSample): void {
    // In a backlog of short calls, many samples fall between two of them.
    if (sample.stalledMs - this.#progressAtMs < foreignAfterMs || this.#isForeignLogged) return;
    if (this.#suspects.size > 0) return;
    this.#isForeignLogged = true;
    const stack = usersFrames(sample.stack());
    this.#logger.warn("code outside of any call blocks this node", { stack });
  }

  /**
   * Warns the other nodes that this node is blocked. The warning is repeated, both to reach nodes
   * that have restarted and to learn which nodes still answer and could take over.
   */
  #warn(sample: StallSample): void {
    const news = this.#news();
    if (news.stalls.length + news.ended.length === 0) return;
    const blamed = [...this.#suspects.values()].filter(({ record }) => record !== undefined);
    const warning: Warning = this.#warningOf(news);
    const memberCount = warning.addresses.length + 1;
    this.#warnAtMs = sample.stalledMs + warnEveryMs;
    sample.runTask(warning, (heardCount = 0) => {
      const isHeard = (heardCount as number) > memberCount / 2;
      // If a second node blocks meanwhile, a restart from the data folder brings the majority back.
      const hasDisk = this.#options.settings.dataDir !== undefined;
      for (const suspect of blamed) suspect.isHeard = isHeard || (hasDisk && suspect.isHeard);
    });
  }

  /** Builds a warning for all other members, including those that seem dead. */
  #warningOf(news: QuarantineNews): Warning {
    const { settings, runtime } = this.#options;
    const addresses = [...runtime.cluster.members.values()]
      .filter(({ id, status }) => id !== runtime.self && !isFinal(status))
      .map(({ address }) => address);
    const { cluster, secrets } = settings;
    return { cluster, secrets, addresses, token: runtime.ownToken, news: encodeNews(news) };
  }

  #news(): QuarantineNews {
    const stalls = [...this.#suspects]
      .filter(([run]) => hasKey(run))
      .flatMap(([, { record }]) => record ?? []);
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

/**
 * The part of a stall that a run has needed to make its calls, of which a transaction may have
 * thousands. Nothing is excused once it has stopped making them.
 */
function excusedMs(run: CodeRun, suspect: Suspect): number {
  const before = suspect.callCount;
  suspect.callCount = run instanceof Turn ? run.reachedCount : 0;
  const isCalling = suspect.callCount > before && suspect.callCount <= limits.calledKeysMax;
  return isCalling ? suspect.callCount * msPerCall : 0;
}
