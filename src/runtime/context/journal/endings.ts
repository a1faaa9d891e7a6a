/** What the end of a turn adds to the records of its key, for the next run of the same work. */
import type { LatticeError } from "../../../model/error.ts";
import type { Entity } from "../../../state/entity.ts";
import type { EndedCall } from "../../../state/envelope/call-record.ts";
import { isFinal } from "../../outbox/redelivery.ts";
import { accidental, isDeliberate } from "../../turns/deliberate-refusal.ts";
import { turnError } from "../../turns/turn-failures.ts";
import { turnLogger } from "../../turns/turn-log.ts";
import { isBackgroundWork, isUnattended } from "../../turns/turn-request.ts";
import type { TurnServices } from "../../turns/turn-services.ts";
import type { Turn } from "../../turns/turn.ts";
import { keepWork } from "../work.ts";
import type { Journal } from "./journal.ts";
import {
  afterFailure,
  afterInterruption,
  afterLateUndo,
  afterNoEffect,
  forOperator,
  withOldDraws,
} from "./openings.ts";
import type { Opening } from "./step.ts";
import { lastJournalOf } from "./turn-journal.ts";

/** Background work fails once this many runs in a row were still replaying at their deadline. */
const stallsMax = 5;

/** Returns the records for a turn that was cut off. */
export function recordsOfInterruption(
  turn: Turn,
  journal: Journal,
  error: LatticeError,
): EndedCall[] {
  if (!isWorthClosing(journal, error)) return [];
  const isStall = error.code === "deadline_exceeded" && isStalling(turn, journal);
  return journal.close(afterInterruption(journal, isStall ? journal.opening.stallCount + 1 : 0));
}

/** A run that waits for a key or an outside service has finished replaying long before its deadline. */
function isStalling({ request, queuedMs, deadlineAt }: Turn, journal: Journal): boolean {
  const beganAt = request.arrivedAt + queuedMs;
  return journal.replayedAt > (beganAt + deadlineAt) / 2 && !journal.hasAdvanced;
}

/** Returns the error for background work that has reached its deadline, if it only ever replays. */
export function stallOf(turn: Turn): LatticeError | undefined {
  const { journal, request } = turn;
  if (journal === undefined || journal.opening.stallCount + 1 < stallsMax) return undefined;
  if (!isBackgroundWork(request) || !isStalling(turn, journal)) return undefined;
  const why = `${stallsMax} runs in a row have used up their time before they reached a new call`;
  const advice = "raise the function's deadlineMs, or move the work into a task";
  return accidental(turnError(turn, "failed_precondition", `${why}: ${advice}`));
}

/**
 * Returns the records for a turn that has failed. If it has only finished the undo of an earlier failure,
 * the retry is yet to come, and this returns how that begins.
 */
export function endFailedRun(
  turn: Turn,
  services: TurnServices,
  entity: Entity,
  error: LatticeError,
): EndedCall[] | Opening {
  const journal = turn.hasRun ? lastJournalOf(turn, services, entity) : undefined;
  if (journal === undefined) return [];
  const isAccident = !isDeliberate(error);
  const isKept = mustBeKept(turn, journal, error);
  if (!isKept && !isWorthClosing(journal, error)) return [];
  const opening = openingAfter(turn, journal, error);
  if (journal.opening.isUndoing && !opening.isUndoing && !journal.hasReturned) return opening;
  const isForOperator = isParked(turn, error) && !isTask(turn);
  const records = journal.close(isForOperator ? forOperator(journal, opening) : opening);
  return isKept ? [...records, ...recordsOfSend(turn, services, isAccident)] : records;
}

/** Keeps a failed send for an operator's retry. A trigger is kept by its feature. */
function recordsOfSend(turn: Turn, services: TurnServices, isAccident: boolean): EndedCall[] {
  const { metadata: own, address } = turn.request;
  if (!own.outbox || own.path !== "") return [];
  const { functionName } = address;
  return keepWork(services, { functionName, own, work: turn.work!, send: own, isAccident });
}

/** A task keeps all its ids when it is retried. */
function isTask({ request }: Turn): boolean {
  return request.trigger?.identity[0] === "task";
}

function openingAfter(turn: Turn, journal: Journal, error: LatticeError): Opening {
  const isInterrupted = journal.hasReturned && error.retryable;
  return isInterrupted ? afterInterruption(journal) : afterFailure(journal, turn.hasRefused);
}

/** Whether nobody but an operator can run the work again. */
function isParked({ request }: Turn, error: LatticeError): boolean {
  return isFinal(error) && isUnattended(request);
}

/** Whether an operator's retry of failed work could repeat an effect. */
function mustBeKept(turn: Turn, journal: Journal, error: LatticeError): boolean {
  if (!isParked(turn, error)) return false;
  // A run that was lost may have had effects without a note, which this one has not got to.
  return journal.hasEffects || (!isDeliberate(error) && journal.isBehind && journal.mayHaveTwin);
}

/** After an abort, the next run must know that this one has made no further calls. */
function isWorthClosing(journal: Journal, { code }: LatticeError): boolean {
  return journal.hasEffects || !journal.storage.isEmpty || code === "aborted";
}

/** Returns how a retry whose handler has returned must begin again, if its result cannot stand. */
export function correctionOf(
  turn: Turn,
  { platform }: TurnServices,
  journal: Journal,
): Opening | undefined {
  const lateUndo = afterLateUndo(journal);
  if (lateUndo === undefined)
    return journal.blamesDraws(undefined) ? withOldDraws(journal) : undefined;
  turnLogger(turn, platform.logger).warn(lateUndoWarning);
  return lateUndo;
}

const lateUndoWarning =
  "a retry has left out the failed run's last calls of a key, which seem to have been an undo, " +
  "so it makes the earlier calls of that key again";

/** Returns the records for a nested call that has changed nothing, and may be made again under its name. */
export function recordsOfNoEffect(journal: Journal | undefined): EndedCall[] {
  if (journal === undefined || journal.storage.isEmpty) return [];
  return journal.close(afterNoEffect(journal));
}
