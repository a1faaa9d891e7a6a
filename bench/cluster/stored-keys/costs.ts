/** What work costs this process, and what the same data would cost as JSON in a file. */
import { closeSync, openSync, readFileSync, readSync, writeSync } from "node:fs";
import path from "node:path";
import { ownFolder } from "../../lib/own-folder.ts";
import { median } from "../../lib/statistics.ts";

export interface Cost {
  /** The processor time of all threads, in microseconds. */
  readonly us: number;
  readonly elapsedUs: number;
  /** Only Linux reports this. Elsewhere it is `NaN`. */
  readonly writtenBytes: number;
}

const fileBytes = 4e6;
const repetitions = 5;

/** Starts measuring. The returned function gives the cost so far, divided by a number of calls. */
export function startMeter(): (callCount?: number) => Cost {
  const [bytes, usage, startedAt] = [writtenBytes(), process.cpuUsage(), performance.now()];
  return (callCount = 1) => {
    const { user, system } = process.cpuUsage(usage);
    return {
      us: (user + system) / callCount,
      elapsedUs: (1_000 * (performance.now() - startedAt)) / callCount,
      writtenBytes: (writtenBytes() - bytes) / callCount,
    };
  };
}

/** The microseconds to read and parse a value. A change also serializes it and writes it back. */
export function jsonUs(value: unknown, access: "read" | "change"): number {
  const text = JSON.stringify(value);
  const count = Math.ceil(fileBytes / text.length);
  const file = openSync(path.join(ownFolder(), "values.json"), "w+");
  for (let index = 0; index < count; index++) writeSync(file, text);
  const times = Array.from({ length: repetitions }, () => {
    const cost = startMeter();
    for (let position = 0; position < count * text.length; position += text.length) {
      const bytes = Buffer.allocUnsafe(text.length);
      readSync(file, bytes, { position });
      const parsed: unknown = JSON.parse(bytes.toString());
      if (access === "change") writeSync(file, JSON.stringify(parsed), position);
    }
    return cost(count).us;
  });
  closeSync(file);
  return median(times);
}

function writtenBytes(): number {
  if (process.platform !== "linux") return NaN;
  return Number(/^wchar: (\d+)/m.exec(readFileSync("/proc/self/io", "utf8"))?.[1]);
}
