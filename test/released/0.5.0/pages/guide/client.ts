// client.ts
import { connect } from "latticework/client";
import type * as functions from "./functions.ts";

await using client = await connect<typeof functions>({
  auth: process.env["LATTICEWORK_TOKEN"],
  nodes: ["ws://127.0.0.1:7400", "ws://127.0.0.1:7401"], // one that answers is enough
});
const trip = client.get("poll", crypto.randomUUID());
await trip.create({ question: "Where to?", choices: ["sea", "hills"] });

const { items } = await client.get("home", "all").newest();
console.log(items.map(({ result }) => result.question));
