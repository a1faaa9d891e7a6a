/**
 * Tells an outbox that its target refused a send on purpose. The code cannot say so, because missing
 * handlers and invalid values have the same codes as `ctx.fail`. The mark replaces the error's
 * `data`, which links and call records preserve, and which the sender has no other use for.
 */
import { withDetails, type LatticeError } from "../../model/error.ts";
import type { Turn } from "./turn.ts";

const mark = "(deliberate)";
const chosen = new WeakSet<LatticeError>();

/** Notes that `ctx.fail` made an error. It is not marked yet, because the handler may catch it. */
export function deliberate(error: LatticeError): LatticeError {
  chosen.add(error);
  return error;
}

/** Marks the error that ends a turn, if it handles a send or timer and `ctx.fail` made the error. */
export function markIfDeliberate({ request }: Turn, error: LatticeError): LatticeError {
  const isSend = request.metadata.outbox && request.metadata.path === "";
  const isTimer = request.trigger?.identity[0] === "timer";
  return (isSend || isTimer) && chosen.has(error) ? withDetails(error, { data: mark }) : error;
}

export function isDeliberate({ data }: LatticeError): boolean {
  return data === mark;
}

/** Whether `ctx.fail` made an error that has not left this node, and so needs no mark. */
export function isLocalRefusal(error: LatticeError): boolean {
  return chosen.has(error);
}
