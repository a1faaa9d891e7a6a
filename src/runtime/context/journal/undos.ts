/**
 * Works out where a run has failed, and which of its effects it has undone afterward. A handler does not
 * say so, and this goes by the outcomes that it has seen.
 */
import { decodeValue } from "../../../codec/value-bytes.ts";
import type { Journal, MadeStep } from "./journal.ts";
import { errorOf, handlerOf, labelOf, mayStand, targetOf, type Step } from "./step.ts";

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
  const noes = isRefusal ? noesOf(made, lasting) : [];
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

/**
 * Returns the answers that may have led to a refusal. An answer is routine if the handler has had such
 * an answer before and gone on to an effect, or is still polling.
 */
function noesOf(made: readonly MadeStep[], lasting: readonly MadeStep[]): MadeStep[] {
  const steps = made.map(({ step }) => step);
  const routine = new Set(
    steps.filter(({ kind, seenAt }) => kind === "call" && seenAt === 0).map(handlerOf),
  );
  const passed = new Set<string>();
  const sinceEffect: string[] = [];
  for (const step of steps) {
    if (mayStand(step)) for (const handler of sinceEffect.splice(0)) passed.add(handler);
    if (!isAnswer(step)) continue;
    if (passed.has(handlerOf(step))) routine.add(handlerOf(step));
    sinceEffect.push(handlerOf(step));
  }
  return lasting.filter(({ step }) => isAnswer(step) && !routine.has(handlerOf(step)));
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
  const answer = step.answer as Uint8Array;
  return isAnswer(step) && (answer.length === 0 || Boolean(decodeValue(answer)));
}

/** Whether a call has returned without changing anything. */
function isAnswer({ kind, effect, answer }: Step): boolean {
  return kind === "call" && effect === "none" && ArrayBuffer.isView(answer);
}

/** Returns when the last setback was seen, or else the first of those that were under way together with it. */
function firstOfLast(setbacks: readonly MadeStep[]): number | undefined {
  const steps = setbacks.map(({ step }) => step).sort((a, b) => b.seenAt - a.seenAt);
  return steps.findLast(({ seenAt }) => seenAt > steps[0]!.madeAt)?.seenAt;
}

/** Returns the calls that came after the failure, on keys that the run had changed before it. */
export function undosOf({ made }: Journal, failedAt: number): Step[] {
  const steps = made.map(({ step }) => step);
  const calls = steps.filter(mayStand);
  const before = calls.filter(({ madeAt }) => madeAt < failedAt);
  const after = calls.filter(({ madeAt }) => madeAt > failedAt);
  const changed = new Set(before.map(({ key }) => key));
  const [labels, targets] = [new Set(before.map(labelOf)), new Set(before.map(targetOf))];
  // A loop has gone on if what has failed on one key has succeeded on a further one.
  const failed = steps.find(({ seenAt }) => seenAt === failedAt);
  const next = after.find((step) => !changed.has(step.key) && isAlike(step, failed));
  const goesOn = (step: Step): boolean =>
    next !== undefined && (step.madeAt > next.madeAt || !isAlike(step, next));
  const isRepetition = (step: Step): boolean =>
    labels.has(labelOf(step)) || (targets.has(targetOf(step)) && goesOn(step));
  return after.filter((step) => changed.has(step.key) && !isRepetition(step));
}

function isAlike(step: Step, other: Step | undefined): boolean {
  return other !== undefined && handlerOf(step) === handlerOf(other);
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
