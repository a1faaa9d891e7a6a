/** The steps before a handler runs: open the entity, check that the turn may run on it, and make a draft. */
import { waitsForDisks } from "../../model/acks.ts";
import { whenSplitFor } from "../../model/call-metadata.ts";
import { withDetails } from "../../model/error.ts";
import { limits } from "../../model/limits.ts";
import type { HybridTime } from "../../model/time.ts";
import { Draft } from "../../state/draft.ts";
import type { Admission, HookLists } from "../hooks.ts";
import { deleteOperation } from "../operations.ts";
import type { OpenEntity } from "./entity-address.ts";
import type { TurnOutcome } from "./ports.ts";
import * as failures from "./turn-failures.ts";
import { failed } from "./turn-failures.ts";
import type { TurnServices } from "./turn-services.ts";
import type { Turn } from "./turn.ts";

/**
 * Opens the entity for a turn: the primary's state, or a follower's copy for a query that any owner
 * can answer.
 */
export function openFor(turn: Turn, { store }: TurnServices): OpenEntity | undefined {
  const { address, seen, batch } = turn.request;
  if (batch !== undefined) {
    const open = store.open(address);
    return open !== undefined && batch.mayBegin(open.leadership) ? open : undefined;
  }
  const { readFrom } = turn.request.metadata;
  const isAnywhere = readFrom === "any" || readFrom === 1;
  if (!isAnywhere || !turn.operation.isQuery) return store.open(address);
  return store.openCopy(address, seen) ?? store.open(address);
}

/**
 * The outcome that refuses a turn before it runs on the opened entity, or `undefined` if it may
 * run.
 */
export function refusalTo(
  turn: Turn,
  open: OpenEntity,
  services: TurnServices,
): TurnOutcome | undefined {
  const { request, operation } = turn;
  if (open.degraded) return copiesRefusal(turn, open) ?? degradedRefusal(turn);
  if (open.heldBy !== undefined) return undefined;
  const { seen, address } = request;
  if (seen !== undefined && !services.store.hasSeen(address, seen)) {
    return failed(failures.behindSession(turn));
  }
  if (operation.isQuery) return undefined;
  if (open.disksFail === true && waitsForDisks(turn.acks)) return failed(failures.disksFail(turn));
  if (turn.acks === "durable" && !request.metadata.outbox) {
    return services.store.writesDisks(address) ? undefined : disksRefusal(turn, services);
  }
  return copiesRefusal(turn, open);
}

/**
 * A failing disk may recover at any moment, but a missing one takes an operator. Callers are then
 * asked to wait longer than they usually can, which makes them give up at once.
 */
function disksRefusal(turn: Turn, { settings }: TurnServices): TurnOutcome {
  const error = failures.tooFewDisks(turn);
  if (turn.isOwn || settings.hasDisk) return failed(error);
  return failed(withDetails(error, { retryAfterMs: limits.deadlineMsDefault }));
}

function degradedRefusal(turn: Turn): TurnOutcome | undefined {
  const { request, operation } = turn;
  const { readFrom, inSession } = request.metadata;
  if (turn.isOwn || readFrom === 1 || operation.isTransaction === true)
    return failed(failures.notServed(turn));
  if (inSession) return failed(failures.degradedInSession(turn));
  if (turn.acks === "durable" && !operation.isQuery) return failed(failures.splitRefused(turn));
  const isLinearizable = operation.isQuery && readFrom === "linearizable";
  if (isLinearizable) return failed(failures.unconfirmable(turn));
  if (whenSplitFor(request.metadata, operation.function.settings.whenSplit) === "refuse") {
    return failed(failures.splitRefused(turn));
  }
  return turn.isProtected && !request.degradedAllowed ? failures.degradedOffered : undefined;
}

function copiesRefusal(turn: Turn, { copiesMax }: OpenEntity): TurnOutcome | undefined {
  const { acks } = turn;
  if (typeof acks !== "number" || copiesMax >= acks || turn.operation.isQuery) return undefined;
  return failed(failures.tooFewCopies(turn, copiesMax, acks));
}

/** Creates the draft that collects a turn's changes to its entity. The timestamp must be fresh. */
export function draftOf(
  turn: Turn,
  open: OpenEntity,
  { hybridTime, isEmpty }: { readonly hybridTime: HybridTime; readonly isEmpty: boolean },
): Draft {
  const { entity, confirmed, writer, usedUp } = open;
  // Later than the state it overwrites, even if that was stamped by a clock ahead of this one.
  const stamp = Math.max(hybridTime, entity.hybridTime + 1);
  const { isInternal, isQuery, function: registered } = turn.operation;
  const { shape } = registered;
  const code = isInternal ? undefined : registered.code;
  return new Draft({
    entity,
    confirmed,
    shape,
    writer,
    usedUp,
    hybridTime: stamp,
    hasExpired: isEmpty,
    code,
    storesVersion: !isQuery,
  });
}

/** The verdict of the first `admit` hook that has one, or `undefined` if the turn may run as usual. */
export function admissionOf(
  turn: Turn,
  open: OpenEntity,
  hooks: Pick<HookLists, "admit">,
): Admission | undefined {
  if (turn.operation.name === deleteOperation) return undefined;
  return hooks.admit.run(turn, open.entity, open);
}
