// receipts.ts
import type { Client } from "latticework/client";
import type { functions } from "./functions.ts";

export function receipts(client: Client<typeof functions>, cursor?: string) {
  return client
    .find("order", { customer: "ann" }, { order: "amount", descending: true, limit: 20 })
    .page({ query: "receipt", count: true, cursor }); // { items: [{ key, result }], count, cursor }
}
