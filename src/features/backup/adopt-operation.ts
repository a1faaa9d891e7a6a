/**
 * An internal operation that writes a whole state into an entity: what an import and the restoring of a
 * backup consist of. Nothing is written over a later change, so repeating it needs no protection.
 */
import { decodeValue } from "../../codec/value-bytes.ts";
import { LatticeError } from "../../model/error.ts";
import type { EntityName } from "../../model/ids.ts";
import type { HybridTime } from "../../model/time.ts";
import type { Value } from "../../model/value.ts";
import { draftOperation, type TurnOperation } from "../../runtime/operations.ts";
import type { Draft } from "../../state/draft.ts";
import type { Entity } from "../../state/entity.ts";
import { expiryField, followedField, timersField } from "../../state/crdt/field-tag.ts";
import type { Adoption, WholeState } from "../../state/whole-state.ts";
import { followAgain } from "../events/pump.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { clusterMs, type TurnServices } from "../../runtime/turns/turn-services.ts";
import { stateBounds } from "./key-size.ts";

export const adoptOperation = "(adopt)";

/** What it is given; its result is an `Adoption`. */
export interface AdoptInput {
  readonly state: WholeState;
  /** What was changed before this time is written over in any case; 0: nothing is. */
  readonly before: HybridTime;
  /** Only says what would become of it. */
  readonly isDryRun: boolean;
  /** More keys will come: its timers are to find them there. */
  readonly isOneOfMany: boolean;
}

/** @param holdTimers told of an entity that is about to be written, with timers that may be overdue */
export function adoptionOperation(
  services: TurnServices,
  holdTimers: (name: EntityName) => void,
): TurnOperation {
  const { depthMax, nodesMax } = stateBounds;
  const adopt = (draft: Draft, turn: Turn): Adoption => {
    // Its refusals depend on the state it sees, as with a handler.
    turn.hasRun = true;
    // Only nodes send these.
    const input = decodeValue(turn.request.input, depthMax, nodesMax) as Value & AdoptInput;
    try {
      const adoption = draft.adopt(replacingExpired(input.state, draft.entity, services), input);
      const { state, isOneOfMany } = input;
      const hasTimers = timersField in state.fields || expiryField in state.fields;
      if (isOneOfMany && hasTimers && adoption === "written") holdTimers(turn.name);
      if (adoption === "written" && !input.isDryRun) {
        const followed = (state.fields[followedField] ?? {}) as Readonly<Record<string, string>>;
        followAgain(turn, services, followed);
      }
      return adoption;
    } catch (error) {
      throw error instanceof LatticeError ? turn.refuse(error) : error;
    }
  };
  return draftOperation(services.registry, adopt, { mayCreate: true });
}

/** Fields that a state does not speak of stay, but not those of an expired entity. */
function replacingExpired(state: WholeState, entity: Entity, services: TurnServices): WholeState {
  if (state.about === undefined || !entity.hasExpired(clusterMs(services))) return state;
  const held = Array.from(entity.contents.entries(false), ([field]) => field);
  return { ...state, about: [...state.about, ...held] };
}
