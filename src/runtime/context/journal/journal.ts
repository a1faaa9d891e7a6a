/**
 * The journal of one run of a handler: what earlier runs of the same work have observed, and what this
 * one adds. `../README.md` has the rules.
 */
import { isCutShort, withDetails, type LatticeError } from "../../../model/error.ts";
import type { EntityName } from "../../../model/ids.ts";
import type { Random } from "../../../model/random.ts";
import type { Clock } from "../../../platform/platform.ts";
import type { EndedCall } from "../../../state/envelope/call-record.ts";
import type { AskEnd } from "../../turns/ports.ts";
import { Draws } from "./draws.ts";
import { MissingCalls } from "./missing-calls.ts";
import type { Note } from "./notes.ts";
import { OutcomeOrder, type Place, type RunningCode } from "./outcome-order.ts";
import { StepNames } from "./step-names.ts";
import {
  emptyScript,
  followsDraw,
  idOfStep,
  isBinding,
  mayStand,
  noDraws,
  type Opening,
  type Request,
  type Script,
  type Step,
} from "./step.ts";
import type { Storage } from "./storage.ts";

/** A larger result of an effect is not kept in the journal. A later run asks the callee for it again. */
const keptResultBytesMax = 256;

/** How the first run of any work begins. It cannot know that it is the first. */
const firstOpening: Opening = {
  script: emptyScript,
  retry: undefined,
  isComplete: false,
  isUndoing: false,
  stallCount: 0,
};

/** What a journal needs from its turn. */
export interface Run extends RunningCode {
  readonly isAsking: boolean;
  readonly clock: Pick<Clock, "now">;
  /** Whether an earlier run, which has left no note, may have a call on its way. */
  mayFollowLostRun(): boolean;
}

/** A step that this run has made. */
export class MadeStep {
  readonly step: Step;
  readonly place: Place;
  /** Whether an earlier run is known to have made it. */
  readonly isRepeated: boolean;
  /** Whether an earlier run may have made it, so that it may have taken effect whatever happens to this attempt. */
  readonly mayBeOld: boolean;
  /** Whether an earlier run may have seen it succeed, and gone on from there. */
  readonly mayBePassed: boolean;
  /** Whether the step has ended with an error, which only the journal of a `call` stores. */
  hasFailed = false;

  constructor(place: Place, isRepeated: boolean, mayBeOld: boolean, isBehind: boolean) {
    this.mayBePassed = mayBeOld && (isBehind || place.step.effect === "certain");
    this.step = place.step;
    this.place = place;
    this.isRepeated = isRepeated;
    this.mayBeOld = mayBeOld;
  }
}

/** Counts the calls that a run has made to one key, and those of them that have left no record. */
export interface KeyCounts {
  made: number;
  unrecorded: number;
}

export class Journal {
  readonly opening: Opening;
  readonly draws: Draws;
  readonly storage: Storage;
  /** The steps that this run has made, in their order. */
  readonly made: MadeStep[] = [];
  readonly missing: MissingCalls | undefined;
  /** Whether callees get the ids that version 0.7.0 gave them. */
  readonly hasEarlierIds: boolean;
  /** Whether earlier runs may have made calls that neither the notes nor this run have shown yet. */
  isBehind: boolean;
  /** Whether this run knows that it is not the first. */
  isRerun: boolean;
  /** Whether this run has made a call that no earlier run is known to have made. */
  hasAdvanced = false;
  /** When the handler last saw a replayed outcome, on the monotonic clock. */
  replayedAt = -Infinity;
  /** Whether the handler has returned, so that nothing it did was a response to its own failure. */
  hasReturned = false;
  /**
   * How many stateless calls have changed no key. They may have passed a draw to an outside service, so a
   * replay still goes up to them.
   */
  statelessInVainCount = 0;
  /** What the handler has thrown, once it has. */
  thrown: unknown = undefined;
  /** How many calls wait because they differ from those of an earlier run (`../changed-ask.ts`). */
  changedCount = 0;
  readonly #run: Run;
  /** The steps of the script, and those that this run has added. */
  readonly #steps: Step[];
  #scripted: ReadonlySet<Step> | undefined = undefined;
  #names: StepNames | undefined = undefined;
  #order: OutcomeOrder | undefined = undefined;
  #keyCounts: Map<EntityName, KeyCounts> | undefined = undefined;
  /** The steps that have changed since the last note. */
  #unsaved: Step[] = [];
  /** The calls whose answers prove that no earlier run has got past them. */
  #fresh: Set<Step> | undefined = undefined;
  /** The calls of a retry that came after a draw, and that do not stand from a failed run. */
  readonly #newCalls: Step[] = [];
  #fail: (() => void) | undefined = undefined;
  #salt: number | undefined;
  #hasNews = false;
  #hasRaced = false;
  #tick = 0;

  /** @param notes what earlier runs have stored, from their last opening on */
  constructor(run: Run, storage: Storage, notes: readonly Note[]) {
    this.#run = run;
    this.storage = storage;
    this.opening = notes.length === 0 ? firstOpening : openingOf(notes);
    const { script, retry, isComplete } = this.opening;
    this.draws = new Draws(script);
    this.missing = retry && new MissingCalls(retry);
    this.hasEarlierIds = notes.some(({ hasEarlierIds }) => hasEarlierIds);
    this.#salt = notes.findLast(({ salt }) => salt !== undefined)?.salt;
    this.isBehind = !isComplete;
    this.isRerun = notes.length > 0;
    this.#steps = script.steps.slice();
    if (script.steps.length === 0) return;
    this.#scripted = new Set(script.steps);
    for (const { madeAt, seenAt } of script.steps)
      this.#tick = Math.max(this.#tick, madeAt, seenAt);
  }

  /** All that this run and the runs that it continues have observed. */
  get script(): Script {
    return { steps: this.#steps, ...this.draws.all };
  }

  /** Whether this work has had an effect on another key, as far as this run knows. */
  get hasEffects(): boolean {
    const { retry } = this.opening;
    return (
      (retry !== undefined && (retry.expected.length > 0 || retry.others.some(mayStand))) ||
      this.#steps.filter(({ effect }) => effect !== "none").length > this.statelessInVainCount
    );
  }

  /** Whether the handler has observed something that a later run could not find out without a note. */
  get hasNews(): boolean {
    return this.#hasNews || this.draws.hasNews || this.storage.isUnconfirmed;
  }

  /** Whether a call of an earlier run may still be on its way. */
  get mayHaveTwin(): boolean {
    return this.isRerun || this.#run.mayFollowLostRun();
  }

  /**
   * Whether the new draws of a retry seem to have changed the effects of the failed run.
   * @param request a new call, or `undefined` if the handler has returned
   */
  blamesDraws(request: Request | undefined): boolean {
    const hasDrawn = this.draws.readingCount > 0 || this.draws.hasRandom;
    if (!hasDrawn || this.missing?.blamesDraws(request) !== true) return false;
    return this.hasOldDraws || !this.hasNewEffects;
  }

  /** Whether this run is a retry that has gone back to the draws of the failed run. */
  get hasOldDraws(): boolean {
    return (this.opening.retry?.fallbackLevel ?? 0) > 0;
  }

  /** Whether a retry has had an effect that its own draws may have shaped, which other draws would double. */
  get hasNewEffects(): boolean {
    return this.#newCalls.some(mayStand);
  }

  /**
   * Calls `fail` once a run that has thrown may end. One that is to finish an undo first waits for its open
   * calls, because the handler may never await them.
   */
  beforeFailure(fail: () => void): void {
    if (!this.opening.isUndoing || !this.#run.isAsking) return fail();
    this.#order?.stop();
    this.#fail = fail;
  }

  countsOf(key: EntityName): KeyCounts {
    let counts = this.#keyCounts?.get(key);
    if (counts === undefined)
      (this.#keyCounts ??= new Map()).set(key, (counts = { made: 0, unrecorded: 0 }));
    return counts;
  }

  /** Returns a random number that all runs of this work share, retries included. */
  salt(random: Random): number {
    this.#hasNews ||= this.#salt === undefined;
    return (this.#salt ??= random());
  }

  /** Is called when `ctx` makes an id, which depends on the order of the handler's work. */
  madeId(): void {
    this.#hasNews ||= this.#hasRaced;
  }

  /** Returns the step of an earlier run that a request repeats, or else the number of a new one. */
  identify(request: Request): Step | number {
    return (this.#names ??= new StepNames(this.#steps, this.opening.retry)).take(request);
  }

  /** Adds a step to the run. If it has an `answer`, it is not to be made again. */
  begin(request: Request, known = this.identify(request)): MadeStep {
    const isKnown = typeof known !== "number";
    const isScripted = isKnown && this.#scripted?.has(known) === true;
    // A retry makes a call anew if it knows it only for its draws.
    const isRepeated = isKnown && (isScripted || known.effect !== "none");
    const isCall = request.kind === "call";
    const ordinal = isCall ? ++this.countsOf(request.key).made : 0;
    const step = isScripted ? known : this.#addStep(request, known, ordinal);
    const mayBeOld = isRepeated ? known.effect !== "none" : this.isBehind;
    if (isCall) this.#beginCall(step, isScripted);
    this.#order ??= new OutcomeOrder(this.#run, this.opening.script.steps, (...outcome) =>
      this.#seen(...outcome),
    );
    const made = new MadeStep(
      this.#order.add(step, isRepeated ? known.seenAt : 0),
      isRepeated,
      mayBeOld,
      this.isBehind,
    );
    this.made.push(made);
    return made;
  }

  #beginCall(step: Step, isScripted: boolean): void {
    this.missing?.made(step);
    this.hasAdvanced ||= !isScripted;
    if (step.effect === "none" && step.answer === undefined) step.effect = "possible";
    if (this.missing?.isNew(step) === true && followsDraw(step)) this.#newCalls.push(step);
  }

  #addStep({ kind, key, operation, digest }: Request, known: Step | number, ordinal: number): Step {
    const isCertain = typeof known !== "number" && known.effect === "certain";
    const step: Step = {
      kind,
      key,
      operation,
      digest,
      repeat: typeof known === "number" ? known : known.repeat,
      ordinal,
      madeAt: ++this.#tick,
      readingCount: this.draws.readingCount,
      hadRandom: this.draws.hasRandom,
      seenAt: 0,
      drawn: noDraws,
      effect: isCertain ? "certain" : kind === "stateless" ? "possible" : "none",
      pinsDraws: typeof known !== "number" && known.pinsDraws,
      answer: isCertain ? known.answer : undefined,
    };
    this.#steps.push(step);
    this.#unsaved.push(step);
    return step;
  }

  /** Notes how a call has ended. Returns that end as the handler is to see it. */
  answered({ step, mayBeOld }: MadeStep, end: AskEnd): AskEnd {
    step.pinsDraws ||= end.hasReadId === true && followsDraw(step);
    // A retry with old draws keeps the order of the failed run, but gets new answers.
    if (step.seenAt > 0 && step.effect !== "certain") {
      this.#unsaved.push(step);
      this.#hasNews = true;
    }
    if (end.type === "ok") {
      this.#succeeded(step, end);
      return end;
    }
    const isUnsure = mayBeOld && end.hasRun !== true && isCutShort(end.error) && this.mayHaveTwin;
    const error = isUnsure ? withDetails(end.error, { indeterminate: true }) : end.error;
    if (end.hasRun === true) this.#noteFresh(step);
    this.#failed(step, error, end.hadEffects === true);
    return { type: "failed", error };
  }

  #succeeded(step: Step, { record, value }: AskEnd & { readonly type: "ok" }): void {
    if (record === "old") this.isRerun = true;
    else if (record !== "unsure") this.#noteFresh(step);
    step.effect = record === "none" ? "none" : "certain";
    if (record === "none") this.countsOf(step.key).unrecorded += 1;
    step.answer =
      record === "none" || value.length <= keptResultBytesMax ? value.slice() : undefined;
  }

  #noteFresh(step: Step): void {
    if (this.isBehind) (this.#fresh ??= new Set()).add(step);
  }

  /** Notes that a call has been answered from the journal. */
  replayed({ step }: MadeStep): void {
    if (step.effect !== "certain") this.countsOf(step.key).unrecorded += 1;
  }

  #failed(step: Step, error: LatticeError, hadEffects: boolean): void {
    this.countsOf(step.key).unrecorded += 1;
    if (step.effect === "certain") return;
    if (!error.indeterminate) this.#noteFresh(step);
    step.effect = error.indeterminate || hadEffects ? "possible" : "none";
    step.answer = error;
  }

  /** Reports that a step has its outcome. `deliver` is called when the handler may see it. */
  arrived({ place }: MadeStep, deliver: () => void): void {
    this.#order!.arrived(place, deliver);
    const fail = this.#fail;
    if (fail === undefined || this.#run.isAsking) return;
    this.#fail = undefined;
    void Promise.resolve().then(fail);
  }

  #seen(step: Step, isRaced: boolean, next: Step | undefined): void {
    this.#hasRaced ||= isRaced;
    if (step.seenAt > 0) {
      this.replayedAt = this.#run.clock.now();
      this.draws.continueAt(step.drawn, next?.seenAt ? next.drawn : undefined);
      return;
    }
    this.draws.continueAt(noDraws);
    step.seenAt = ++this.#tick;
    step.drawn = this.draws.counts;
    if (this.#unsaved.at(-1) !== step) this.#unsaved.push(step);
    if (this.#fresh?.has(step) === true) this.isBehind = false;
    this.#hasNews ||= isNews(step, isRaced);
  }

  /** Returns the records that store what is new since the last note. */
  takeNews(): EndedCall[] {
    const steps = [...new Set(this.#unsaved)].map((step) =>
      step.seenAt === 0 ? unseen(step) : step,
    );
    this.#unsaved = [];
    this.#hasNews = false;
    const added = { steps, ...this.draws.takeNews() };
    return this.#store(added, undefined);
  }

  /** Returns the records that end this run, and tell the next how to begin. */
  close(opening: Opening): EndedCall[] {
    return this.#store(emptyScript, opening);
  }

  #store(added: Script, opening: Opening | undefined): EndedCall[] {
    return this.storage.add({
      added,
      opening,
      hasEarlierIds: this.hasEarlierIds,
      salt: this.#salt,
    });
  }
}

/** The callee's record gives a later run the result of an effect, and a read is made again anyway. */
function isNews({ kind, effect }: Step, isRaced: boolean): boolean {
  return (kind === "call" && effect !== "certain") || (isRaced && kind !== "read");
}

/** Returns a step as it was before the handler saw its outcome. Only the result of an effect is sure to stay. */
export function unseen(step: Step): Step {
  return { ...step, seenAt: 0, answer: step.effect === "certain" ? step.answer : undefined };
}

/** Adds the later notes to the opening that the first one has, if it has one. */
function openingOf(notes: readonly Note[]): Opening {
  const opening = notes[0]!.opening ?? firstOpening;
  const scripts = [opening.script, ...notes.map(({ added }) => added)];
  const steps = new Map(scripts.flatMap((one) => one.steps).map((step) => [idOfStep(step), step]));
  const script = {
    steps: [...steps.values()],
    seed: scripts.find(({ seed }) => seed !== undefined)?.seed,
    readings: scripts.flatMap(({ readings }) => readings),
  };
  // A run adds a note before its first call, so the run after the opening has made none if there is no note.
  return { ...opening, script, isComplete: opening.isComplete && notes.length === 1 };
}

/** Returns the binding calls that a run has not made again. */
export function unmadeCalls(journal: Journal): Step[] {
  const { retry } = journal.opening;
  const known = [...(retry?.expected ?? []), ...(retry?.others ?? []), ...journal.script.steps];
  const byId = new Map(known.map((step) => [idOfStep(step), step]));
  for (const { step } of journal.made) byId.delete(idOfStep(step));
  return [...byId.values()].filter(isBinding);
}
