/**
 * The calls from a key to itself that run on its expired state: an `onExpire` that has failed, the
 * `onEnd` of its tasks, and the timers that it did not live to run. The expired state stays for as long
 * as such a call does, unless the key is written or deleted. For that case the call carries a copy of
 * the state.
 */
import { encodeValue } from "../../codec/value-bytes.ts";
import {
  afterExpiryPrefix,
  expireAgainOperation,
  expireOperation,
} from "../../definition/expiry.ts";
import { splitEntityName, type EntityName } from "../../model/ids.ts";
import type { Value } from "../../model/value.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import { turnError } from "../../runtime/turns/turn-failures.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { failedTasksField, taskRecordsField } from "../../state/crdt/field-tag.ts";
import { Draft } from "../../state/draft.ts";
import { stateShape } from "../../state/drafts/state-shape.ts";
import { Entity } from "../../state/entity.ts";
import { failedTaskCountOf } from "../../state/envelope/failed-task-records.ts";
import type { SendRequest } from "../../state/envelope/send.ts";
import type { EntityTimer } from "../../state/envelope/timers.ts";
import { wholeStateOf, type WholeState } from "../../state/whole-state.ts";
import { migrate } from "../migration/migration.ts";

/** A larger state is not copied, since the call has to fit into the outbox. */
const copiedBytesMax = 512 * 1024;
/** The limit on the copies for all tasks of a key together, and on those for all its timers. */
const allCopiedBytesMax = 4 * 1024 * 1024;

/** The input of such a call. */
interface Expiry {
  readonly at: number;
  readonly state?: WholeState;
  /** The encoded input of the handler, unless that is `onExpire`. */
  readonly input?: Uint8Array;
}

interface HandlerCall {
  readonly handler: string;
  readonly principal: string;
  readonly input: Uint8Array;
}

/** Returns the call to keep if `timer` is the `onExpire` of `entity`. */
export function keptExpiry({ operation }: EntityTimer, entity: Entity, runtime: Runtime) {
  if (operation !== expireOperation) return undefined;
  const input = encoded(expiryOf(entity, copiedBytesMax, runtime));
  return { operation: expireAgainOperation, input };
}

/** Returns the sends that run some handlers of an expired entity on its last state. */
export function callsAfterExpiry(
  entity: Entity,
  calls: readonly HandlerCall[],
  runtime: Runtime,
): SendRequest[] {
  if (calls.length === 0) return [];
  const bytesMax = Math.min(copiedBytesMax, allCopiedBytesMax / calls.length);
  return sendsOn(entity.name, expiryOf(entity, bytesMax, runtime), calls);
}

/** Returns the sends that run some handlers on the expired state on which `turn` runs. */
export function callsOnSameState(
  { name, request }: Turn,
  calls: readonly HandlerCall[],
  { values }: Runtime,
): SendRequest[] {
  if (calls.length === 0) return [];
  const expiry = values.decode(request.input) as unknown as Expiry;
  const fits = request.input.length * calls.length <= allCopiedBytesMax;
  return sendsOn(name, fits ? expiry : { at: expiry.at }, calls);
}

function sendsOn(name: EntityName, expiry: Expiry, calls: readonly HandlerCall[]): SendRequest[] {
  return calls.map(({ handler, principal, input }) => ({
    ...splitEntityName(name),
    operation: afterExpiryPrefix + handler,
    input: encoded({ ...expiry, input }),
    ...(principal && { principal }),
  }));
}

function expiryOf(entity: Entity, bytesMax: number, { registry }: Runtime): Expiry {
  const { functionName } = splitEntityName(entity.name);
  const lean = entity.clone();
  lean.contents.forget(taskRecordsField);
  lean.contents.forget(failedTasksField);
  // A provisional expiry is rounded up when it lapses.
  const at = Math.ceil(entity.expireAt!);
  if (lean.stateBytes > bytesMax || lean.unreadBytes > 0) return { at };
  const known = registry.has(functionName) ? registry.find(functionName).shape : {};
  return { at, state: wholeStateOf(lean, stateShape(known).fields) };
}

function encoded(expiry: Expiry): Uint8Array {
  return encodeValue(expiry as unknown as Value).slice();
}

export function failedExpiry({ registry, values }: Runtime) {
  return {
    operations: {
      [expireAgainOperation]: {
        runsOn: "turn",
        resolve: ({ address }) => registry.operation(address.functionName, expireOperation),
      },
      [afterExpiryPrefix]: {
        runsOn: "turn",
        isPrefix: true,
        resolve: ({ address, operation }) =>
          registry.operation(address.functionName, operation.slice(afterExpiryPrefix.length)),
      },
    },
    beforeHandler: (turn) => {
      const { request } = turn;
      if (!request.metadata.outbox || !runsAfterExpiry(request)) return;
      turn.hasRun = true;
      const draft = turn.draft!;
      const { at, state, input } = values.decode(request.input) as unknown as Expiry;
      // Only `onExpire` works on the key itself, because it may keep the key alive.
      if (input === undefined && draft.expiry.takeLapsed(at)) return;
      if (input !== undefined) turn.relayed = { from: turn.name, input };
      if (state !== undefined) return draft.showInstead(draftOf(entityOf(state, turn), turn));
      if (draft.lapsedAt > 0 && draft.entity.expireAt === at)
        return draft.showInstead(draftOf(draft.entity, turn));
      const why =
        "the key's state was too large to be copied, and has been replaced since it expired";
      throw turn.refuse(turnError(turn, "failed_precondition", `it cannot run: ${why}`));
    },
  } satisfies Hooks;
}

function entityOf(state: WholeState, turn: Turn): Entity {
  const { writer, hybridTime } = turn.draft!;
  const entity = Entity.create(turn.name);
  const filling = new Draft({ entity, shape: turn.operation.function.shape, writer, hybridTime });
  filling.adopt(state, { before: 0, isDryRun: false });
  entity.apply(filling.finish()!);
  return entity;
}

/** Makes a draft of an expired state, migrated to the running code. It ends with the turn. */
function draftOf(entity: Entity, turn: Turn): Draft {
  const registered = turn.operation.function;
  const { shape, code } = registered;
  const { writer, hybridTime } = turn.draft!;
  const draft = new Draft({ entity, shape, writer, hybridTime, code });
  turn.onRevoke(() => draft.revoke());
  migrate(draft, entity, registered);
  return draft;
}

function runsAfterExpiry({ operation }: { readonly operation: string }): boolean {
  return operation === expireAgainOperation || operation.startsWith(afterExpiryPrefix);
}

/** Whether an expired entity has work that its deletion would lose, or leave without its state. */
export function hasWorkLeft({ outbox: { pending, parked }, contents }: Entity): boolean {
  if (contents.get(taskRecordsField) !== undefined || failedTaskCountOf(contents) > 0) return true;
  return [...pending, ...parked.sends].some(runsAfterExpiry);
}
