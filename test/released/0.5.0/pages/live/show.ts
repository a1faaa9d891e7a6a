// show.ts
import type { Client } from "latticework/client";
import type { functions } from "./functions.ts";

export async function show(client: Client<typeof functions>) {
  for await (const { items } of client.get("board", "red").watch("issues")) console.log(items);
}
