/**
 * Finds state of functions that a node does not define. Such state is kept, but cannot be used on
 * that node.
 */
import { codeFunction } from "../features/deploy/code-store.ts";
import { relayFunction } from "../features/events/messages.ts";
import { cursorFunction } from "../features/search/cursor-keys/key-store.ts";
import { claimFunction } from "../features/unique/claims.ts";
import { noop } from "../model/empty.ts";
import { splitEntityName } from "../model/ids.ts";
import { letOthersRun, withPauses } from "../platform/pause.ts";
import type { Replica } from "../replication/replica.ts";
import { limits } from "../replication/timing.ts";
import type { Entity } from "../state/entity.ts";
import type { NodeParts } from "./node-parts.ts";
import type { UndefinedFunction } from "./status.ts";

/** The names under which the cluster keeps its own keys. They have no definition. */
export const builtInFunctions = [relayFunction, codeFunction, claimFunction, cursorFunction];

type Counts = ReadonlyMap<string, number>;

/** The counts of a large partition, which are made in slices. */
interface Tally {
  counts: Counts;
  /** When the last count ended, or `Infinity` while one is under way. */
  countedAt: number;
  counting: Promise<void> | undefined;
}

/** A large partition is counted again if its counts are asked for and are older than this. */
const freshMs = 1_000;
const tallies = new WeakMap<Replica<Entity>, Tally>();

/**
 * Lists the functions for which this node has state but no definition, sorted by name. For a large
 * partition it takes the last counts, and begins the next.
 */
export function undefinedFunctionsOf(parts: NodeParts): readonly UndefinedFunction[] {
  const sums = new Map<string, number>();
  for (const replica of ledReplicas(parts)) {
    const counts = isLarge(replica) ? tallyOf(parts, replica).counts : countAtOnce(parts, replica);
    for (const [name, count] of counts) sums.set(name, (sums.get(name) ?? 0) + count);
  }
  return [...sums]
    .filter(([name]) => !parts.registry.has(name))
    .map(([name, entities]) => ({ name, entities }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** Resolves once `undefinedFunctionsOf` has fresh counts of all large partitions. */
export async function recountUndefinedFunctions(parts: NodeParts): Promise<void> {
  for (const replica of ledReplicas(parts).filter(isLarge)) await tallyOf(parts, replica).counting;
}

function ledReplicas({ partitions }: NodeParts): Replica<Entity>[] {
  const held = Array.from(partitions.held(), ([, replica]) => replica);
  return held.filter(({ role }) => role === "primary");
}

function isLarge({ entityCount }: Replica<Entity>): boolean {
  return entityCount > limits.sliceKeys;
}

function tallyOf(parts: NodeParts, replica: Replica<Entity>): Tally {
  const { platform } = parts.foundation;
  const tally = tallies.get(replica) ?? {
    counts: new Map(),
    countedAt: -Infinity,
    counting: undefined,
  };
  tallies.set(replica, tally);
  if (platform.clock.now() - tally.countedAt < freshMs) return tally;
  tally.countedAt = Infinity;
  tally.counting = withPauses(countSteps(parts, replica), () => letOthersRun(platform))
    .then((counts) => void (tally.counts = counts), noop)
    .finally(() => (tally.countedAt = platform.clock.now()));
  return tally;
}

function countAtOnce(parts: NodeParts, replica: Replica<Entity>): Counts {
  return countSteps(parts, replica).next().value!;
}

/** Counts the keys of undefined functions, and yields between slices. */
function* countSteps(
  { registry }: NodeParts,
  replica: Replica<Entity>,
): Generator<undefined, Counts> {
  const counts = new Map<string, number>();
  // The name prefix of the last defined function. Most entities share it, and are skipped quickly.
  let defined = "/";
  let visitedCount = 0;
  for (const name of [...replica.entityNames()]) {
    if (visitedCount > 0 && visitedCount % limits.sliceKeys === 0) yield;
    visitedCount += 1;
    if (name.startsWith(defined)) continue;
    const { functionName } = splitEntityName(name);
    if (registry.has(functionName) || builtInFunctions.includes(functionName))
      defined = `${functionName}/`;
    // A deleted key is remembered for a while.
    else if (replica.stateBytes(name) > 0)
      counts.set(functionName, (counts.get(functionName) ?? 0) + 1);
  }
  return counts;
}
