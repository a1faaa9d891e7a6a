/** Decides how the next run begins, from how this one has ended. */
import type { EntityName } from "../../../model/ids.ts";
import { firstReadings } from "./draws.ts";
import { unmadeCalls, unseen, type Journal } from "./journal.ts";
import {
  emptyScript,
  followsDraw,
  handlerOf,
  idOfStep,
  isBinding,
  labelOf,
  mayStand,
  targetOf,
  type Opening,
  type Retry,
  type Script,
  type Step,
} from "./step.ts";
import { repeatsPerEpoch } from "./step-names.ts";
import { failedAt, isRead, lastingOf, thrownStepOf, undosOf, unfinishedOf } from "./undos.ts";

/** The next run continues this one, up to its last effect. */
export function afterInterruption(journal: Journal, stallCount = 0): Opening {
  const { script, opening, isBehind } = journal;
  const last = script.steps.findLast(isReplayedUpTo);
  const cut = upTo(script, last);
  // A note of version 0.7.0 has draws for calls that it does not list, and this run may not have got to.
  const { seed, readings } = isBehind && journal.hasEarlierIds ? script : cut;
  return { ...opening, script: { ...cut, seed, readings }, isComplete: !isBehind, stallCount };
}

/**
 * Returns how a run must begin again if it has replayed too far: the call that it has replayed up to was
 * the last that might have been an effect, and its key has just ruled that out.
 */
export function afterRulingOut(journal: Journal, step: Step): Opening | undefined {
  const { opening, script } = journal;
  if (isReplayedUpTo(step) || opening.isUndoing || journal.hasOldDraws) return undefined;
  const replayed = opening.script.steps;
  const last = script.steps.findLast(isReplayedUpTo);
  const lastAt = last?.madeAt ?? 0;
  if (lastAt > step.madeAt || !replayed.includes(step)) return undefined;
  const hasAnswer = replayed.some(
    (one) => one.kind === "call" && one.madeAt > lastAt && one !== step,
  );
  if (!hasAnswer && drawsBefore(step) === drawsBefore(last)) return undefined;
  return { ...opening, script: upTo(script, last), isComplete: true };
}

function isReplayedUpTo({ effect, pinsDraws }: Step): boolean {
  return effect !== "none" || pinsDraws;
}

function drawsBefore(step: Step | undefined): number {
  return step === undefined ? 0 : step.readingCount + (step.hadRandom ? 1 : 0);
}

/**
 * The next run is a retry, unless it must first finish an undo.
 * @param isRefusal whether the handler has chosen to fail, rather than thrown
 */
export function afterFailure(journal: Journal, isRefusal: boolean): Opening {
  const at = journal.hasReturned ? Infinity : failedAt(journal, isRefusal);
  const undos = undosOf(journal, at);
  const unfinished = new Set(unfinishedOf(undos));
  if (unfinished.size === 0) {
    const undone = new Set(undos.map(({ key }) => key));
    return retrying(journal, retryOf(journal, at, undone));
  }
  const { script } = journal;
  const steps = script.steps.map((step) => (unfinished.has(step) ? unseen(step) : step));
  const last = steps.findLast(isReplayedUpTo);
  return {
    ...afterInterruption(journal),
    script: upTo({ ...script, steps }, last),
    isUndoing: true,
  };
}

/**
 * The next run repeats the draws of the failed run, because the new ones would change its effects. If that
 * has not helped, a new answer has led the handler another way, and it gets the old answers too.
 */
export function withOldDraws(journal: Journal): Opening {
  const retry = journal.opening.retry!;
  const expected = new Set(retry.expected.map(idOfStep));
  const standing = [...unmadeCalls(journal), ...madeCalls(journal)];
  const others = standing.filter((step) => !expected.has(idOfStep(step)));
  const fallbackLevel = retry.fallbackLevel + 1;
  const opening = retrying(journal, { ...retry, others, fallbackLevel });
  const script = retry.fallback!;
  return { ...opening, script: fallbackLevel === 1 ? withoutAnswers(script) : script };
}

/** Drops the answers that changed nothing, apart from those of a poll that ended with a binding call. */
function withoutAnswers(script: Script): Script {
  const effects = script.steps.filter(isBinding);
  const endedAt = new Map(effects.map((step) => [targetOf(step), step.madeAt]));
  const isLive = (step: Step): boolean =>
    step.effect === "none" && (endedAt.get(targetOf(step)) ?? 0) <= step.madeAt;
  const steps = script.steps.map((step) => (isLive(step) ? { ...step, answer: undefined } : step));
  return { ...script, steps };
}

/**
 * Returns how a retry that has returned must begin again, if it has counted on an effect that was undone
 * after all. That is so if it has made only the first of the failed run's calls to a key.
 */
export function afterLateUndo(journal: Journal): Opening | undefined {
  const missing = journal.missing?.all.filter(({ effect }) => effect === "certain") ?? [];
  if (missing.length === 0) return undefined;
  const calls = journal.made.filter(({ step }) => mayStand(step));
  const repeated = new Set(calls.flatMap(({ step, isRepeated }) => (isRepeated ? step.key : [])));
  for (const { step, isRepeated } of calls) if (!isRepeated) repeated.delete(step.key);
  const undos = missing.filter(({ key }) => repeated.has(key));
  if (undos.length === 0) return undefined;
  const undone = new Set(undos.map(({ key }) => key));
  const retry = retryOf(journal, Infinity, undone);
  // The next run is to do what this one has done, and nothing else is expected of it.
  const made = new Set(calls.map(({ step }) => idOfStep(step)));
  const gone = new Set(undos.map(idOfStep));
  const unmade = retry.expected.filter((step) => !made.has(idOfStep(step)));
  return {
    ...retrying(journal, {
      ...retry,
      expected: retry.expected.filter((step) => made.has(idOfStep(step))),
      others: [...retry.others, ...unmade.filter((step) => !gone.has(idOfStep(step)))],
      fallback: undefined,
    }),
    script: asRetried(journal, journal.script, Infinity, undone),
  };
}

/**
 * Gives new names, and so new ids, to the calls that have changed nothing. An operator's retry must get past
 * an outside service that remembers its refusal of an id.
 */
export function forOperator(journal: Journal, opening: Opening): Opening {
  const { retry } = opening;
  if (retry === undefined || opening.isUndoing) return opening;
  const inVain = (step: Step): boolean => step.kind === "call" && step.effect === "none";
  const keys = new Set(journal.made.flatMap(({ step }) => (inVain(step) ? step.key : [])));
  const epochs = new Map(retry.epochs);
  for (const key of keys) epochs.set(key, (epochs.get(key) ?? 0) + 1);
  const renamed = (step: Step): Step =>
    inVain(step) && keys.has(step.key) ? { ...step, repeat: step.repeat + repeatsPerEpoch } : step;
  const fallback = retry.fallback && {
    ...retry.fallback,
    steps: retry.fallback.steps.map(renamed),
  };
  const others = retry.others.filter(mayStand);
  return { ...opening, retry: { ...retry, others, epochs, fallback } };
}

/** The next run begins as if it were the first, unless a call has pinned its draws. */
export function afterNoEffect(journal: Journal): Opening {
  if (journal.made.some(({ step }) => step.pinsDraws))
    return retrying(journal, retryOf(journal, Infinity, new Set()));
  const { retry } = journal.opening;
  return retrying(journal, retry && { ...retry, fallback: undefined });
}

function retrying({ isBehind }: Journal, retry: Retry | undefined): Opening {
  return { script: emptyScript, retry, isComplete: !isBehind, isUndoing: false, stallCount: 0 };
}

function retryOf(journal: Journal, failedAt: number, undone: ReadonlySet<EntityName>): Retry {
  const before = journal.opening.retry;
  const made = madeCalls(journal).filter(({ key }) => !undone.has(key));
  const succeeded = new Set(made.filter(({ effect }) => effect === "certain").map(labelOf));
  const thrown = thrownStepOf(journal);
  const expectedUntil = thrown?.seenAt ?? failedAt;
  // A retry is given the call that has succeeded, and so never gets to the tries before it.
  const isExpected = (step: Step): boolean =>
    mayStand(step) &&
    step.madeAt < expectedUntil &&
    (step.effect === "certain" || !succeeded.has(labelOf(step)));
  const unmade = unmadeCalls(journal);
  const wasOther = new Set(before?.others.map(idOfStep));
  const mayNeedNewTime = journal.hasOldDraws && thrown === undefined;
  // If the old time has not led to a call either, then the new time was not the reason.
  const isCarried = (step: Step): boolean =>
    mayStand(step) && !wasOther.has(idOfStep(step)) && (step.hadRandom || !mayNeedNewTime);
  const carried = unmade.filter(isCarried);
  const expected = made.filter(isExpected);
  const fallback = fallbackOf(journal, made, unmade);
  const epochs = new Map(before?.epochs);
  for (const key of undone) epochs.set(key, (epochs.get(key) ?? 0) + 1);
  const tried = journal.made.flatMap(({ step }) => (isRead(step) ? handlerOf(step) : []));
  return {
    expected: [...expected, ...carried],
    others: [
      ...made.filter((step) => !isExpected(step)),
      ...unmade.filter((step) => !isCarried(step)),
    ],
    epochs,
    fallback: fallback && asRetried(journal, fallback, failedAt, undone),
    fallbackLevel: 0,
    tried: [...new Set([...tried, ...(carried.length > 0 ? (before?.tried ?? []) : [])])],
    isExplained: failedAt < Infinity,
    mayNeedNewTime,
  };
}

/** Returns the failed run up to its last standing effect that came after a draw. */
function fallbackOf(
  { script, opening, hasOldDraws, hasNewEffects }: Journal,
  made: readonly Step[],
  unmade: readonly Step[],
): Script | undefined {
  // A run that has failed before it got to such an effect keeps the script that led there.
  const isShorter = unmade.some(followsDraw) && !hasOldDraws && !hasNewEffects;
  const earlier = isShorter ? opening.retry?.fallback : undefined;
  const needed = new Set([...made, ...unmade].filter(followsDraw));
  const last = script.steps.findLast((step) => needed.has(step));
  return earlier ?? (last && upTo(script, last));
}

/** The calls that a retry must make anew keep their place in a script, but lose their answers. */
function asRetried(
  journal: Journal,
  script: Script,
  failedAt: number,
  undone: ReadonlySet<EntityName>,
): Script {
  const failures = lastingOf(journal.made).filter(
    ({ step, hasFailed }) => hasFailed || step.seenAt === failedAt,
  );
  const failed = new Set(failures.map(({ step }) => idOfStep(step)));
  const steps = script.steps.map((step): Step => {
    if (step.kind === "call" && undone.has(step.key))
      return { ...step, repeat: step.repeat + repeatsPerEpoch, effect: "none", answer: undefined };
    const isLive = step.effect !== "certain" && failed.has(idOfStep(step));
    return isLive ? { ...step, answer: undefined } : step;
  });
  return { ...script, steps };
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
  return made.map(({ step }) => step).filter(isBinding);
}
