/** Finds and names the logs in a node's data folder. */
import { dateText } from "../platform/date-text.ts";
import type { Folder } from "../platform/folder.ts";
import { firstGroupOf, partEnding } from "./format.ts";
import type { SegmentFile } from "./replay.ts";

/**
 * Matches the name of a log, such as `log-3`, or of an incomplete one that is never read, such as
 * `log-4.part`.
 */
const logName = /^log-(\d+)(\.part)?$/;

export interface LogFolders {
  /** The name of the newest complete log, which has replaced any others. */
  readonly current: string | undefined;
  /** The names of replaced and incomplete logs, which may be removed. */
  readonly leftovers: readonly string[];
  /** A free name for a new log. */
  readonly unused: string;
  /** A free, dated name for a log that is set aside for inspection. */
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

export async function removeLeftovers(folder: Folder, leftovers: readonly string[]): Promise<void> {
  // Sync first: the rename of the log that replaced these may not be on disk yet.
  await folder.syncFolder("");
  for (const leftover of leftovers) await folder.remove(leftover);
}

/** Marks the current log as incomplete, so that the next reader deletes it and starts empty. */
export async function discardLog(folder: Folder): Promise<void> {
  const { current } = await findLogs(folder);
  if (current === undefined) return;
  // Sync the removal of older logs first, or one of them could count again after a crash.
  await folder.syncFolder("");
  await folder.rename(current, partOf(current));
  await folder.syncFolder("");
}

/** Renames the current log, so that the next reader starts empty. Returns its new name. */
export async function setLogAside(folder: Folder, wallNow: number): Promise<string> {
  const logs = await findLogs(folder);
  const name = logs.asideName(wallNow);
  await removeLeftovers(folder, logs.leftovers);
  await folder.syncFolder("");
  await folder.rename(logs.current!, name);
  await folder.syncFolder("");
  return name;
}

/** Deletes the partly created segment files that a killed process left in the log's folder. */
export async function removeUnnamed(folder: Folder, log: string): Promise<void> {
  for (const { name } of await folder.list(log)) {
    if (name.endsWith(partEnding)) await folder.remove(`${log}/${name}`);
  }
}

/** Lists the segment files of a log, oldest first. */
export async function findSegments(folder: Folder, log: string): Promise<SegmentFile[]> {
  const segments: SegmentFile[] = [];
  for (const { name, bytes } of await folder.list(log)) {
    const firstGroup = firstGroupOf(name);
    if (firstGroup !== undefined) segments.push({ path: `${log}/${name}`, bytes, firstGroup });
  }
  return segments.sort((a, b) => a.firstGroup - b.firstGroup);
}
