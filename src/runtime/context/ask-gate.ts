/**
 * Holds back a turn's call of another handler, whose effect cannot be undone, until the turn's owners
 * have confirmed what the call rests on:
 *
 * - what the handler has observed (`journal/`), so that another run makes the same call;
 * - the name of its work (`work.ts`), so that another run gives the call the same name;
 * - that this node is still the primary, if that is in doubt and the turn must not run on an old state.
 *
 * Most calls need none of these, and leave at once. Later calls of the turn stay behind one that is held.
 */
import { majority, type Acks } from "../../model/acks.ts";
import { isLastingName, whenSplitFor } from "../../model/call-metadata.ts";
import { LatticeError } from "../../model/error.ts";
import { Draft } from "../../state/draft.ts";
import type { EndedCall } from "../../state/envelope/call-record.ts";
import type { OpenEntity } from "../turns/entity-address.ts";
import type { Confirmed } from "../turns/ports.ts";
import { leadershipEnded, termUnconfirmed } from "../turns/turn-failures.ts";
import { clusterMs, type TurnServices } from "../turns/turn-services.ts";
import type { HeldAsk, Turn } from "../turns/turn.ts";
import { markRenewalOf } from "./work.ts";

/** Whether a turn's call of a handler must first wait for the turn's owners. */
export function needsOwners(turn: Turn, services: TurnServices): boolean {
  if (turn.isStateless || turn.draft!.isFork) return false;
  if (turn.journal?.hasNews === true || turn.work?.mark !== undefined) return true;
  return turn.heldAsks === undefined && isInDoubt(turn, services);
}

function isInDoubt(turn: Turn, { store }: TurnServices): boolean {
  if (store.leadsSurely === undefined) return false;
  const { trigger, metadata, address } = turn.request;
  const { whenSplit } = turn.operation.function.settings;
  if (trigger === undefined && whenSplitFor(metadata, whenSplit) !== "refuse") return false;
  return !store.leadsSurely(address, turn.leadership!);
}

/** Releases a call after those that the turn holds already. */
export function holdInOrder(turn: Turn, release: HeldAsk["release"]): void {
  turn.heldAsks!.push({ isReady: true, release });
}

/**
 * Releases a call once the owners have confirmed it, possibly before this returns. If they do not, the
 * turn is aborted.
 * @param isDurable whether the called function keeps its changes on disk
 */
export function holdForOwners(
  turn: Turn,
  services: TurnServices,
  isDurable: boolean,
  release: HeldAsk["release"],
): void {
  const held: HeldAsk = { isReady: false, release };
  (turn.heldAsks ??= []).push(held);
  const waiter: Confirmed = {
    confirmed: ({ type }) => {
      held.isReady = true;
      if (type === "ok") releaseReady(turn);
      else failAll(turn, termUnconfirmed(turn));
    },
  };
  try {
    confirm(turn, services, isDurable, waiter);
  } catch (error) {
    if (!(error instanceof LatticeError)) throw error;
    failAll(turn, error);
  }
}

/** @throws LatticeError that is worth a retry */
function confirm(turn: Turn, services: TurnServices, isDurable: boolean, waiter: Confirmed): void {
  const { store, settings } = services;
  const { address } = turn.request;
  reopen(turn, services);
  const most = majority(settings.replicas);
  const isUnsure = isInDoubt(turn, services);
  const hasMark = turn.work?.mark !== undefined;
  const notes = takeNotes(turn, services);
  const own = typeof turn.acks === "number" && !isUnsure ? Math.min(turn.acks, most) : most;
  const needsDisks = (isDurable || turn.acks === "durable") && store.writesDisks(address);
  const acks = needsDisks ? "durable" : own;
  if (notes.length > 0) storeNotes(turn, services, notes, { acks, waiter });
  else if (hasMark && !isUnsure) store.confirm(address, acks, waiter);
  else store.confirmTerm(address, most, waiter);
}

function takeNotes({ journal, work }: Turn, services: TurnServices): EndedCall[] {
  const notes = journal?.hasNews === true ? journal.takeNews() : [];
  if (work?.mark === undefined) return notes;
  const renewal = markRenewalOf(work, clusterMs(services));
  work.mark = undefined;
  return renewal === undefined ? notes : [...notes, renewal];
}

/** Commits notes beside the draft of the turn, which stays open. */
function storeNotes(
  turn: Turn,
  services: TurnServices,
  notes: readonly EndedCall[],
  { acks, waiter }: { readonly acks: Acks; readonly waiter: Confirmed },
): void {
  const { store, settings } = services;
  const { address } = turn.request;
  const own = turn.draft!;
  const { entity, writer, hybridTime } = own;
  const { shape } = turn.operation.function;
  const draft = new Draft({ entity, shape, writer, usedUp: own.sequence - 1, hybridTime });
  for (const note of notes) {
    draft.recordNote(note);
    if (isLastingName(note.caller)) turn.addRecordingKey(turn.name);
  }
  // The open draft may still refer to the writers that this commit would retire.
  store.commit(address, draft.finish({ ...settings, retireAt: Infinity })!, acks, waiter);
  own.moveTo(reopen(turn, services).entity);
}

/** @throws LatticeError that is worth a retry, unless the turn's term lasts */
function reopen(turn: Turn, { store }: TurnServices): OpenEntity {
  const open = store.open(turn.request.address);
  if (open === undefined || open.leadership !== turn.leadership) throw leadershipEnded(turn);
  return open;
}

function releaseReady(turn: Turn): void {
  // A turn that has ended without an answer runs again, and so would not repeat what it has not begun.
  const isDropped = turn.isRevoked && turn.answer === undefined;
  const asks = turn.heldAsks;
  if (asks === undefined) return;
  const waitingAt = asks.findIndex(({ isReady }) => !isReady);
  const ready = waitingAt < 0 ? asks : asks.splice(0, waitingAt);
  if (waitingAt < 0) turn.heldAsks = undefined;
  for (const { release } of ready) release(isDropped ? turn.endedBecause : undefined);
}

function failAll(turn: Turn, error: LatticeError): void {
  const asks = turn.heldAsks ?? [];
  turn.heldAsks = undefined;
  for (const { release } of asks) release(error);
  turn.abort(error);
}
