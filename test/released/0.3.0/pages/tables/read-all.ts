// read-all.ts
import type { Client } from "latticework/client";
import type { room } from "./room.ts";

/** Yields a room's messages, newest first. */
export async function* readAll(client: Client<{ room: typeof room }>, key: string) {
  const handle = client.get("room", key);
  let rows = await handle.newest();
  while (rows.length > 0) {
    for (const [, message] of rows) yield message;
    rows = await handle.before(rows.at(-1)![0]);
  }
}
