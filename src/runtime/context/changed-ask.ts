/**
 * Decides about an ask that its key has refused, because an earlier run has made another in its place.
 *
 * If this run makes that other ask too, only the order has changed, and the ask runs. That is awaited
 * while the handler's other asks go on. Otherwise both would take effect, so the ask fails. Below a
 * trigger, or in an operator's retry, it runs and is reported instead: no caller could be told, and the work would stop for good.
 */
import type { LatticeError } from "../../model/error.ts";
import { entityName } from "../../model/ids.ts";
import { isTriggerCaller } from "../outbox/outbox-caller.ts";
import type { AskRequest } from "../turns/ports.ts";
import { earlierAskOf } from "../turns/turn-failures.ts";
import { turnLogger } from "../turns/turn-log.ts";
import type { TurnServices } from "../turns/turn-services.ts";
import type { Turn } from "../turns/turn.ts";

/** How often a waiting ask looks at what the handler has asked since. */
const pollMs = 5;

/** Whether an ask that has failed with `error` is to run as a new call. */
export async function runsAsNew(
  turn: Turn,
  { platform, background }: TurnServices,
  { functionName, key, operation, metadata }: AskRequest,
  error: LatticeError,
): Promise<boolean> {
  const journal = turn.journal!;
  const name = entityName(functionName, key);
  const { digest, repeat } = earlierAskOf(error)!;
  const isReordered = (): boolean =>
    journal.made.some(
      ({ step }) => step.repeat === repeat && step.digest === digest && step.key === name,
    );
  journal.changedCount += 1;
  while (!isReordered()) {
    await new Promise<void>((resolve) => platform.timers.after(pollMs, resolve));
    if (turn.isRevoked || turn.readCount <= journal.changedCount) break;
  }
  journal.changedCount -= 1;
  if (turn.wasAborted) return false;
  if (isReordered()) return true;
  const isRetryOfSend = turn.work?.isKept === true;
  if (!isRetryOfSend && (metadata.number === 0 || !isTriggerCaller(metadata.caller))) return false;
  background?.changed(turnLogger(turn, platform.logger), `${name} ${operation}`);
  return true;
}
