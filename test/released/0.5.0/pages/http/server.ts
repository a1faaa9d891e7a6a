// server.ts
import { createServer } from "node:http";
import { startNode } from "latticework/node";
import { account } from "./functions.ts";

const node = await startNode({ functions: { account }, listen: { port: 7400 } });
const server = createServer((_, response) => response.end("my application"));
node.attach(server); // Express: app.listen(…); Fastify: app.server
server.listen(7401, "127.0.0.1");
