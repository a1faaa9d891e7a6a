/** Suits V8's garbage collector to a node, as far as a running process can. */
import { availableParallelism } from "node:os";
import { setFlagsFromString } from "node:v8";

/** With more cores than this, some are likely to be free for shortening a collection's pause. */
const fewCores = 4;

/**
 * Only the `latticework` command calls this, because the flags hold for the whole process. It does so
 * once its node runs: changed flags invalidate the code cache of Node.js, which a start needs.
 */
export function tuneCollector(): void {
  for (const flag of collectorFlags(process.execArgv, availableParallelism()))
    setFlagsFromString(flag);
}

/**
 * Returns the flags that turn off two features, unless the user has named them.
 * - After one burst, pretenuring puts the short-lived objects of all later calls into the old
 *   generation, where they keep what they refer to until a full collection.
 * - So little survives a young collection that helper threads mostly wait for each other.
 */
export function collectorFlags(given: readonly string[], coreCount: number): string[] {
  const named = given.join(" ").replaceAll("_", "-");
  const unwanted = ["allocation-site-pretenuring"];
  if (coreCount <= fewCores) unwanted.push("parallel-scavenge");
  return unwanted.filter((name) => !named.includes(name)).map((name) => `--no-${name}`);
}
