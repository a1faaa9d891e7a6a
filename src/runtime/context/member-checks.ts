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
  turn.checkActive();
  if (!turn.isStateless) return turn;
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

/** A limit of a key that a turn is about to exceed. */
interface Excess {
  /** What is limited, in the plural, such as "timers". */
  readonly what: string;
  readonly max: number;
  /** How much the key would have. */
  readonly total: number;
  /** The part of `total` that was there before the turn's transaction, and so may be gone at a retry. */
  readonly waiting: number;
}

/**
 * Refuses work that exceeds a limit of its key. If most of that work is the turn's own, the turn can no
 * longer commit, but its handler goes on. Only that shows whether a retry could ever succeed.
 * @throws LatticeError `too_large` if the turn's transaction exceeds the limit by itself, and otherwise
 *   `overloaded`
 */
export function refuseExcess(turn: Turn, { what, max, total, waiting }: Excess): void {
  const own = total - waiting;
  if (own > max) {
    const why = `one run or transaction can give a key ${max} ${what}: spread them over more keys`;
    throw turn.rollBack(turn.letPass(new LatticeError("too_large", why)));
  }
  const why = `a key may have ${max} ${what}: wait until some end, or spread them over more keys`;
  const error = turn.passOnRefusedWrite(new LatticeError("overloaded", why));
  if (own <= waiting) throw error;
  turn.rollBack(error);
}

/** Returns the turn's key without the changes of the turn's transaction. */
export function committedKey(turn: Turn, { store }: TurnServices): Entity {
  const open = turn.isCalledPart ? store.open(turn.request.address) : undefined;
  return (open ?? turn.draft!).entity;
}
