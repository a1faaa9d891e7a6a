// hello.ts
import { startNode } from "latticework/node";
import { cart } from "./functions.ts";

const node = await startNode({ functions: { cart }, listen: { port: 0 }, logger: "silent" });
const alice = node.get("cart", "alice"); // Alice's cart; every key has its own
await alice.add("tea");
await alice.add("tea");
console.log(await alice.items()); // { tea: 2 }
await node.leave();
