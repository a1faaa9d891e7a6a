/**
 * The checks that members of `ctx` make before they act. A check that takes a turn (the current run
 * of a handler) also returns it, so that checks can be nested.
 */
import { losesArguments, tooManyArguments } from "../../definition/calling/one-input.ts";
import type { RefusalCode } from "../../definition/contexts.ts";
import { LatticeError, refusalCodes } from "../../model/error.ts";
import type { Entity } from "../../state/entity.ts";
import type { TurnServices } from "../turns/turn-services.ts";
import type { Turn } from "../turns/turn.ts";

/**
 * Returns the turn if it is still running.
 * @throws LatticeError `cancelled` once the run is over
 */
export function active(turn: Turn): Turn {
  turn.checkActive();
  return turn;
}

/**
 * Returns the turn if it is running and its function has state, which `ctx[member]` needs. Throws
 * otherwise.
 */
export function withState(turn: Turn, member: string): Turn {
  if (!active(turn).isStateless) return turn;
  const advice =
    member === "send" && turn.part === undefined
      ? "use ctx.get, or give it state"
      : "give it state";
  throw new LatticeError(
    "invalid_argument",
    `${turn.label}: a function without state has no ctx.${member}: ${advice}`,
  );
}

/** Returns the turn if it runs a handler. Throws for a query, which may not use `ctx[member]`. */
export function ofHandler(turn: Turn, member: string): Turn {
  if (!turn.operation.isQuery) return turn;
  throw turn.letPass(
    new LatticeError(
      "invalid_argument",
      `a query can only read and has no ctx.${member}: make it a handler`,
    ),
  );
}

/**
 * Checks that the running handler may change its entity, which `ctx[member]` requires. Returns
 * `turn` if so, and throws otherwise.
 */
export function writing(turn: Turn, member: string): Turn {
  ofHandler(withState(turn, member), member).work?.changed();
  return turn;
}

/**
 * Returns the turn if it may wait for other keys, which `ctx[member]` does. The handler of an autonomous
 * function may not, because its callers hold their locks while they wait for it.
 */
export function reaching(turn: Turn, member: string): Turn {
  const { isQuery, function: of } = turn.operation;
  if (isQuery || !of.settings.autonomous) return turn;
  const what = `a handler of an autonomous function has no ctx.${member}`;
  const advice = "pass what it needs in its input, or use ctx.send";
  throw turn.letPass(new LatticeError("invalid_argument", `${what}: ${advice}`));
}

/** Checks that `ctx[member]` received no extra arguments, which would be lost. @throws DataError */
export function checkEnd(
  member: string,
  last: unknown,
  extra: readonly unknown[],
  advice?: string,
): void {
  if (losesArguments(last, extra)) throw tooManyArguments(`ctx.${member}`, advice);
}

/**
 * Checks that user code may fail a call with this error code.
 * @throws LatticeError `invalid_argument` for a code that is reserved for the system
 */
export function checkRefusalCode(where: string, code: RefusalCode): void {
  if (refusalCodes.includes(code)) return;
  const message = `${where} takes one of ${refusalCodes.join(", ")}, got '${code}'`;
  throw new LatticeError("invalid_argument", message);
}

/**
 * Throws if a called handler's transaction has by itself reached a key's limit of tasks or timers. None of
 * them ends before the commit, so no retry would find room.
 * @param count how many the key has with the transaction's changes
 */
export function checkOwnShare(
  turn: Turn,
  { store }: TurnServices,
  { what, count, max }: { readonly what: string; readonly count: number; readonly max: number },
  countOf: (committed: Entity) => number,
): void {
  const open = turn.isCalledPart ? store.open(turn.request.address) : undefined;
  if (open === undefined || count - countOf(open.entity) < max) return;
  const why = `one transaction can give a key ${max} ${what}: divide the work among sends`;
  throw turn.letPass(new LatticeError("too_large", `${turn.name}: ${why}`));
}
