// move.ts
import { node } from "./node.ts";

// Exports only the keys that this node leads. Run it on every node to get them all.
for await (const { key, state } of node.exportState(["cart"])) console.log(key, state);

await node.importState({ function: "cart", key: "bob", state: { lines: { tea: 1 } } });
