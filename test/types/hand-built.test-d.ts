/** Users build these values by hand in their tests, so a new field must not be required. */
import type { RedisMessage } from "../../src/entry/connectors.ts";
import { defineWebhook, type WebhookParts, type WebhookRequest } from "../../src/entry/main.ts";
import type { UsageEvent } from "../../src/entry/node.ts";

const request: WebhookRequest = {
  method: "POST",
  headers: {},
  query: new URLSearchParams(),
  body: new Uint8Array(),
  text: "",
};
declare const parts: WebhookParts<[]>;
void parts.verify(request);
defineWebhook(parts);

export const message: RedisMessage = { id: "1-0", stream: "orders", fields: {} };

declare const usage: Omit<UsageEvent["data"], "byteHours">;
export const data: UsageEvent["data"] = usage;
