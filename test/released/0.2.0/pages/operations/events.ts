// events.ts
import { node } from "./node.ts";

for await (const event of node.events()) {
  if (event.type === "outbox.failed") console.log(`${event.sender}: ${event.message}`);
}
