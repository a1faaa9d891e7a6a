// cursors.ts
import { client } from "./client.ts";

type Cursor = { who: string; x: number; y: number };

for await (const { who, x, y } of client.get("board", "plans").broadcasts<Cursor>()) {
  console.log(`${who} points at ${x}, ${y}`);
}
