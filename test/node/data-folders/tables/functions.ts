/** What the stored samples of a table hold: data folders, a backup and an export. */
import { crdt, defineFunction, type RowKey, type Value } from "latticework";
import type { LatticeNode } from "../../../../src/node/lattice-node.ts";

/** Every kind of row key, in order, and enough rows for two pages. */
export const rows: [RowKey, Value][] = [
  [-1.5, null],
  [7, Uint8Array.of(0, 255)],
  ["", { $bytes: "text" }],
  ["größer\0", true],
  ["\uffff", 0.1],
  ["🍵", [1, "two"]],
  ...Array.from({ length: 80 }, (_, at): [RowKey, Value] => [[at, "m"], { text: `message ${at}` }]),
];

const room = defineFunction({
  state: { topic: crdt.register(""), messages: crdt.table() },
  handlers: {
    fill(ctx): void {
      ctx.state.topic.set("tea");
      ctx.state.messages.set("deleted", 1);
      for (const [key, value] of rows) ctx.state.messages.set(key, value);
    },
    trim(ctx): void {
      ctx.state.messages.delete("deleted");
    },
  },
  queries: { read: (ctx) => [ctx.state.topic.value, ctx.state.messages.range({ limit: 1_000 })] },
});

export const functionsThat = () => ({ room });

export async function fill([node]: readonly Pick<LatticeNode, "get">[]): Promise<void> {
  const lobby = node!.get<typeof room>("room", "lobby");
  await lobby.fill();
  await lobby.trim();
}
