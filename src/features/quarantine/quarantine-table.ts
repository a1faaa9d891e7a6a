/**
 * The calls that have blocked a node, as every node knows them. Pure. Tables merge in any order: a
 * record is added, may be confirmed, and ends once. Its end is remembered, so that a late warning or a
 * node that was cut off does not bring it back.
 */
import { isRecord } from "../../definition/checks/options.ts";
import type { NodeId } from "../../model/ids.ts";

/** Beyond these, the oldest are forgotten. */
export const stallsMax = 256;
const endedMax = 1_024;
/** A record of this age is no ordinary computation: its node has been replaced. */
const seriousMs = 3_000;
/** The pause after a call's second strike. Each further strike makes it four times as long. */
const firstPauseMs = 60_000;
const pauseMsMax = 3_600_000;
/** A strike counts for so long after its pause. */
const strikeKeptMs = 600_000;

/** One run of user code that blocked or ended its node. */
export interface StallRecord {
  readonly id: string;
  readonly node: NodeId;
  /** Of the process that was blocked. */
  readonly boot: number;
  readonly functionName: string;
  readonly key: string;
  readonly operation: string;
  /** The fingerprint of the function's code. Other code is not held back. */
  readonly code: string;
  /** Innermost first. */
  readonly stack: readonly string[];
  /** When it began, by the cluster's clock. */
  readonly at: number;
  /** Until then it may be a long computation. */
  readonly overdueAt: number;
  /** The run may be honest: it has not reached its deadline, filled the memory or ended the process. */
  readonly isTentative?: boolean;
  /** The run ended the process, by `process.exit`, an uncaught exception or a leak. */
  readonly hasExited?: boolean;
  /** The run seems to be filling the memory. The record applies only once its process is gone. */
  readonly isForecast?: boolean;
  /** The run is not lost when its key moves to another node. This is true of tasks. */
  readonly survivesTakeover?: boolean;
  /** Makes the record a strike: a lost run that is over, and holds its call back only until then. */
  readonly pausedUntil?: number;
}

/** A table, or what is new in one: as it is sent and stored. */
export interface QuarantineNews {
  readonly stalls: readonly StallRecord[];
  /** Ids of records. */
  readonly ended: readonly string[];
}

/** What a merge has changed. */
export interface QuarantineChange extends QuarantineNews {
  /** Those of `ended` that were in the table. */
  readonly removed: readonly StallRecord[];
}

/** A call, as far as the quarantine tells calls apart. */
export type CallName = Pick<StallRecord, "functionName" | "key" | "operation">;

export class QuarantineTable {
  /** Oldest first, with the strikes behind all others. */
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
 * The record that holds a call back, if any.
 * @param stalls those that apply to the present code, oldest first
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

/** Whether the operation is held back for all keys: if two have blocked nodes, the fault is not in a key. */
export function isWide(stalls: readonly StallRecord[], call: CallName, now: number): boolean {
  const [oldest, ...later] = ofOperation(stalls, call).filter((stall) => !isStrike(stall));
  if (oldest === undefined || now - oldest.at < seriousMs) return false;
  return later.some(({ key }) => key !== oldest.key);
}

export function isStrike({ pausedUntil }: StallRecord): boolean {
  return pausedUntil !== undefined;
}

/** All nodes give the strike for one run the same id. */
export function strikeIdOf({ id }: StallRecord): string {
  return `${id}/strike`;
}

/** The latest strike of the same call, if it still counted when this run began. */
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

/** The strike for a lost run. The first strike of a call brings no pause. */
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

/** Strikes get a list of their own, which version 0.2 ignores: it would hold their calls for ever. */
export function encodeNews({ stalls, ended }: QuarantineNews): string {
  const strikes = stalls.filter(isStrike);
  return JSON.stringify({ stalls: stalls.filter((stall) => !isStrike(stall)), ended, strikes });
}

/** `undefined` for anything but what `encodeNews` of any version makes. */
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
