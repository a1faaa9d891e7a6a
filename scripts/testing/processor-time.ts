/** The processor time of test files. Unlike their duration, it does not grow with waiting. */
import { readFileSync } from "node:fs";

export interface FileTime {
  readonly file: string;
  readonly processorMs: number;
}

/** The file in the folder of notes to which every process appends its `FileTime`s as JSON lines. */
export const timesName = "times.jsonl";
const msPerLinuxTick = 10;

/** The time that this process has used. On Linux, it includes child processes that have ended. */
export function usedProcessorMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000 + (process.platform === "linux" ? childrenMs() : 0);
}

/** Reads `cutime` and `cstime`; see proc_pid_stat(5). The program's name may contain spaces. */
function childrenMs(): number {
  const stat = readFileSync("/proc/self/stat", "utf8");
  const [, user, system] = /^.*\)(?: \S+){13} (\d+) (\d+)/.exec(stat) ?? [];
  return (Number(user) + Number(system)) * msPerLinuxTick;
}

/** Adds up the times of each file, and returns the slowest first. */
export function slowestFirst(times: readonly FileTime[]): FileTime[] {
  const sums = new Map<string, number>();
  for (const { file, processorMs } of times) sums.set(file, (sums.get(file) ?? 0) + processorMs);
  return [...sums]
    .map(([file, processorMs]) => ({ file, processorMs }))
    .sort((a, b) => b.processorMs - a.processorMs);
}
