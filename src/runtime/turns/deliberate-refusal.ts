/**
 * Tells an outbox that its target refused a send on purpose. The code cannot say so, because missing
 * handlers and invalid values have the same codes as `ctx.fail`. The mark replaces the error's
 * `data`, which links and call records preserve, and which the sender has no other use for.
 */
import { withDetails, type LatticeError } from "../../model/error.ts";
import type { Turn } from "./turn.ts";

const mark = "(deliberate)";
const chosen = new WeakSet<LatticeError>();
const ofRuntime = new WeakSet<LatticeError>();

/** Notes that `ctx.fail` made an error. It is not marked yet, because the handler may catch it. */
export function deliberate(error: LatticeError): LatticeError {
  chosen.add(error);
  return error;
}

/**
 * Notes an error with which the runtime refuses what a handler asks for. A caller gets it unchanged,
 * like that of `ctx.fail`. But the handler did not choose it, so background work keeps it as failed.
 */
export function accidental(error: LatticeError): LatticeError {
  ofRuntime.add(error);
  return error;
}

/** Marks the error that ends a turn, if it handles a send or timer and `ctx.fail` made the error. */
export function markIfDeliberate({ request }: Turn, error: LatticeError): LatticeError {
  const isSend = request.metadata.outbox && request.metadata.path === "";
  const isTimer = request.trigger?.identity[0] === "timer";
  return (isSend || isTimer) && chosen.has(error) ? withDetails(error, { data: mark }) : error;
}

/** Whether `ctx.fail` made an error, on this node or another. */
export function isDeliberate(error: LatticeError): boolean {
  return error.data === mark || chosen.has(error);
}

/** Whether an error is a deliberate or accidental refusal that has not left this node. */
export function isLocalRefusal(error: LatticeError): boolean {
  return chosen.has(error) || ofRuntime.has(error);
}
