// client.ts
import { connect } from "latticework/client";
import type { Functions } from "./functions.ts";

export const client = await connect<Functions>({ nodes: ["ws://127.0.0.1:7400"] });
export const ann = client.get("account", "ann");

await ann.with({ timeoutMs: 1_000 }).deposit(10);
const { value, copies, node } = await ann.with({ reply: "full" }).balance();
console.log(`${value}, held by ${copies} nodes, says ${node}`);
