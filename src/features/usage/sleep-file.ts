/** `sleep.json` in the data folder: what a node stored when it stopped, for its next process to bill. */
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import path from "node:path";
import type { BootId } from "../../model/ids.ts";

export interface Sleep {
  /** The process that stopped. */
  readonly boot: BootId;
  /** When it stopped, in milliseconds since the epoch. */
  readonly since: number;
  readonly stored: readonly (readonly [functionName: string, bytes: number])[];
}

const name = "sleep.json";

/** @throws if the file is there but unreadable or damaged */
export function readSleep(dataDir: string): Sleep | undefined {
  const file = path.join(dataDir, name);
  if (!existsSync(file)) return undefined;
  const sleep = JSON.parse(readFileSync(file, "utf8")) as Sleep;
  const numbers = [sleep.since, ...sleep.stored.map(([, bytes]) => bytes)];
  if (numbers.every((number) => Number.isFinite(number) && number > 0)) return sleep;
  throw new Error(`${file} is damaged`);
}

export function writeSleep(dataDir: string, sleep: Sleep): void {
  const file = path.join(dataDir, name);
  writeFileSync(`${file}.part`, JSON.stringify(sleep), { flush: true });
  renameSync(`${file}.part`, file);
}
