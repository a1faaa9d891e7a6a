/** The promises that depend on who holds a lock. */
import { isChange, type Run, type World } from "./world.ts";

/** Repeats the answered calls of an attempt as if it ran alone, and compares what they have seen. */
export function runAlone(world: World, run: Run): void {
  for (const { name, verb, keys, seen } of run.answered) {
    for (const [index, at] of keys.entries()) {
      if (!run.slept.includes(name))
        world.problem ??= differenceOf(world, `${name} sees`, at, seen[index]!);
      if (isChange(verb)) world.serial[at]!.push(name);
    }
  }
}

/** Judges a world that has had the time to come to rest. */
export function problemOf(world: World): string | null {
  const { keys, runs } = world;
  const isLocked = keys.some(({ intent, branches }) => intent !== null || branches.length > 0);
  if (isLocked || runs.some(({ isDecided }) => !isDecided))
    return "X3 every transaction ends, and no key stays locked";
  if (runs.filter(({ foundNothing }) => foundNothing).length > 1)
    return "X8 of the transactions that search and add a match, at most one finds nothing";
  for (const [at, { state }] of keys.entries())
    world.problem ??= differenceOf(world, "the end leaves", at, state);
  return world.problem;
}

function differenceOf(world: World, who: string, at: number, state: readonly string[]) {
  const serial = world.serial[at]!;
  if (state.join() === serial.join()) return null;
  const difference = `${who} [${state.join()}] on key ${at} instead of [${serial.join()}]`;
  return world.runs.some(({ abandoned }) => abandoned.some((name) => state.includes(name)))
    ? `X7 an abandoned call has no effect, but ${difference}`
    : `X2 the history is strictly serializable, but ${difference}`;
}
