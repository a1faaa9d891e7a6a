/**
 * Works out where a run has failed, and which of its effects it has undone afterward. A handler does not
 * say so, and this goes by the outcomes that it has seen.
 */
import { decodeValue } from "../../../codec/value-bytes.ts";
import type { Journal, MadeStep } from "./journal.ts";
import { errorOf, mayStand, targetOf, type Step } from "./step.ts";

/**
 * Returns when the handler saw the outcome that explains its failure, or `Infinity` if none does.
 * @param isRefusal whether the handler has chosen to fail, rather than thrown
 */
export function failedAt(journal: Journal, isRefusal: boolean): number {
  const { made } = journal;
  const effects = made.map(({ step }) => step).filter((step) => mayStand(step) && step.seenAt > 0);
  const firstEffect = new Map(effects.toReversed().map((step) => [step.key, step]));
  const thrown = thrownStepOf(journal);
  // Only what the handler knew before it made the call whose error it has thrown can have led there.
  const lasting = lastingOf(made).filter(
    ({ step }) =>
      step.seenAt > 0 && (step === thrown || step.seenAt < (thrown?.madeAt ?? Infinity)),
  );
  const errors = lasting.filter(({ hasFailed }) => hasFailed);
  const polled = polledIn(made);
  const noes = lasting.filter(({ step }) => isNo(step, isRefusal) && !polled.has(targetOf(step)));
  // A setback at a key that the run has changed before may be that of an undo.
  const isForward = ({ step }: MadeStep): boolean =>
    (firstEffect.get(step.key)?.seenAt ?? Infinity) > step.madeAt;
  const [error, no] = [errors.filter(isForward), noes.filter(isForward)].map(firstOfLast);
  if (error === undefined || no === undefined)
    return error ?? no ?? firstOfLast(errors) ?? firstOfLast(noes) ?? Infinity;
  // The handler has got over an error if it went on to change a further key.
  const goesOn = [...firstEffect.values()].some(({ madeAt }) => madeAt > error && madeAt < no);
  return goesOn ? no : error;
}

/** Returns what the handler was still polling when it failed: it was asking again, or sleeping after an answer. */
function polledIn(made: readonly MadeStep[]): Set<string> {
  const open = made.map(({ step }) => step).filter(({ seenAt }) => seenAt === 0);
  const sleptAt = new Set(open.flatMap(({ kind, madeAt }) => (kind === "sleep" ? madeAt - 1 : [])));
  const answered = made.map(({ step }) => step).filter(({ seenAt }) => sleptAt.has(seenAt));
  return new Set([...open, ...answered].map(targetOf));
}

/** Leaves out the steps that the handler has tried again with success. */
export function lastingOf(made: readonly MadeStep[]): MadeStep[] {
  const successes = made.filter(isSuccess);
  const lastSuccess = new Map(successes.map(({ step }) => [targetOf(step), step.madeAt]));
  const lastAt = (step: Step): number => lastSuccess.get(targetOf(step)) ?? 0;
  return made.filter(({ step }) => step.seenAt === 0 || lastAt(step) < step.seenAt);
}

function isSuccess({ step, hasFailed }: MadeStep): boolean {
  return step.seenAt > 0 && !hasFailed && (step.kind !== "call" || mayStand(step));
}

/** Returns the call whose error the handler has thrown, if it has. */
export function thrownStepOf({ made, thrown }: Journal): Step | undefined {
  if (thrown === undefined) return undefined;
  return made.find(({ step }) => step.seenAt > 0 && errorOf(step) === thrown)?.step;
}

/** Whether a call has changed nothing, and has not said no either. */
export function isRead(step: Step): boolean {
  return isNo(step, true) && !isNo(step, false);
}

/** Whether an answer may have said no. Any answer that changed nothing may have led to a refusal. */
function isNo({ kind, effect, answer }: Step, isRefusal: boolean): boolean {
  if (kind !== "call" || effect !== "none" || !ArrayBuffer.isView(answer)) return false;
  return isRefusal || (answer.length > 0 && !decodeValue(answer));
}

/** Returns when the last setback was seen, or else the first of those that were under way together with it. */
function firstOfLast(setbacks: readonly MadeStep[]): number | undefined {
  const steps = setbacks.map(({ step }) => step).sort((a, b) => b.seenAt - a.seenAt);
  return steps.findLast(({ seenAt }) => seenAt > steps[0]!.madeAt)?.seenAt;
}

/** Returns the calls that came after the failure, on keys that the run had changed before it. */
export function undosOf(calls: readonly Step[], failedAt: number): Step[] {
  const changed = new Set(calls.flatMap(({ key, madeAt }) => (madeAt < failedAt ? key : [])));
  return calls.filter(({ key, madeAt }) => madeAt > failedAt && changed.has(key));
}

/** Returns the undos whose outcome is unknown, and that the handler has not repeated with success. */
export function unfinishedOf(undos: readonly Step[]): Step[] {
  const finishedAt = new Map<string, number>();
  for (const step of undos)
    if (step.effect === "certain") finishedAt.set(targetOf(step), step.madeAt);
  return undos.filter(
    (step) =>
      step.effect === "possible" &&
      errorOf(step)?.indeterminate !== false &&
      (finishedAt.get(targetOf(step)) ?? 0) < step.madeAt,
  );
}
