// server.ts
import { startNode } from "latticework/node";
import { functions } from "./functions.ts";

const address = (host: string) => `wss://${host}.example.org:7400`;

export const node = await startNode({
  functions,
  secret: process.env["LATTICEWORK_SECRET"],
  listen: { host: "0.0.0.0" },
  advertise: "node-1.example.org",
  join: ["node-1", "node-2", "node-3"].map(address),
  minNodes: 2, // a majority: the other two stay ready when one is down
});
