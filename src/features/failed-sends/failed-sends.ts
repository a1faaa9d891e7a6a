/** Lists the permanently refused sends of the entities that a node leads. */
import { decodeValue } from "../../codec/value-bytes.ts";
import { quote } from "../../definition/checks/known-names.ts";
import { checkOptions, hidden, integer } from "../../definition/checks/options.ts";
import { errorCodes, LatticeError } from "../../model/error.ts";
import { entityName, splitEntityName, type EntityName } from "../../model/ids.ts";
import { hybridTimeToMs } from "../../model/time.ts";
import { sendIdText } from "../../runtime/outbox/outbox-caller.ts";
import type { FailedSend as KeptSend } from "../../state/envelope/parked-sends.ts";
import { eachFailed } from "../../state/envelope/outbox.ts";
import { bySendingOrder } from "../../state/envelope/send.ts";
import type { FailedSend, FailedSendFilter } from "./failed-send.ts";
import type { FailedSendIndex } from "./failed-send-index.ts";

const text = {
  wanted: "a string",
  accepts: (value: unknown): value is string => typeof value === "string",
  got: hidden,
};
const rules = { function: text, key: text, limit: { ...integer(1), default: 1_000 } };

/**
 * Lists the failed sends of the entities that this node leads, grouped by sender, in the order of sending.
 * @throws LatticeError `invalid_argument` for an invalid filter
 */
export function failedSendsOf(
  index: FailedSendIndex | undefined,
  filter: FailedSendFilter,
): readonly FailedSend[] {
  const { limit } = checkOptions("failedSends", filter, rules, '{ function: "cart" }');
  const found: FailedSend[] = [];
  for (const sender of index?.senders() ?? []) {
    if (!isWanted(sender.name, filter)) continue;
    for (const send of eachFailed(sender, bySendingOrder)) {
      if (found.length === limit) return found;
      found.push(listed(sender.name, send));
    }
  }
  return found;
}

function isWanted(name: EntityName, { function: functionName, key }: FailedSendFilter): boolean {
  if (functionName === undefined && key === undefined) return true;
  const entity = splitEntityName(name);
  return (
    (functionName ?? entity.functionName) === entity.functionName &&
    (key ?? entity.key) === entity.key
  );
}

function listed(sender: EntityName, send: KeptSend): FailedSend {
  const { functionName, key, operation, input, code, message, hybridTime } = send;
  return {
    sender,
    id: sendIdText(send),
    target: entityName(functionName, key),
    operation,
    input: input.length === 0 ? undefined : decodeValue(input),
    // A later version may know more codes.
    code: errorCodes.find((known) => known === code) ?? "internal",
    message,
    at: hybridTimeToMs(send.failedAt ?? hybridTime),
  };
}

/** Checks that a sender is given as `function/key`. @throws LatticeError `invalid_argument` */
export function checkSender(sender: unknown): EntityName {
  if (typeof sender === "string" && sender.includes("/")) return sender;
  throw new LatticeError(
    "invalid_argument",
    `a sender is named by function and key, such as cart/alice; got ${quote(String(sender))}`,
  );
}
