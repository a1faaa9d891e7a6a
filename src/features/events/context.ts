/** Implements `ctx.emit`, `ctx.follow` and `ctx.unfollow`. */
import type { AnyFunction } from "../../definition/function-definition.ts";
import { applySchema } from "../../definition/handler.ts";
import { didYouMean, quote } from "../../definition/checks/known-names.ts";
import type { StandardSchema } from "../../definition/checks/standard-schema.ts";
import { noop } from "../../model/empty.ts";
import { isThenable } from "../../model/any-realm.ts";
import { DataError } from "../../model/data-error.ts";
import { LatticeError } from "../../model/error.ts";
import { entityName, splitEntityName, type EntityName } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import { checkKey } from "../../model/names.ts";
import { checkOptionalValue } from "../../model/value-check.ts";
import { ask } from "../../runtime/context/ask.ts";
import { checkEnd, reaching, writing } from "../../runtime/context/member-checks.ts";
import type { ContextMember } from "../../runtime/context/turn-context.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { TurnServices, ValueCodec } from "../../runtime/turns/turn-services.ts";
import { eventNamesOf, followersOf, schemaOfEvent } from "./declared.ts";
import { followCall, followOf, followOperation, newToken, type Follow } from "./messages.ts";
import type { EventServices } from "./services.ts";

export function eventMembers(
  services: EventServices,
): Record<"emit" | "follow" | "unfollow", ContextMember> {
  const nameOf = (definition: AnyFunction, key: string): EntityName => {
    checkKey(key);
    return entityName(services.registry.nameOf(definition), key);
  };
  return {
    emit:
      (turn) =>
      (name: string, data: unknown, ...extra: unknown[]) => {
        checkEnd("emit", data, extra, "an event has one value as its data: use an object");
        emit(writing(turn, "emit"), services, name, data);
      },
    follow:
      (turn) =>
      (source: AnyFunction, key: string, ...extra: unknown[]) => {
        checkEnd("follow", key, extra, "name the event and its handler in `follows`");
        return follow(reaching(writing(turn, "follow"), "follow"), services, nameOf(source, key));
      },
    unfollow: (turn) => (source: AnyFunction, key: string) =>
      unfollow(writing(turn, "unfollow"), services, nameOf(source, key)),
  };
}

function emit(turn: Turn, { values }: TurnServices, type: string, given: unknown): void {
  const data = encodeEvent("ctx.emit", turn.operation.function, values, { type, given });
  const draft = turn.draft!;
  const { principal } = turn.request.metadata;
  draft.envelope.emit({
    type,
    data,
    stamp: draft.hybridTime,
    principal,
    trace: turn.trace.traceparent,
  });
}

/**
 * Validates an event's data against its schema, and encodes the result.
 * @throws DataError `invalid_argument`, `too_large`
 */
export function encodeEvent(
  where: string,
  registered: RegisteredFunction,
  values: ValueCodec,
  { type, given }: { readonly type: string; readonly given: unknown },
): Uint8Array {
  const schema = schemaOfEvent(registered, type);
  if (schema === undefined) {
    const { name } = registered;
    const advice = `${didYouMean(type, eventNamesOf(registered))}; declare it in \`events\``;
    throw new DataError("invalid_argument", where, `${name} has no ${quote(type)}${advice}`);
  }
  const value = checkOptionalValue(checked(schema, type, given), type);
  // A copy: the encoded bytes are a view into a larger buffer.
  const data = value === undefined ? new Uint8Array(0) : values.encode(value).slice();
  if (data.length <= limits.eventBytesMax) return data;
  const problem = `its data is above ${limits.eventBytesMax} bytes; emit it in parts`;
  throw new DataError("too_large", `the event ${type}`, problem);
}

function checked(schema: StandardSchema, type: string, data: unknown): unknown {
  let result: unknown;
  try {
    result = applySchema(schema, data, type);
  } catch (error) {
    if (!(error instanceof LatticeError)) throw error;
    throw new DataError("invalid_argument", error.message, "the schema of the event refuses this");
  }
  if (!isThenable(result)) return result;
  result.then(undefined, noop);
  throw new DataError("invalid_argument", `the event ${type}`, "its schema must be synchronous");
}

/**
 * Subscribes to a source's events. The source is notified twice: by a call, so that it has the
 * subscription when the handler ends, and by a send, which stays in order with an earlier `ctx.unfollow`.
 */
function follow(turn: Turn, services: EventServices, source: EntityName): Promise<void> {
  const { registry } = services;
  const { address } = turn.request;
  const { functionName, key } = splitEntityName(source);
  const subscriptions = followersOf(registry, functionName).get(address.functionName) ?? [];
  if (subscriptions.every(({ recipients }) => recipients !== undefined)) {
    const advice =
      functionName === address.functionName
        ? "a function cannot follow itself, so split it in two"
        : `add on(${functionName}.events.…, "handler") to \`follows\``;
    throw new DataError("invalid_argument", "ctx.follow", `no handler would hear it: ${advice}`);
  }
  const { isFork, followed } = turn.draft!;
  // The majority's side of the split would cancel a subscription that it does not know.
  if (isFork) {
    const message = "ctx.follow needs a majority of the owners: try again later";
    throw turn.passOnRefusedWrite(new LatticeError("unavailable", message));
  }
  const known = followed.get(source) as string | undefined;
  const token = known ?? newToken(services, address);
  const first = followOf(services, address, token, true);
  const input: Follow = known === undefined ? first : [...first, true];
  send(turn, services, source, input);
  followed.write(source, token);
  const call = { functionName, key, operation: followOperation, input, options: {} };
  return ask(turn, services, call) as Promise<undefined>;
}

/** Ends the subscription to a source, and returns whether there was one. */
function unfollow(turn: Turn, services: EventServices, source: EntityName): boolean {
  const { followed } = turn.draft!;
  const token = followed.get(source) as string | undefined;
  if (token === undefined) return false;
  leave(turn, services, source, token);
  followed.remove(source);
  return true;
}

/** Tells an event source that the turn's entity has unsubscribed. */
export function leave(
  turn: Turn,
  services: EventServices,
  source: EntityName,
  token: string,
): void {
  send(turn, services, source, followOf(services, turn.request.address, token, false));
}

function send(turn: Turn, { values }: TurnServices, source: EntityName, input: Follow): void {
  try {
    turn.draft!.envelope.send(followCall(source, input, values));
  } catch (error) {
    throw turn.passOnRefusedWrite(error);
  }
}
