/** The steps of an attempt whose locks end with its handler, and whose changes then wait in lines (rules T13 and T14). */
import type { Switches } from "../exploration/model.ts";
import {
  answer,
  awaitIntent,
  lock,
  unlock,
  validate,
  waitInLine,
  type Plan,
  type Step,
} from "./steps.ts";
import { append, deciderOf, intentKeysOf, tipOf, type Program } from "./world.ts";

export function planInLines(program: Program, broken: Switches): Plan {
  const { keys, written } = program;
  const [root, decider] = [keys[0]!, deciderOf(program)];
  const each = (step: Step, all: readonly number[]) => all.map((at) => [step, at] as const);
  const others = intentKeysOf(program);
  const awaited = others.filter((at) => at !== root || !broken["decidesBeforeRootIsSafe"]);
  const read = keys.filter((at) => !written.includes(at));
  return [
    ...each(lock, keys),
    ...each(takePlace, written),
    ...each(store, others),
    ...each(awaitIntent, awaited),
    ...each(validate, read),
    [decide, decider],
    [answer, root],
  ];
}

const takePlace: Step = ({ primary, run }) => {
  if (!unlock(primary, run)) return "fails";
  primary.line.push(run.attempt);
  return "done";
};

/** Takes a step once the attempt is first in its line. */
const whenFirst =
  (step: Step): Step =>
  (place) => {
    const at = place.primary.line.indexOf(place.run.attempt);
    if (at < 0) return "fails";
    return at > 0 && !place.broken["passesInLine"] ? waitInLine(place) : step(place);
  };

const store = whenFirst(({ primary, run }) => {
  append(primary, { intent: run.attempt });
  return "done";
});

const decide = whenFirst(({ world, primary, run: { attempt } }) => {
  const { writes, decisions } = tipOf(primary);
  primary.line.splice(primary.line.indexOf(attempt), 1);
  world.released.push(attempt);
  append(primary, { writes: [...writes, `T${attempt}`], decisions: [...decisions, attempt] });
  return "done";
});
