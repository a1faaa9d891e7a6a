/**
 * Meters the resource usage of calls, by function and key. A key's counters form one row, so that a
 * call touches one cache line; the entity's address caches the row's position.
 *
 *     row   calls · CPU ms · bytes in · bytes out · failures · function
 *
 * The number of rows is bounded. When all are taken, the least used half is merged into the "other
 * keys" totals of their functions and freed. This takes one pass, amortized over the freed rows,
 * and changes no function's totals. Addresses then look up their rows again.
 */
import { splitEntityName, type EntityName, type PartitionId } from "../../model/ids.ts";
import type { EntityAddress } from "../turns/entity-address.ts";
import type { FunctionUsage, KeyStats, Usage } from "./function-stats.ts";
import { leastUsed } from "./least-used.ts";

/** The maximum number of keys that one node meters individually, across all functions. */
export const meteredKeysMax = 65_536;
/** The maximum length of a function's list of most used keys. */
export const topKeysMax = 1_000;

/** The number of columns in a key's row of counters, padded so that a row fills one cache line. */
const width = 8;
const calls = 0;
const cpuMs = 1;
const bytesIn = 2;
const bytesOut = 3;
const failures = 4;
const functionId = 5;
const counters = [calls, cpuMs, bytesIn, bytesOut, failures] as const;
const firstRows = 64;
/** The nominal cost per call when keys are ranked by usage, because measured CPU time can be 0. */
const callMs = 0.001;

/** Returns the current size of an entity's state in bytes, or 0 if this node does not serve it. */
export type SizeOf = (partition: PartitionId, name: EntityName) => number;

export class Metering {
  /** The time at which metering began, in milliseconds since the epoch. */
  readonly since: number;
  readonly #rowsMax: number;
  #rows = new Float64Array(firstRows * width);
  /** The entity that each row of counters belongs to, or `undefined` for a free row. */
  readonly #names: (EntityName | undefined)[] = [];
  readonly #partitions: PartitionId[] = [];
  readonly #rowOf = new Map<EntityName, number>();
  readonly #freeRows: number[] = [];
  readonly #functionIds = new Map<string, number>();
  /** The summed counters of keys that are no longer metered individually, by function id. */
  readonly #others: Float64Array[] = [];
  /**
   * Incremented when rows of counters are reassigned, which invalidates the row position cached in
   * each `EntityAddress`. It starts at 1 because a new address has generation 0.
   */
  #generation = 1;

  constructor(since: number, rowsMax = meteredKeysMax) {
    this.since = since;
    this.#rowsMax = rowsMax;
  }

  // The next three methods are small enough to be inlined, so that no number has to be boxed.

  /** Counts a finished call, with the sizes of its input and result. */
  ended(address: EntityAddress, inputBytes: number, resultBytes: number): void {
    const at = this.#placeOf(address);
    const rows = this.#rows;
    rows[at + calls]! += 1;
    rows[at + bytesIn]! += inputBytes;
    rows[at + bytesOut]! += resultBytes;
  }

  /** Counts a failed call of the entity. */
  failed(address: EntityAddress): void {
    this.#rows[this.#placeOf(address) + failures]! += 1;
  }

  /** Adds CPU time to the entity's usage. */
  spent(address: EntityAddress, ms: number): void {
    this.#rows[this.#placeOf(address) + cpuMs]! += ms;
  }

  /**
   * Returns the usage of the named functions, in the same order. It takes one pass over all keys.
   * @param topCount how many keys to list per function, 0 … 1,000
   */
  read(
    functionNames: readonly string[],
    topCount: number,
    sizeOf: SizeOf,
  ): readonly FunctionUsage[] {
    const readings = new Map<number, Reading>();
    for (const name of functionNames) readings.set(this.#functionIdOf(name), new Reading());
    for (const [row, name] of this.#names.entries()) {
      const reading = readings.get(this.#rows[row * width + functionId]!);
      if (name === undefined || reading === undefined) continue;
      reading.keyCount += 1;
      reading.stateBytes += sizeOf(this.#partitions[row]!, name);
      addTo(reading.sums, this.#rows, row * width);
      if (topCount > 0) this.#offer(reading.top, row, topCount);
    }
    return functionNames.map((name) => {
      const id = this.#functionIdOf(name);
      const others = this.#others[id]!;
      const { keyCount: keys, sums, stateBytes, top } = readings.get(id)!;
      addTo(sums, others, 0);
      const stats: FunctionUsage = { name, ...usageOf(sums, 0, stateBytes), keys };
      if (topCount === 0) return stats;
      const otherKeys = usageOf(others, 0, 0);
      return { ...stats, top: top.map((row) => this.#keyStatsOf(row, sizeOf)), otherKeys };
    });
  }

  /** Sums the calls of individually metered keys by partition, in one pass over the keys. */
  callsByPartition(partitionCount: number): readonly number[] {
    const counts = new Array<number>(partitionCount).fill(0);
    for (const row of this.#rowOf.values()) {
      counts[this.#partitions[row]!]! += this.#rows[row * width + calls]!;
    }
    return counts;
  }

  #keyStatsOf(row: number, sizeOf: SizeOf): KeyStats {
    const name = this.#names[row]!;
    const size = sizeOf(this.#partitions[row]!, name);
    return { key: splitEntityName(name).key, ...usageOf(this.#rows, row * width, size) };
  }

  /** Inserts a row into `top`, a list sorted by usage, and keeps at most `count` entries. */
  #offer(top: number[], row: number, count: number): void {
    if (top.length === count && this.#compare(row, top[count - 1]!) > 0) return;
    let low = 0;
    let high = top.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#compare(row, top[middle]!) < 0) high = middle;
      else low = middle + 1;
    }
    top.splice(low, 0, row);
    if (top.length > count) top.pop();
  }

  /** Orders two rows of counters, the most used first: by CPU time, then by calls, then by name. */
  #compare(a: number, b: number): number {
    const rows = this.#rows;
    const byUse =
      rows[b * width + cpuMs]! - rows[a * width + cpuMs]! ||
      rows[b * width + calls]! - rows[a * width + calls]!;
    return byUse || (this.#names[a]! < this.#names[b]! ? -1 : 1);
  }

  /** Returns the offset of the entity's row of counters, and allocates the row if needed. */
  #placeOf(address: EntityAddress): number {
    if (address.meterGeneration !== this.#generation) this.#find(address);
    return address.meterPlace;
  }

  #find(address: EntityAddress): void {
    const row = this.#rowOf.get(address.name) ?? this.#add(address);
    address.meterPlace = row * width;
    address.meterGeneration = this.#generation;
  }

  #add({ name, functionName, partition }: EntityAddress): number {
    if (this.#rowOf.size >= this.#rowsMax) this.#fold();
    const row = this.#freeRows.pop() ?? this.#names.length;
    if (row * width === this.#rows.length) this.#grow();
    this.#names[row] = name;
    this.#partitions[row] = partition;
    this.#rowOf.set(name, row);
    this.#rows[row * width + functionId] = this.#functionIdOf(functionName);
    return row;
  }

  #grow(): void {
    const rows = new Float64Array(this.#rows.length * 2);
    rows.set(this.#rows);
    this.#rows = rows;
  }

  /** Frees the least used half of the rows, and adds their counters to their functions' totals. */
  #fold(): void {
    const rows = this.#rows;
    const count = this.#names.length;
    const useOf = (row: number): number =>
      rows[row * width + cpuMs]! + rows[row * width + calls]! * callMs;
    for (const row of leastUsed(count, Math.ceil(count / 2), useOf)) {
      const at = row * width;
      addTo(this.#others[rows[at + functionId]!]!, rows, at);
      rows.fill(0, at, at + width);
      this.#rowOf.delete(this.#names[row]!);
      this.#names[row] = undefined;
      this.#freeRows.push(row);
    }
    this.#generation += 1;
  }

  #functionIdOf(name: string): number {
    const known = this.#functionIds.get(name);
    if (known !== undefined) return known;
    const id = this.#functionIds.size;
    this.#functionIds.set(name, id);
    this.#others.push(new Float64Array(width));
    return id;
  }
}

/** Accumulates one function's usage during a pass over all keys. */
class Reading {
  keyCount = 0;
  stateBytes = 0;
  readonly sums = new Float64Array(width);
  /** The row numbers of the function's most used keys, highest first. */
  readonly top: number[] = [];
}

function addTo(sums: Float64Array, rows: Float64Array, at: number): void {
  for (const column of counters) sums[column]! += rows[at + column]!;
}

function usageOf(rows: Float64Array, at: number, stateBytes: number): Usage {
  return {
    calls: rows[at + calls]!,
    failures: rows[at + failures]!,
    cpuMs: rows[at + cpuMs]!,
    bytesIn: rows[at + bytesIn]!,
    bytesOut: rows[at + bytesOut]!,
    stateBytes,
  };
}
