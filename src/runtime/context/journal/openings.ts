/** Decides how the next run begins, from how this one has ended. */
import { hash53 } from "../../../codec/hash53.ts";
import type { EntityName } from "../../../model/ids.ts";
import type { Turn } from "../../turns/turn.ts";
import { firstReadings } from "./draws.ts";
import { unmadeCalls, unseen, type Journal } from "./journal.ts";
import {
  emptyScript,
  followsDraw,
  handlerOf,
  idOfStep,
  labelOf,
  mayStand,
  type Opening,
  type Retry,
  type Script,
  type Step,
} from "./step.ts";
import { repeatsPerEpoch } from "./step-names.ts";
import { failedAt, lastingOf, undosOf, unfinishedOf } from "./undos.ts";

/** The next run continues this one, up to its last effect. */
export function afterInterruption(journal: Journal, stallCount = 0): Opening {
  const { script, opening, isBehind } = journal;
  const last = script.steps.findLast(({ effect }) => effect !== "none");
  const cut = upTo(script, last);
  // A note of version 0.7.0 has draws for calls that it does not list, and this run may not have got to.
  const { seed, readings } = isBehind && journal.hasEarlierIds ? script : cut;
  return { ...opening, script: { ...cut, seed, readings }, isComplete: !isBehind, stallCount };
}

/**
 * The next run is a retry, unless it must first finish an undo.
 * @param isRefusal whether the handler has chosen to fail, rather than thrown
 */
export function afterFailure(turn: Turn, journal: Journal, isRefusal: boolean): Opening {
  const at = journal.hasReturned ? Infinity : failedAt(journal.made, isRefusal);
  const undos = undosOf(madeCalls(journal), at);
  const unfinished = new Set(unfinishedOf(undos));
  if (unfinished.size === 0) {
    const undone = new Set(undos.map(({ key }) => key));
    return retrying(journal, retryOf(turn, journal, at, undone));
  }
  const { script } = journal;
  const steps = script.steps.map((step) => (unfinished.has(step) ? unseen(step) : step));
  const last = steps.findLast(({ effect }) => effect !== "none");
  return {
    ...afterInterruption(journal),
    script: upTo({ ...script, steps }, last),
    isUndoing: true,
  };
}

/** The next run repeats the draws of the failed run, because the new ones would change its effects. */
export function withOldDraws(journal: Journal): Opening {
  const retry = journal.opening.retry!;
  const expected = new Set(retry.expected.map(idOfStep));
  const standing = [...unmadeCalls(journal), ...madeCalls(journal)];
  const others = standing.filter((step) => !expected.has(idOfStep(step)));
  const opening = retrying(journal, { ...retry, others, fallback: undefined });
  return { ...opening, script: retry.fallback! };
}

/**
 * Returns how a retry that has returned must begin again, if it has counted on an effect that was undone
 * after all. That is so if the same code has made only the first of the failed run's calls to a key.
 */
export function afterLateUndo(turn: Turn, journal: Journal): Opening | undefined {
  const missing = journal.missing?.all.filter(({ effect }) => effect === "certain") ?? [];
  if (missing.length === 0 || journal.opening.retry!.code !== codeOf(turn)) return undefined;
  const calls = journal.made.filter(({ step }) => mayStand(step));
  const repeated = new Set(calls.flatMap(({ step, isRepeated }) => (isRepeated ? step.key : [])));
  for (const { step, isRepeated } of calls) if (!isRepeated) repeated.delete(step.key);
  const undos = missing.filter(({ key }) => repeated.has(key));
  if (undos.length === 0) return undefined;
  const retry = retryOf(turn, journal, Infinity, new Set(undos.map(({ key }) => key)));
  const gone = new Set(undos.map(idOfStep));
  const expected = retry.expected.filter((step) => !gone.has(idOfStep(step)));
  return retrying(journal, { ...retry, expected });
}

/** The next run begins as if it were the first. */
export function afterNoEffect(journal: Journal): Opening {
  const { retry } = journal.opening;
  return retrying(journal, retry && { ...retry, fallback: undefined });
}

function retrying({ isBehind }: Journal, retry: Retry | undefined): Opening {
  return { script: emptyScript, retry, isComplete: !isBehind, isUndoing: false, stallCount: 0 };
}

function retryOf(
  turn: Turn,
  journal: Journal,
  failedAt: number,
  undone: ReadonlySet<EntityName>,
): Retry {
  const before = journal.opening.retry;
  const made = madeCalls(journal).filter(({ key }) => !undone.has(key));
  const succeeded = new Set(made.filter(({ effect }) => effect === "certain").map(labelOf));
  // A retry is given the call that has succeeded, and so never gets to the tries before it.
  const isExpected = (step: Step): boolean =>
    step.madeAt < failedAt && (step.effect === "certain" || !succeeded.has(labelOf(step)));
  const unmade = unmadeCalls(journal);
  const wasOther = new Set(before?.others.map(idOfStep));
  const carried = unmade.filter((step) => !wasOther.has(idOfStep(step)));
  const expected = made.filter(isExpected);
  const epochs = new Map(before?.epochs);
  for (const key of undone) epochs.set(key, (epochs.get(key) ?? 0) + 1);
  const tried = journal.made.flatMap(({ step }) =>
    step.kind === "call" && (step.effect === "none" || undone.has(step.key)) ? handlerOf(step) : [],
  );
  return {
    expected: [...expected, ...carried],
    others: [
      ...made.filter((step) => !isExpected(step)),
      ...unmade.filter((step) => wasOther.has(idOfStep(step))),
    ],
    epochs,
    fallback: fallbackOf(journal, made, unmade, undone),
    tried: [...new Set([...tried, ...(carried.length > 0 ? (before?.tried ?? []) : [])])],
    isExplained: failedAt < Infinity,
    code: codeOf(turn),
  };
}

/**
 * Returns the failed run up to its last standing effect that came after a draw. The calls that a retry
 * makes anew keep their place in it, but lose their answers.
 */
function fallbackOf(
  journal: Journal,
  made: readonly Step[],
  unmade: readonly Step[],
  undone: ReadonlySet<EntityName>,
): Script | undefined {
  // A run that has failed before it got to such an effect keeps the script that led there.
  const earlier = unmade.some(followsDraw) ? journal.opening.retry?.fallback : undefined;
  const needed = new Set([...made, ...unmade].filter(followsDraw));
  const { script } = journal;
  const last = script.steps.findLast((step) => needed.has(step));
  const whole = earlier ?? (last && upTo(script, last));
  if (whole === undefined) return undefined;
  const lasting = new Set(lastingOf(journal.made).map(({ step }) => idOfStep(step)));
  const steps = whole.steps.map((step): Step => {
    if (step.kind !== "call") return step;
    if (undone.has(step.key))
      return { ...step, repeat: step.repeat + repeatsPerEpoch, effect: "none", answer: undefined };
    const isLive = step.effect !== "certain" && lasting.has(idOfStep(step));
    return isLive ? { ...step, answer: undefined } : step;
  });
  return { ...whole, steps };
}

/** Cuts a script off at the moment when the step `last` was made. */
function upTo({ steps, seed, readings }: Script, last: Step | undefined): Script {
  if (last === undefined) return emptyScript;
  const before = steps.filter(({ madeAt }) => madeAt <= last.madeAt);
  return {
    steps: before.map((step) =>
      step.seenAt > 0 && step.seenAt < last.madeAt ? step : unseen(step),
    ),
    seed: before.some(({ hadRandom }) => hadRandom) ? seed : undefined,
    readings: firstReadings(
      readings,
      before.reduce((most, { readingCount }) => Math.max(most, readingCount), 0),
    ),
  };
}

function madeCalls({ made }: Journal): Step[] {
  return made.map(({ step }) => step).filter(mayStand);
}

function codeOf({ operation }: Turn): number {
  return hash53(String(operation.run));
}
