/**
 * Converts sends (outbox calls) to the form shown to operators. This file withholds only their
 * inputs; `Visibility` removes the other details that an operator may not see.
 */
import { decodeValue } from "../../codec/value-bytes.ts";
import { valueToJson } from "../../codec/value-json.ts";
import { onPrefix } from "../../features/events/messages.ts";
import { sendIdText } from "../../runtime/outbox/outbox-caller.ts";
import { isInternalName } from "../../runtime/registry/internal-name.ts";
import type { Registry } from "../../runtime/registry/registry.ts";
import { entityName, splitEntityName, type EntityName } from "../../model/ids.ts";
import { shortened } from "../../model/shown.ts";
import { hybridTimeToMs } from "../../model/time.ts";
import type { FailedSend } from "../../state/envelope/parked-sends.ts";
import type { OutboxEntry } from "../../state/envelope/outbox.ts";
import type { RefusedSendView, SendView } from "../../views/views.ts";

/**
 * Inputs above this size are not decoded for a short display. An input can be megabytes long, and would
 * otherwise be decoded each time the console polls.
 */
const inputBytesMax = 4_096;
const inputLengthMax = 200;

/** Whether the code on this node lets clients watch the whole state of an entity. */
export function showsState(registry: Registry, entity: EntityName): boolean {
  const { functionName } = splitEntityName(entity);
  return registry.has(functionName) && registry.showsState(functionName);
}

export function sendOf(send: OutboxEntry, withInput: boolean): SendView {
  // Internal operations carry bookkeeping that names other keys, except the one that hands
  // an event's data or a source's message to a handler.
  const isBookkeeping = isInternalName(send.operation) && !send.operation.startsWith(onPrefix);
  const input = isBookkeeping ? new Uint8Array() : send.input;
  return {
    id: sendIdText(send),
    target: entityName(send.functionName, send.key),
    operation: send.operation,
    input: withInput ? inputText(input) : undefined,
    at: hybridTimeToMs(send.hybridTime),
  };
}

export function refusedSendOf(
  sender: EntityName,
  send: FailedSend,
  withInput: boolean,
): RefusedSendView {
  const at = hybridTimeToMs(send.failedAt ?? send.hybridTime);
  return { sender, ...sendOf(send, withInput), at, code: send.code, message: send.message };
}

/**
 * Formats a call's encoded input for display: truncated JSON, only its size if it is large, or ""
 * if there is none.
 */
export function inputText(input: Uint8Array, lengthMax = inputLengthMax): string {
  if (input.length === 0) return "";
  if (input.length > Math.max(inputBytesMax, 4 * lengthMax))
    return `(${input.length.toLocaleString("en-US")} bytes)`;
  const json = JSON.stringify(valueToJson(decodeValue(input)));
  return shortened(json, lengthMax);
}
