/**
 * The table of calls that have blocked a node, replicated to every node. Pure. Tables can be merged
 * in any order: a record is added, may be confirmed, and ends once. Ended records are remembered,
 * so that a late warning or a reconnecting node does not bring them back.
 */
import { isRecord } from "../../definition/checks/options.ts";
import type { NodeId } from "../../model/ids.ts";

/** The maximum number of stall records. Beyond it, the oldest are forgotten. */
export const stallsMax = 256;
const endedMax = 1_024;
/**
 * How old an event loop stall must be before its operation can be quarantined for all keys. By then
 * other nodes have taken over, so the stall is no ordinary computation.
 */
const seriousMs = 3_000;
/**
 * How long a call is quarantined after the second time that it blocks its node until another takes
 * over. Each further time quadruples the pause.
 */
const firstPauseMs = 60_000;
const pauseMsMax = 3_600_000;
/**
 * How long a strike (the penalty record of a call that blocked its node) is remembered after its
 * quarantine ends. Another strike within this time gets a longer quarantine.
 */
const strikeKeptMs = 600_000;

/** The record of one run of user code that blocked or crashed its node. */
export interface StallRecord {
  readonly id: string;
  readonly node: NodeId;
  /** Identifies the process that was blocked. The id changes each time its node starts. */
  readonly boot: number;
  readonly functionName: string;
  readonly key: string;
  readonly operation: string;
  /**
   * The fingerprint of the function's code. The quarantine applies only to code with this
   * fingerprint.
   */
  readonly code: string;
  /** The stack frames of the blocking code, innermost first. */
  readonly stack: readonly string[];
  /** When the stall began, in milliseconds of cluster time. */
  readonly at: number;
  /** The cluster time of the run's deadline. Until then, the run may be just a long computation. */
  readonly overdueAt: number;
  /**
   * Whether the run may still be harmless: it has not reached its deadline, filled the memory or
   * ended the process.
   */
  readonly isTentative?: boolean;
  /**
   * Whether the user code ended the process, by `process.exit`, an uncaught exception or a memory
   * leak.
   */
  readonly hasExited?: boolean;
  /**
   * Whether this record is an advance warning that the code seems to be exhausting memory. Such a
   * record quarantines the call only once the warning process is gone.
   */
  readonly isForecast?: boolean;
  /** Whether the stalled run continues when another node takes over its key, as a task does. */
  readonly survivesTakeover?: boolean;
  /**
   * The cluster time at which the call's quarantine ends. It is set only on a strike: the penalty
   * record left by a finished run that blocked its node until another took over.
   */
  readonly pausedUntil?: number;
}

/** A quarantine table, or changes to one, in the form that is sent and stored. */
export interface QuarantineNews {
  readonly stalls: readonly StallRecord[];
  /** The ids of the stall records that have ended. */
  readonly ended: readonly string[];
}

/** The changes that a merge has made to the quarantine table. */
export interface QuarantineChange extends QuarantineNews {
  /** The records that the merge removed from the table because they ended. */
  readonly removed: readonly StallRecord[];
}

/** The fields by which the quarantine identifies a call. */
export type CallName = Pick<StallRecord, "functionName" | "key" | "operation">;

export class QuarantineTable {
  /**
   * The stall records that have not ended, oldest first, followed by the strikes (penalty records
   * for past stalls).
   */
  #stalls: readonly StallRecord[] = [];
  readonly #ended = new Set<string>();

  get stalls(): readonly StallRecord[] {
    return this.#stalls;
  }

  get all(): QuarantineNews {
    return { stalls: this.#stalls, ended: [...this.#ended] };
  }

  merge(news: QuarantineNews): QuarantineChange {
    const ended = [...new Set(news.ended)].filter((id) => !this.#ended.has(id));
    for (const id of ended) this.#ended.add(id);
    const before = this.#stalls;
    const byId = new Map(before.map((stall) => [stall.id, stall]));
    for (const stall of news.stalls) {
      const known = byId.get(stall.id);
      const confirms = known?.isTentative === true && stall.isTentative !== true;
      if (known === undefined || confirms) byId.set(stall.id, stall);
    }
    const open = [...byId.values()]
      .filter(({ id }) => !this.#ended.has(id))
      .sort((a, b) => a.at - b.at || (a.id < b.id ? -1 : 1));
    this.#stalls = [
      ...open.filter((stall) => !isStrike(stall)).slice(-stallsMax),
      ...open.filter(isStrike).slice(-stallsMax),
    ];
    for (const id of this.#ended) if (this.#ended.size > endedMax) this.#ended.delete(id);
    return {
      stalls: this.#stalls.filter((stall) => !before.includes(stall)),
      ended,
      removed: before.filter(({ id }) => ended.includes(id)),
    };
  }
}

/**
 * Returns the stall record because of which a call is quarantined, if any.
 * @param stalls the records that apply to the current code, oldest first
 */
export function causeOf(
  stalls: readonly StallRecord[],
  call: CallName,
  now: number,
): StallRecord | undefined {
  const same = ofOperation(stalls, call);
  return (
    same.find(({ key }) => key === call.key) ?? (isWide(same, call, now) ? same[0] : undefined)
  );
}

/**
 * Whether an operation is quarantined for all keys. That happens once it has blocked nodes with two
 * different keys, which shows that the fault is not specific to one key.
 */
export function isWide(stalls: readonly StallRecord[], call: CallName, now: number): boolean {
  const [oldest, ...later] = ofOperation(stalls, call).filter((stall) => !isStrike(stall));
  if (oldest === undefined || now - oldest.at < seriousMs) return false;
  return later.some(({ key }) => key !== oldest.key);
}

export function isStrike({ pausedUntil }: StallRecord): boolean {
  return pausedUntil !== undefined;
}

/**
 * Derives, from a stall record, the id of the strike (penalty record) that the stall may result in.
 * All nodes derive the same id.
 */
export function strikeIdOf({ id }: StallRecord): string {
  return `${id}/strike`;
}

/**
 * Returns the latest strike (penalty record) against the same call that had not expired when `run`
 * began.
 */
export function strikeBefore(
  stalls: readonly StallRecord[],
  run: StallRecord,
): StallRecord | undefined {
  return ofOperation(stalls, run).findLast(
    ({ id, key, code, pausedUntil = -Infinity }) =>
      id !== strikeIdOf(run) &&
      key === run.key &&
      code === run.code &&
      run.at < pausedUntil + strikeKeptMs,
  );
}

/**
 * Creates the strike (penalty record) for a run that blocked its node until the node was replaced
 * or killed. A call is quarantined for a while after each strike except its first.
 */
export function strikeFor(
  stalls: readonly StallRecord[],
  run: StallRecord,
  now: number,
): StallRecord {
  const strike = { ...run, id: strikeIdOf(run), isTentative: false, at: now, overdueAt: now };
  const last = strikeBefore(stalls, run);
  // The start of the run is in the past for every node, even if their clocks differ a little.
  if (last === undefined) return { ...strike, pausedUntil: run.at };
  const pauseMs = Math.max(firstPauseMs, 4 * (last.pausedUntil! - last.at));
  return { ...strike, pausedUntil: now + Math.min(pauseMs, pauseMsMax) };
}

function ofOperation(stalls: readonly StallRecord[], call: CallName): readonly StallRecord[] {
  return stalls.filter(
    ({ functionName, operation }) =>
      functionName === call.functionName && operation === call.operation,
  );
}

/**
 * Encodes quarantine records as JSON. Strikes (records of time-limited quarantines) go in a
 * separate list, which version 0.2 ignores. That version would otherwise quarantine their calls
 * forever.
 */
export function encodeNews({ stalls, ended }: QuarantineNews): string {
  const strikes = stalls.filter(isStrike);
  return JSON.stringify({ stalls: stalls.filter((stall) => !isStrike(stall)), ended, strikes });
}

/** Parses the output of any version's `encodeNews`. Returns `undefined` for anything else. */
export function parseNews(json: unknown): QuarantineNews | undefined {
  try {
    const { stalls, ended, strikes = [] } = JSON.parse(json as string) as Record<string, unknown>;
    const isNews =
      isListOf(stalls, isStall) && isListOf(strikes, isStall) && isListOf(ended, isText);
    return isNews ? { stalls: [...stalls, ...strikes], ended } : undefined;
  } catch {
    return undefined;
  }
}

function isStall(value: unknown): value is StallRecord {
  if (!isRecord(value)) return false;
  const { id, node, boot, functionName, key, operation, code, stack, at, overdueAt } = value;
  return (
    [id, node, functionName, key, operation, code].every(isText) &&
    [boot, at, overdueAt, value["pausedUntil"] ?? 0].every(Number.isFinite) &&
    isListOf(stack, isText)
  );
}

function isListOf<T>(value: unknown, is: (item: unknown) => item is T): value is T[] {
  return Array.isArray(value) && value.every(is);
}

function isText(value: unknown): value is string {
  return typeof value === "string";
}
