/** Tells sends, events and timers apart, which are all kept as failed sends, and selects among them. */
import { expireAgainOperation } from "../../definition/expiry.ts";
import { entityName, type EntityName } from "../../model/ids.ts";
import { hybridTimeToMs } from "../../model/time.ts";
import type { FailedSend } from "../../state/envelope/failed-sends.ts";
import { heardPrefix, onPrefix, relayOperation, rerouteOperation } from "../events/messages.ts";

export type SendKind = "send" | "event" | "timer";

export type SendFilter = Readonly<{
  kinds: readonly string[];
  /** The handler that was called, or "" for any. */
  name: string;
  /** The earliest and the latest failure, in cluster time. */
  failed: readonly [from: number, until: number];
}>;

export function matchesSend(
  { kinds, name, failed: [from, until] }: SendFilter,
  sender: EntityName,
  send: FailedSend,
): boolean {
  const at = hybridTimeToMs(send.failedAt ?? send.hybridTime);
  if (at < from || at > until) return false;
  return (
    (name === "" || name === handlerOf(send.operation)) && kinds.includes(kindOf(sender, send))
  );
}

export function kindOf(sender: EntityName, send: FailedSend): SendKind {
  // Only a timer's call to its own key is parked by the very commit that adds it.
  const isTimer =
    send.failedAt === send.hybridTime && sender === entityName(send.functionName, send.key);
  return isTimer || send.operation === expireAgainOperation
    ? "timer"
    : kindOfOperation(send.operation);
}

function kindOfOperation(operation: string): SendKind {
  const isOnItsWay = operation === rerouteOperation || operation === relayOperation;
  return isOnItsWay || handlerOf(operation) !== operation ? "event" : "send";
}

/** Returns the name of the handler that an operation runs, without the prefix of an event. */
export function handlerOf(operation: string): string {
  if (operation === expireAgainOperation) return "onExpire";
  const prefix = [onPrefix, heardPrefix].find((each) => operation.startsWith(each)) ?? "";
  return operation.slice(prefix.length);
}
