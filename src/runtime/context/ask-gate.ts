/**
 * Holds back a turn's call of another handler, whose effect cannot be undone, until a majority of the
 * turn's owners has confirmed what the call rests on:
 *
 * - the values that the handler has drawn (`drawing.ts`), so that another run makes the same call;
 * - that this node is still the primary, if that is in doubt and the turn must not run on an old state.
 *
 * Most calls need neither, and leave at once. Later calls of the turn stay behind one that is held.
 */
import { majority, type Acks } from "../../model/acks.ts";
import { isLastingName, whenSplitFor } from "../../model/call-metadata.ts";
import { LatticeError } from "../../model/error.ts";
import { Draft } from "../../state/draft.ts";
import type { OpenEntity } from "../turns/entity-address.ts";
import type { Confirmed } from "../turns/ports.ts";
import { leadershipEnded, termUnconfirmed } from "../turns/turn-failures.ts";
import type { TurnServices } from "../turns/turn-services.ts";
import type { HeldAsk, Turn } from "../turns/turn.ts";
import { takeDrawRecords } from "./drawing.ts";

/** Whether a turn's call of a handler must first wait for a majority. */
export function needsMajority(turn: Turn, { store }: TurnServices): boolean {
  if (turn.isStateless || turn.draft!.isFork) return false;
  if (turn.draws?.hasNews === true) return true;
  if (store.leadsSurely === undefined || turn.heldAsks !== undefined) return false;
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
 * Releases a call once a majority has confirmed it, possibly before this returns. If none does, the
 * turn is aborted.
 * @param isDurable whether the called function keeps its changes on disk
 */
export function holdForMajority(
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
  if (turn.draws?.hasNews !== true) return store.confirmTerm(address, most, waiter);
  const needsDisks = (isDurable || turn.acks === "durable") && store.writesDisks(address);
  storeDraws(turn, services, needsDisks ? "durable" : most, waiter);
}

/** Commits the notes of a turn's draws, beside the draft of the turn, which stays open. */
function storeDraws(turn: Turn, services: TurnServices, acks: Acks, waiter: Confirmed): void {
  const { store, settings } = services;
  const { address } = turn.request;
  const own = turn.draft!;
  const { entity, writer, hybridTime } = own;
  const { shape } = turn.operation.function;
  const draft = new Draft({ entity, shape, writer, usedUp: own.sequence - 1, hybridTime });
  for (const note of takeDrawRecords(turn, services)) {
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
