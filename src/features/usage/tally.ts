/** Usage counters, per function and principal. */
import type { UsageData } from "./usage-event.ts";

export type Counters = {
  -readonly [N in Exclude<keyof UsageData, "from" | "to" | "byteHours">]: UsageData[N];
};

export class Tally {
  /** One row of counters for each function and principal, in order of first use. */
  readonly rows: Counters[] = [];
  readonly #byFunction = new Map<string, Map<string, Counters>>();

  has(functionName: string, principal: string): boolean {
    return this.#byFunction.get(functionName)?.has(principal) === true;
  }

  of(functionName: string, principal: string): Counters {
    return this.#byFunction.get(functionName)?.get(principal) ?? this.#add(functionName, principal);
  }

  /**
   * Adds the counters of another tally's row. `storedBytes` is left out, because it is a gauge
   * rather than a counter.
   */
  add(row: Counters, principal = row.principal): void {
    const sum = this.of(row.function, principal);
    for (const name of ["calls", "failures", "cpuMs", "bytesIn", "bytesOut"] as const) {
      sum[name] += row[name];
    }
  }

  #add(functionName: string, principal: string): Counters {
    const row = {
      function: functionName,
      principal,
      calls: 0,
      failures: 0,
      cpuMs: 0,
      bytesIn: 0,
      bytesOut: 0,
      storedBytes: 0,
    };
    const principals = this.#byFunction.get(functionName) ?? new Map<string, Counters>();
    this.#byFunction.set(functionName, principals.set(principal, row));
    this.rows.push(row);
    return row;
  }
}
