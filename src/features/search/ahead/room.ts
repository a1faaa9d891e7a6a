/**
 * Decides whether memory has room for rows that no search needs yet. They give way before keys do,
 * which begins at 60 % (`runtime/partitions/memory-pressure-monitor.ts`).
 */
import type { Runtime } from "../../../runtime/feature.ts";

/** Such rows are built if live data then stays below the first share of memory, and dropped at the second. */
const shares = { build: 0.5, drop: 0.55 };
/** Rows take up to this many times the bytes that their table estimates. */
const heapPerByte = 1.7;

type Host = Pick<Runtime, "memory" | "platform">;

/** @param bytes the estimated size of the rows to be built, less that of rows just dropped */
export function hasRoom({ memory, platform }: Host, bytes: number): boolean {
  const share = memory.keptShare + (heapPerByte * bytes) / platform.heapBytesMax;
  return memory.level === "ample" && share <= shares.build;
}

export function mustGiveWay({ memory }: Host): boolean {
  return memory.level !== "ample" || memory.keptShare >= shares.drop;
}
