/** Adds up usage events, ignoring duplicates. */
import type { UsageEvent } from "latticework/node";
import { isRecord } from "../../definition/checks/options.ts";

export type Dimension = "function" | "principal";

export interface Amounts {
  calls: number;
  failures: number;
  cpuMs: number;
  bytesIn: number;
  bytesOut: number;
  /** Stored bytes times the hours for which they were stored. */
  byteHours: number;
}

export type Entry = Partial<Readonly<Record<Dimension, string>>> & Amounts;

/**
 * A billing period in milliseconds since the epoch. It includes the usage windows that start at or
 * after `from`, and before `to`.
 */
export interface Period {
  readonly from: number;
  readonly to: number;
}

const counters = ["calls", "failures", "cpuMs", "bytesIn", "bytesOut"] as const;
const hourMs = 3_600_000;

export class Ledger {
  /** The number of duplicate events that were skipped. */
  repeatCount = 0;
  readonly #by: readonly Dimension[];
  readonly #period: Period;
  readonly #entries = new Map<string, Entry>();
  /**
   * The usage events already counted: for each source and time window, a bit set of row numbers.
   * Bits save memory, because a month has millions of events.
   */
  readonly #seen = new Map<string, bigint>();

  constructor(by: readonly Dimension[], period: Period) {
    this.#by = by;
    this.#period = period;
  }

  /** The totals, sorted by function and principal. */
  get entries(): readonly Entry[] {
    return [...this.#entries].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, entry]) => entry);
  }

  /** Counts the usage event on a line. Returns false if the line is not a usage event. */
  add(line: string): boolean {
    const event = eventOf(line);
    if (event === undefined) return false;
    const { data } = event;
    const from = Date.parse(data.from);
    if (from < this.#period.from || from >= this.#period.to) return true;
    if (this.#isRepeat(event)) {
      this.repeatCount += 1;
      return true;
    }
    const names = this.#by.map((dimension) => [dimension, data[dimension]] as const);
    // Function names have no spaces.
    const key = names.map(([, name]) => name).join(" ");
    const entry = this.#entries.get(key) ?? { ...Object.fromEntries(names), ...noAmounts() };
    this.#entries.set(key, entry);
    for (const counter of counters) entry[counter] += data[counter];
    entry.byteHours += (data.storedBytes * (Date.parse(data.to) - from)) / hourMs;
    return true;
  }

  #isRepeat({ source, id }: UsageEvent): boolean {
    const dash = id.lastIndexOf("-");
    const row = Number(id.slice(dash + 1));
    const key = `${source} ${id.slice(0, dash)} ${row >> 10}`;
    const [rows, bit] = [this.#seen.get(key) ?? 0n, 1n << BigInt(row & 1_023)];
    this.#seen.set(key, rows | bit);
    return (rows & bit) !== 0n;
  }
}

export function noAmounts(): Amounts {
  return { calls: 0, failures: 0, cpuMs: 0, bytesIn: 0, bytesOut: 0, byteHours: 0 };
}

function eventOf(line: string): UsageEvent | undefined {
  let event: unknown;
  try {
    event = JSON.parse(line);
  } catch {
    return undefined;
  }
  if (!isRecord(event)) return undefined;
  const { type, source, id, data } = event;
  if (type !== "latticework.usage" || !isRecord(data)) return undefined;
  const texts = [source, id, data["function"], data["principal"], data["from"], data["to"]];
  const amounts = [...counters, "storedBytes"].map((name) => data[name]);
  const isWhole =
    texts.every((text) => typeof text === "string") &&
    amounts.every((amount) => Number.isFinite(amount) && (amount as number) >= 0) &&
    /-\d{1,9}$/.test(id as string) &&
    Date.parse(data["from"] as string) <= Date.parse(data["to"] as string);
  return isWhole ? (event as unknown as UsageEvent) : undefined;
}
