/** The order of an attempt's steps. */
import type { Switches } from "../exploration/model.ts";
import { planInLines } from "./lines.ts";
import {
  answer,
  awaitIntent,
  decide,
  lock,
  prepare,
  retry,
  seal,
  validate,
  type Plan,
  type Step,
} from "./steps.ts";
import {
  homeKeysOf,
  intentKeysOf,
  termOf,
  transactionOf,
  type Attempt,
  type Program,
  type World,
} from "./world.ts";

function planOf(program: Program, broken: Switches): Plan {
  if (program.decider !== undefined) return planInLines(program, broken);
  const { keys, written } = program;
  const root = keys[0]!;
  const each = (step: Step, all: readonly number[]) => all.map((at) => [step, at] as const);
  const others = intentKeysOf(program);
  const home = written.length > 0 ? homeKeysOf(program) : [];
  const read = keys.filter((at) => !written.includes(at) && !home.includes(at));
  const phases = [[...each(prepare, others), ...each(awaitIntent, others)], each(validate, read)];
  if (broken["validatesFirst"]) phases.reverse();
  return [...each(lock, keys), [seal, root], ...phases.flat(), [decide, root], [answer, root]];
}

/** Whether an attempt's decider, in the given term, may still decide it. */
export function isRunning(
  { runs, programs, keys }: World,
  attempt: Attempt,
  term: number,
): boolean {
  const [run, program] = [runs[transactionOf(attempt)]!, programs[transactionOf(attempt)]!];
  if (program.decider !== undefined) {
    const { locks, line } = keys[program.decider]!.primaries[term]!;
    return line.includes(attempt) || locks.some((held) => held.attempt === attempt);
  }
  const isUndecided = run.step < planOf(program, {}).length - 1;
  return run.attempt === attempt && run.terms[program.keys[0]!] === term && isUndecided;
}

/** Takes a transaction's next step. A new call reaches the primary of `age` terms ago. */
export function goOn(world: World, broken: Switches, transaction: number, age: number): boolean {
  const [run, program] = [world.runs[transaction]!, world.programs[transaction]!];
  const [step, at = 0] = planOf(program, broken)[run.step] ?? [];
  const key = world.keys[at]!;
  const term = run.terms[at] ?? termOf(key) - age;
  if (step === undefined || term < 0) return false;
  const end = step({ world, broken, program, run, at, key, term, primary: key.primaries[term]! });
  if (end === "fails") retry(world, run, broken);
  else if (end === "has run") run.step = planOf(program, broken).length - 1;
  else if (end === "done") run.step += 1;
  return end !== "waits";
}
