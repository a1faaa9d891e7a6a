/** Reads the price list for `latticework usage`. Nodes know nothing about prices. */
import { checkOptions } from "../../definition/checks/options.ts";
import { readTextFile } from "../../platform/node/text-file.ts";
import { UsageError } from "../usage-error.ts";
import type { Amounts } from "./ledger.ts";

const price = {
  wanted: "a number from 0",
  accepts: (value: unknown): value is number => typeof value === "number" && value >= 0,
  default: 0,
};
const rules = {
  currency: {
    wanted: 'three letters, such as "EUR"',
    accepts: (value: unknown): value is string =>
      typeof value === "string" && /^[A-Z]{3}$/.test(value),
  },
  perMillionCalls: price,
  perCpuHour: price,
  perGbIn: price,
  perGbOut: price,
  perGbMonth: price,
};
const gigabyte = 1e9;
const hoursPerMonth = 730;

export type Prices = ReturnType<typeof checkOptions<typeof rules>>;

/**
 * Reads and validates a JSON price list.
 * @throws UsageError that says what is wrong with the file
 */
export function readPrices(file: string): Prices {
  try {
    const list: unknown = JSON.parse(readTextFile(file), normalized);
    return checkOptions("prices", list, rules, '{ "perMillionCalls": 0.2 }');
  } catch (error) {
    throw new UsageError(`${file} cannot be used: ${(error as Error).message}`);
  }
}

/** A JSON reviver for price lists that turns `"eur"` into `"EUR"` and `"0.2"` into `0.2`. */
function normalized(name: string, value: unknown): unknown {
  if (typeof value !== "string") return value;
  if (name === "currency") return value.toUpperCase();
  return /^\d*\.?\d+(e-\d+)?$/i.test(value) ? Number(value) : value;
}

export function costOf(amounts: Amounts, prices: Prices): number {
  return (
    (amounts.calls / 1e6) * prices.perMillionCalls +
    (amounts.cpuMs / 3_600_000) * prices.perCpuHour +
    (amounts.bytesIn / gigabyte) * prices.perGbIn +
    (amounts.bytesOut / gigabyte) * prices.perGbOut +
    (amounts.byteHours / gigabyte / hoursPerMonth) * prices.perGbMonth
  );
}
