/** Which logs there are in the folder of a node, and by what names. */
import { dateText } from "../platform/date-text.ts";
import type { Folder } from "../platform/folder.ts";
import { firstGroupOf, partEnding } from "./format.ts";
import type { SegmentFile } from "./replay.ts";

/** `log-3` is a log; `log-4.part` one that is not complete, and counts for nothing. */
const logName = /^log-(\d+)(\.part)?$/;

export interface LogFolders {
  /** The log that counts: of several the newest, which has replaced the others. */
  readonly current: string | undefined;
  /** What may be removed. */
  readonly leftovers: readonly string[];
  /** For a new one. */
  readonly unused: string;
  /** For a log that is put aside at this time. */
  asideName(wallNow: number): string;
}

export async function findLogs(folder: Folder): Promise<LogFolders> {
  const names = new Set((await folder.list("")).map(({ name }) => name));
  const logs = [...names].filter((name) => logName.test(name));
  logs.sort((a, b) => numberOf(a) - numberOf(b));
  const current = logs.findLast((name) => !name.endsWith(partEnding));
  return {
    current,
    leftovers: logs.filter((name) => name !== current),
    unused: `log-${Math.max(0, ...logs.map(numberOf)) + 1}`,
    asideName(wallNow) {
      const first = `aside-${dateText(wallNow)}`;
      let name = first;
      for (let count = 2; names.has(name); count++) name = `${first}-${count}`;
      return name;
    },
  };
}

export function partOf(log: string): string {
  return log + partEnding;
}

function numberOf(name: string): number {
  return Number(logName.exec(name)?.[1]);
}

export async function removeLeftovers(folder: Folder, { leftovers }: LogFolders): Promise<void> {
  // The log that has replaced them may have its name only in memory.
  await folder.syncFolder("");
  for (const leftover of leftovers) await folder.remove(leftover);
}

/** Removes segments that a process had begun when it was killed. */
export async function removeUnnamed(folder: Folder, log: string): Promise<void> {
  for (const { name } of await folder.list(log)) {
    if (name.endsWith(partEnding)) await folder.remove(`${log}/${name}`);
  }
}

/** In order. */
export async function findSegments(folder: Folder, log: string): Promise<SegmentFile[]> {
  const segments: SegmentFile[] = [];
  for (const { name, bytes } of await folder.list(log)) {
    const firstGroup = firstGroupOf(name);
    if (firstGroup !== undefined) segments.push({ path: `${log}/${name}`, bytes, firstGroup });
  }
  return segments.sort((a, b) => a.firstGroup - b.firstGroup);
}
