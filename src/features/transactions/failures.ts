/** The errors of transactions. */
import { LatticeError } from "../../model/error.ts";
import type { EntityName } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import { marginMs } from "../../runtime/turns/load-shedder.ts";
import { nothing, withoutStack } from "../../runtime/turns/turn-failures.ts";

export function notLed(name: EntityName): LatticeError {
  const why = "is moving to another node, is being restored, or has no majority of its owners";
  return new LatticeError("unavailable", `${name} ${why}; ${nothing}, try again`);
}

export function locksLost(): LatticeError {
  const why = "the transaction has lost a lock, because a node has failed or a key has moved";
  return withoutStack(() => new LatticeError("unavailable", `${why}; ${nothing}, try again`));
}

/** @param problem what a branch has said of its failure to prepare, or "" if it has lost a lock */
export function unprepared(problem: string): LatticeError {
  return problem === ""
    ? locksLost()
    : withoutStack(() => new LatticeError("unavailable", problem));
}

export function usedBothWays(name: EntityName): LatticeError {
  const what = `this transaction uses ${name} both with ctx.transact and with ctx.get`;
  return new LatticeError("invalid_argument", `${what}; ${nothing}: choose one of them`);
}

export function notAwaited(): LatticeError {
  const why = "a transaction must wait for every handler that it calls";
  return new LatticeError(
    "invalid_argument",
    `${why}; ${nothing}: write await ctx.get(…), and do not leave it behind in a race`,
  );
}

/** @param leftMs the time left to the transaction. Its caller has a little more, and must not retry within that */
export function tooManyWaiting(name: EntityName, leftMs: number): LatticeError {
  const why = `the transaction cannot get ${name} in time, because others are ahead of it`;
  const retryAfterMs = Math.ceil(Math.max(0, leftMs)) + marginMs.max;
  return withoutStack(() => new LatticeError("overloaded", `${why}; ${nothing}`, { retryAfterMs }));
}

/** The error for a transaction that is above one of its limits, if it is. */
export function excess(keyCount: number, bytes: number): LatticeError | undefined {
  const { calledKeysMax, transactionBytesMax } = limits;
  if (keyCount <= calledKeysMax && bytes <= transactionBytesMax) return undefined;
  const most =
    keyCount > calledKeysMax ? `call ${calledKeysMax} keys` : `write ${transactionBytesMax} bytes`;
  const advice =
    'split the work, read with readFrom: "primary", or leave the rest to ctx.send or a task';
  return new LatticeError("too_large", `a transaction can ${most}; ${nothing}: ${advice}`);
}

/** The error for a transaction whose pages would lock too many keys of one node. */
export function tooManyPageKeys(): LatticeError {
  const most = `the pages of a transaction can lock ${limits.calledKeysMax} keys of one node`;
  const advice = 'search with readFrom: "primary", which takes no locks, or split the work';
  return new LatticeError("too_large", `${most}: ${advice}`);
}
