// redeliver.ts
import { node } from "./node.ts";

for (const { sender, id, code } of node.failedSends({ function: "cart" })) {
  if (code === "failed_precondition") await node.redeliver(sender, id);
}
