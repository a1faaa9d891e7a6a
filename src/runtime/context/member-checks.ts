/** What members of `ctx` check before they act. Those that take a turn return it. */
import { losesArguments, tooManyArguments } from "../../definition/calling/one-input.ts";
import { refusalCodes, type RefusalCode } from "../../definition/contexts.ts";
import { LatticeError } from "../../model/error.ts";
import type { Turn } from "../turns/turn.ts";

/** @throws LatticeError `cancelled` once the run is over */
export function active(turn: Turn): Turn {
  turn.checkActive();
  return turn;
}

/** For members that need state. */
export function withState(turn: Turn, member: string): Turn {
  if (!active(turn).isStateless) return turn;
  const advice = member === "send" ? "use ctx.get, or give it state" : "give it state";
  throw new LatticeError(
    "invalid_argument",
    `${turn.label}: a function without state has no ctx.${member}: ${advice}`,
  );
}

/** For members that queries lack. */
export function ofHandler(turn: Turn, member: string): Turn {
  if (!turn.operation.isQuery) return turn;
  throw turn.letPass(
    new LatticeError(
      "invalid_argument",
      `a query can only read and has no ctx.${member}: make it a handler`,
    ),
  );
}

/** For members that change the entity. */
export function writing(turn: Turn, member: string): Turn {
  return ofHandler(withState(turn, member), member);
}

/** @throws DataError for arguments after the last one that a member takes */
export function checkEnd(
  member: string,
  last: unknown,
  extra: readonly unknown[],
  advice?: string,
): void {
  if (losesArguments(last, extra)) throw tooManyArguments(`ctx.${member}`, advice);
}

/** @throws LatticeError `invalid_argument` for a code that is reserved for the system */
export function checkRefusalCode(where: string, code: RefusalCode): void {
  if (refusalCodes.includes(code)) return;
  const message = `${where} takes one of ${refusalCodes.join(", ")}, got '${code}'`;
  throw new LatticeError("invalid_argument", message);
}
