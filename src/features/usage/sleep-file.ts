/**
 * The file `sleep.json` in the data folder records how much state a node held when it stopped, so
 * that its next process can bill that storage.
 */
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import path from "node:path";
import { fileModes } from "../../platform/node/file-modes.ts";
import type { BootId } from "../../model/ids.ts";

export interface Sleep {
  /**
   * The boot id of the process that stopped, which tells it apart from other runs of the same node.
   */
  readonly boot: BootId;
  /** When the node stopped, in milliseconds since the epoch. */
  readonly since: number;
  readonly stored: readonly (readonly [functionName: string, bytes: number])[];
}

const name = "sleep.json";

/**
 * Reads the storage record that the node wrote when it last stopped, if any.
 * @throws if the file is unreadable or damaged
 */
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
  writeFileSync(`${file}.part`, JSON.stringify(sleep), { flush: true, mode: fileModes.file });
  renameSync(`${file}.part`, file);
}
