/**
 * Implements `ctx.transact`: transactions among keys with the same tag, such as `{shop}` in
 * `{shop}ann`. `joined-keys.ts` makes each transaction one commit, which is
 * replicated atomically (rule 32 of `replication/README.md`).
 */
import type { AnyFunction } from "../../definition/function-definition.ts";
import { LatticeError } from "../../model/error.ts";
import { limits } from "../../model/limits.ts";
import { routingKey } from "../../ring/partition.ts";
import { checkEnd, reaching, writing } from "../../runtime/context/member-checks.ts";
import type { ContextMember } from "../../runtime/context/turn-context.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import { nothing, turnError } from "../../runtime/turns/turn-failures.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { eventsFeature } from "../events/feature.ts";
import type { StandIns } from "./joined-keys.ts";

export function transactMember(runtime: Runtime, standIns: StandIns): ContextMember {
  const { registry, addresses } = runtime;
  const { emitOf } = runtime.use(eventsFeature);
  return (turn) =>
    (definition: AnyFunction, key: string, ...extra: unknown[]) => {
      reaching(writing(turn, "transact"), "transact");
      const other = orRollBack(turn, () => {
        checkEnd("transact", key, extra, "write ctx.transact(definition, key).state");
        const address = addresses.of(registry.nameOf(definition), key);
        checkVersion(turn, definition, registry.find(address.functionName));
        return join(turn, address, runtime, standIns);
      });
      const draft = other.draft!;
      return { key, state: draft.live, emit: emitOf(other), delete: () => draft.delete() };
    };
}

/**
 * Runs `open`, and rolls the turn back if it throws. A handler that catches the error could
 * otherwise commit half a transaction.
 */
function orRollBack(turn: Turn, open: () => Turn): Turn {
  try {
    return open();
  } catch (error) {
    throw turn.rollBack(error);
  }
}

/** Stops a handler that a deploy has replaced from writing state that has another version than it knows. */
function checkVersion(turn: Turn, known: AnyFunction, present: RegisteredFunction): void {
  if (known.settings.version === present.settings.version) return;
  const why = `a deploy has changed the version of ${present.name} since the handler began`;
  throw turn.letPass(turnError(turn, "unavailable", `${why}; ${nothing}, try again`));
}

function join(turn: Turn, address: EntityAddress, runtime: Runtime, standIns: StandIns): Turn {
  const known = [turn, ...(turn.joined ?? [])].find(({ name }) => name === address.name);
  if (known !== undefined) return known;
  try {
    const problem = problemOf(turn, address, runtime);
    if (problem !== undefined)
      throw turnError(turn, "invalid_argument", `ctx.transact: ${problem}`);
    return standIns.join(turn, address);
  } catch (error) {
    throw error instanceof LatticeError ? turn.letPass(error) : error;
  }
}

function problemOf(turn: Turn, other: EntityAddress, { registry }: Runtime): string | undefined {
  const own = turn.request.address;
  for (const { name, isStateless, settings } of [
    turn.operation.function,
    registry.find(other.functionName),
  ]) {
    if (isStateless) return `${name} has no state`;
    if (settings.autonomous) return `${name} is autonomous: use ctx.get or ctx.send`;
  }
  if (routingKey(own.functionName, own.key) !== routingKey(other.functionName, other.key)) {
    const advice =
      'give the keys the same part in braces, as in "{shop}ann" and "{shop}bob", or use ctx.send';
    return `${other.name} has another tag than this key: ${advice}`;
  }
  const isFull = (turn.joined?.length ?? 0) + 1 >= limits.transactionKeysMax;
  return isFull
    ? `a transaction can have ${limits.transactionKeysMax} keys: use ctx.send for the rest`
    : undefined;
}
