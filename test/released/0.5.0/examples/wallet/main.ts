/** `npx tsx examples/wallet/main.ts`: one payment succeeds, and one is refused by its receiver. */
import type { LatticeError } from "latticework";
import { startNode } from "latticework/node";
import { functions } from "./functions.ts";

await using node = await startNode({ functions, listen: { port: 0 }, logger: "error" });

const ann = node.get("wallet", "ann");
await ann.receive(100);
await node.get("wallet", "cy").freeze();
await ann.pay({ to: "bob", amount: 30 });
await ann.pay({ to: "cy", amount: 30 }).catch((error: unknown) => {
  console.log(`refused: ${(error as LatticeError).message}`);
});
const balances = await node.get("bank", "main").balances(["ann", "bob", "cy"]);
console.log(`ann, bob and cy have ${balances.join(", ")}`);
