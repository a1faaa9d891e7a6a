/**
 * Keeps and retries an `onExpire` that has thrown. It is kept as a call from the key to itself. The
 * expired state stays for as long as that call does, unless the key is written or deleted. For that
 * case the call carries a copy of the state.
 */
import { encodeValue } from "../../codec/value-bytes.ts";
import { expireAgainOperation, expireOperation } from "../../definition/expiry.ts";
import { splitEntityName } from "../../model/ids.ts";
import type { Value } from "../../model/value.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import { turnError } from "../../runtime/turns/turn-failures.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { Draft } from "../../state/draft.ts";
import { stateShape } from "../../state/drafts/state-shape.ts";
import { Entity } from "../../state/entity.ts";
import type { EntityTimer } from "../../state/envelope/timers.ts";
import { wholeStateOf, type WholeState } from "../../state/whole-state.ts";
import { migrate } from "../migration/migration.ts";

/** A larger state is not copied, since the call has to fit into the outbox. */
const copiedBytesMax = 512 * 1024;

/** The input of the kept call. */
interface Expiry {
  readonly at: number;
  readonly state?: WholeState;
}

/** Returns the call to keep if `timer` is the `onExpire` of `entity`. */
export function keptExpiry({ operation, at }: EntityTimer, entity: Entity, { registry }: Runtime) {
  if (operation !== expireOperation) return undefined;
  const { shape } = registry.find(splitEntityName(entity.name).functionName);
  const isCopied = entity.stateBytes <= copiedBytesMax && entity.unreadBytes === 0;
  const state = isCopied ? wholeStateOf(entity, stateShape(shape).fields) : undefined;
  const expiry: Expiry = { at, ...(state && { state }) };
  return {
    operation: expireAgainOperation,
    input: encodeValue(expiry as unknown as Value).slice(),
  };
}

export function failedExpiry({ registry, values }: Runtime) {
  return {
    operations: {
      [expireAgainOperation]: {
        runsOn: "turn",
        resolve: ({ address }) => registry.operation(address.functionName, expireOperation),
      },
    },
    beforeHandler: (turn) => {
      const { operation, input } = turn.request;
      if (operation !== expireAgainOperation) return;
      turn.hasRun = true;
      const { at, state } = values.decode(input) as unknown as Expiry;
      if (turn.draft!.takeLapsed(at)) return;
      if (state !== undefined) return turn.draft!.showInstead(draftOf(state, turn));
      const why = "its state was too large to be copied, and has been replaced since it expired";
      throw turn.refuse(turnError(turn, "failed_precondition", `onExpire cannot run: ${why}`));
    },
  } satisfies Hooks;
}

/** Makes a draft of a copied state, migrated to the running code. It ends with the turn. */
function draftOf(state: WholeState, turn: Turn): Draft {
  const registered = turn.operation.function;
  const { writer, hybridTime } = turn.draft!;
  const entity = Entity.create(turn.name);
  const options = { entity, shape: registered.shape, writer, hybridTime };
  const filling = new Draft(options);
  filling.adopt(state, { before: 0, isDryRun: false });
  entity.apply(filling.finish()!);
  const draft = new Draft({ ...options, code: registered.code });
  turn.onRevoke(() => draft.revoke());
  migrate(draft, entity, registered);
  return draft;
}

/** Whether a failed `onExpire` of an entity is kept, or is being retried. */
export function awaitsRetry({ outbox: { pending, parked } }: Entity): boolean {
  return [...pending, ...parked.sends].some(({ operation }) => operation === expireAgainOperation);
}
