// cursors.ts
import type { Cursor } from "./board.ts";
import { client } from "./client.ts";

for await (const { who, x, y } of client.get("board", "plans").broadcasts<Cursor>()) {
  console.log(`${who} points at ${x}, ${y}`);
}
