/**
 * How many processors this process can keep busy. `availableParallelism` of Node.js 20 counts the
 * processors it may run on, but ignores the CPU quota of Linux control groups, which limits
 * containers. Quotas apply on every level above the process too.
 *
 *   version 2   /proc/self/cgroup  0::/a/b               /sys/fs/cgroup/a/b/cpu.max      "150000 100000"
 *   version 1   /proc/self/cgroup  4:cpu,cpuacct:/a/b    /sys/fs/cgroup/cpu/a/b/cpu.cfs_quota_us, …_period_us
 *
 * In a container the path may be that of the host, with only the root mounted, so every readable
 * level counts.
 */
import { readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import path from "node:path";

export interface ProcessorSources {
  /** The number of processors before quotas apply. @default os.availableParallelism() */
  readonly available?: number;
  /**
   * The path of the file that lists this process's control groups.
   * @default "/proc/self/cgroup"
   */
  readonly groupsFile?: string;
  /** Where control groups are mounted. @default "/sys/fs/cgroup" */
  readonly mount?: string;
}

/** The number of processors that this process can keep busy, rounded down but at least 1. */
export function processorCount(sources: ProcessorSources = {}): number {
  const { groupsFile = "/proc/self/cgroup", mount = "/sys/fs/cgroup" } = sources;
  const quotas = (read(groupsFile) ?? "").split("\n").flatMap((line) => quotasOf(line, mount));
  const available = sources.available ?? availableParallelism();
  return Math.max(1, Math.floor(Math.min(available, ...quotas)));
}

/** The CPU quotas, in processors, of the control group in `line` and of its ancestors. */
function quotasOf(line: string, mount: string): readonly number[] {
  const [, controllers, group] = /^\d+:([^:]*):(\/.*)$/.exec(line) ?? [];
  if (controllers === undefined || group === undefined) return [];
  if (controllers === "") {
    return levelsOf(group).map((level) => {
      const [quota, period] = (read(path.join(mount, level, "cpu.max")) ?? "").split(" ");
      return processors(quota, period);
    });
  }
  if (!controllers.split(",").includes("cpu")) return [];
  return levelsOf(group).map((level) => {
    const folder = path.join(mount, "cpu", level);
    const quota = read(path.join(folder, "cpu.cfs_quota_us"));
    return processors(quota, read(path.join(folder, "cpu.cfs_period_us")));
  });
}

/** A control group's path and its ancestors, such as `/a/b`, `/a` and `/`. */
function levelsOf(group: string): readonly string[] {
  return group === "/" ? [group] : [group, ...levelsOf(path.dirname(group))];
}

/** Converts a CPU quota to processors. An unlimited quota ("max" or -1) gives `Infinity`. */
function processors(quota: string | undefined, period: string | undefined): number {
  const count = Number(quota) / Number(period);
  return count > 0 ? count : Infinity;
}

function read(file: string): string | undefined {
  try {
    return readFileSync(file, "utf8").trim();
  } catch {
    return undefined;
  }
}
