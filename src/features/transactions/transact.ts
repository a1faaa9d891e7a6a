/**
 * Implements `ctx.transact`: transactions among keys with the same tag, such as `{shop}` in
 * `{shop}ann`. `runtime/turns/transaction.ts` makes each transaction one commit, which is
 * replicated atomically (rule 32 of `replication/README.md`).
 */
import type { AnyFunction } from "../../definition/function-definition.ts";
import { LatticeError, observeErrors } from "../../model/error.ts";
import { limits } from "../../model/limits.ts";
import { routingKey } from "../../ring/partition.ts";
import { checkEnd, writing } from "../../runtime/context/member-checks.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import { turnError } from "../../runtime/turns/turn-failures.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { eventsFeature } from "../events/feature.ts";
import type { ContextMember } from "../../runtime/context/turn-context.ts";

export function transactMember(runtime: Runtime): ContextMember {
  const { registry, addresses } = runtime;
  const { emitOf } = runtime.use(eventsFeature);
  return (turn) =>
    (definition: AnyFunction, key: string, ...extra: unknown[]) => {
      writing(turn, "transact");
      const other = orRollBack(turn, () => {
        checkEnd("transact", key, extra, "write ctx.transact(definition, key).state");
        return join(turn, addresses.of(registry.nameOf(definition), key), runtime);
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

function join(turn: Turn, address: EntityAddress, runtime: Runtime): Turn {
  const known = [turn, ...(turn.joined ?? [])].find(({ name }) => name === address.name);
  if (known !== undefined) return known;
  try {
    const problem = problemOf(turn, address, runtime);
    if (problem !== undefined)
      throw turnError(turn, "invalid_argument", `ctx.transact: ${problem}`);
    const isFirst = turn.joined === undefined;
    const other = runtime.turns.join(turn, address);
    // The rest of the turn is synchronous. Any write that is refused in it would leave a part undone.
    if (isFirst && turn.part === undefined)
      turn.onRevoke(observeErrors((error) => turn.rollBack(error)));
    return other;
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
    if (settings.whenSplit !== "refuse") return `remove whenSplit: "serve" from ${name}`;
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
