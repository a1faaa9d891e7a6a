/** Tells sends, events and timers apart, which are all kept as failed sends, and selects among them. */
import { afterExpiryPrefix, expireAgainOperation } from "../../definition/expiry.ts";
import { entityName, type EntityName } from "../../model/ids.ts";
import { hybridTimeToMs } from "../../model/time.ts";
import type { FailedSend } from "../../state/envelope/parked-sends.ts";
import {
  heardPrefix,
  missedEventsOperation,
  onPrefix,
  relayOperation,
  rerouteOperation,
} from "../events/messages.ts";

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
  // A timer's call to its own key is parked by the very commit that adds it.
  const isTimer =
    send.failedAt === send.hybridTime && sender === entityName(send.functionName, send.key);
  const kind = kindOfOperation(send.operation);
  return (isTimer && kind === "send") || send.operation === expireAgainOperation ? "timer" : kind;
}

function kindOfOperation(operation: string): SendKind {
  const isOfEvent = [
    rerouteOperation,
    relayOperation,
    missedEventsOperation,
    onPrefix,
    heardPrefix,
  ];
  return isOfEvent.some((name) => operation.startsWith(name)) ? "event" : "send";
}

/** Returns the name of the handler that an operation runs, without its prefix. */
export function handlerOf(operation: string): string {
  if (operation === expireAgainOperation) return "onExpire";
  const prefixes = [onPrefix, heardPrefix, afterExpiryPrefix];
  const prefix = prefixes.find((each) => operation.startsWith(each)) ?? "";
  return operation.slice(prefix.length);
}
