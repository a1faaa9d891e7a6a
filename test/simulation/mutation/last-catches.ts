/**
 * The seed that last caught each mutant. It is only a hint: after a change to the source the seed
 * still draws the same kind of cluster, but its run may take another course.
 */
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";

const file = path.join(import.meta.dirname, "last-catches.json");

export function lastCatches(): Readonly<Record<string, number>> {
  return JSON.parse(readFileSync(file, "utf8")) as Record<string, number>;
}

export function recordCatch(name: string, seed: number): void {
  const seeds = { ...lastCatches(), [name]: seed };
  writeFileSync(file, `${JSON.stringify(seeds, Object.keys(seeds).sort(), 2)}\n`);
}
