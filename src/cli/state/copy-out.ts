/** Writes a cluster's keys to a file or to standard output, and shows the progress. */
import { once } from "node:events";
import { Progress } from "../progress.ts";
import type { Terminal } from "../terminal.ts";
import type { Cluster } from "./cluster.ts";
import { readCluster, type Wanted } from "./read-cluster.ts";

export interface Copying {
  readonly cluster: Cluster;
  readonly terminal: Terminal;
  readonly wanted: Wanted;
  /** Writes a chunk of output, which always consists of complete lines. */
  readonly write: (lines: Buffer) => Promise<void>;
}

/** Writes out the wanted keys, and returns their number. */
export async function copyOut({ cluster, terminal, wanted, write }: Copying): Promise<number> {
  const { partitionCount } = cluster;
  const progress = new Progress(terminal, wanted.partition / partitionCount);
  let keys = 0;
  for await (const { lines, doneCount } of readCluster(cluster, wanted)) {
    if (lines.length > 0) await write(lines);
    keys += countLines(lines);
    progress.show(keys, doneCount / partitionCount);
  }
  return keys;
}

/** Writes to standard output, and waits if its buffer is full. */
export async function writeToStandardOutput(lines: Buffer): Promise<void> {
  if (!process.stdout.write(lines)) await once(process.stdout, "drain");
}

export function keysOf(count: number): string {
  return `${count.toLocaleString("en-US")} ${count === 1 ? "key" : "keys"}`;
}

function countLines(lines: Buffer): number {
  let count = 0;
  for (let at = lines.indexOf("\n"); at >= 0; at = lines.indexOf("\n", at + 1)) count += 1;
  return count;
}
