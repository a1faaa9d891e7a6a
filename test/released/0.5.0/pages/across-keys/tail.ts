// tail.ts
import type { Client } from "latticework/client";
import type { functions } from "./functions.ts";

export async function* tail(client: Client<typeof functions>, key: string, after?: string) {
  for await (const event of client.get("order", key).events({ after })) {
    if (event.type === "gap") console.log("start over from", event.data.state);
    else console.log(event.data.amount);
    yield event.cursor; // keep it, and pass it as `after` next time
  }
}
