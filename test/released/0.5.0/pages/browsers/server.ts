// server.ts
import { createServer } from "node:http";
import { startNode } from "latticework/node";
import { app, userOf } from "./app.ts"; // yours: Express or the like, and whose cookie this is
import { functions } from "./functions.ts";

const node = await startNode({
  functions,
  listen: { port: 7400 },
  auth: ({ headers }) => userOf(headers),
});
const server = createServer(app);
node.attach(server); // at /lattice
server.listen(8080);
