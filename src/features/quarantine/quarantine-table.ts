/**
 * The calls that have blocked a node, as every node knows them. Pure. Tables merge in any order: a
 * record is added once and ends once, and its end is remembered, so that a late warning or a node that
 * was cut off does not bring it back.
 */
import { isRecord } from "../../definition/checks/options.ts";
import type { NodeId } from "../../model/ids.ts";

/** Beyond these, the oldest are forgotten. */
export const stallsMax = 256;
const endedMax = 1_024;
/** A record of this age is no ordinary computation: its node has been replaced. */
const seriousMs = 3_000;

/** One run of a handler or query that blocked its node. */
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
  /** Oldest first. */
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
    const byId = new Map([...news.stalls, ...before].map((stall) => [stall.id, stall]));
    this.#stalls = [...byId.values()]
      .filter(({ id }) => !this.#ended.has(id))
      .sort((a, b) => a.at - b.at || (a.id < b.id ? -1 : 1))
      .slice(-stallsMax);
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
  const [oldest, ...later] = ofOperation(stalls, call);
  if (oldest === undefined || now - oldest.at < seriousMs) return false;
  return later.some(({ key }) => key !== oldest.key);
}

function ofOperation(stalls: readonly StallRecord[], call: CallName): readonly StallRecord[] {
  return stalls.filter(
    ({ functionName, operation }) =>
      functionName === call.functionName && operation === call.operation,
  );
}

/** `undefined` for anything but what `JSON.stringify` makes of news. */
export function parseNews(json: unknown): QuarantineNews | undefined {
  try {
    const { stalls, ended } = JSON.parse(json as string) as Record<string, unknown>;
    return isListOf(stalls, isStall) && isListOf(ended, isText) ? { stalls, ended } : undefined;
  } catch {
    return undefined;
  }
}

function isStall(value: unknown): value is StallRecord {
  if (!isRecord(value)) return false;
  const { id, node, boot, functionName, key, operation, code, stack, at, overdueAt } = value;
  return (
    [id, node, functionName, key, operation, code].every(isText) &&
    [boot, at, overdueAt].every(Number.isFinite) &&
    isListOf(stack, isText)
  );
}

function isListOf<T>(value: unknown, is: (item: unknown) => item is T): value is T[] {
  return Array.isArray(value) && value.every(is);
}

function isText(value: unknown): value is string {
  return typeof value === "string";
}
