// client.ts
import { connect } from "latticework/client";
import type { Functions } from "./functions.ts";

await using client = await connect<Functions>({
  nodes: ["ws://127.0.0.1:7400", "ws://127.0.0.1:7401"], // one that answers is enough
});
const lunch = client.get("poll", "lunch"); // the poll with the key "lunch"
await lunch.vote("soup");
console.log(await lunch.result());
