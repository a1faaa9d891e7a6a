// offline.ts
import { client } from "./client.ts";

console.log(client.status().connected ? "online" : "offline");
for await (const { type } of client.events()) {
  if (type === "disconnected") console.log("offline");
  if (type === "connected") console.log("online");
}
