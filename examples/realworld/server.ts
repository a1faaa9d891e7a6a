/** A web server with a node inside. README.md lists its environment variables. */
import { randomBytes } from "node:crypto";
import { serve } from "@hono/node-server";
import { startNode } from "latticework/node";
import { createApi } from "./api.ts";
import { functions } from "./functions.ts";
import { createStore } from "./store.ts";

const { HOST = "127.0.0.1", PORT = 3000, NODE_HOST, NODE_PORT = 0, JOIN, DATA_DIR } = process.env;
const join = JOIN?.split(",");
const tokenSecret = secret("TOKEN_SECRET");

const node = await startNode({
  functions,
  listen: { host: NODE_HOST, port: Number(NODE_PORT) },
  join,
  minNodes: join && Math.floor(join.length / 2) + 1,
  secret: secret("CLUSTER_SECRET"),
  // The functions believe what they are told about the caller, so no client may reach them.
  auth: () => undefined,
  dataDir: DATA_DIR,
  logger: "warn",
});
const { fetch } = createApi(createStore(node), tokenSecret);
const server = serve({ fetch, hostname: HOST, port: Number(PORT) }, ({ port }) => {
  console.log(`Serving http://${HOST}:${port}/api`);
});
for (const signal of ["SIGINT", "SIGTERM"])
  process.once(signal, () => server.close(() => void node.leave()));

/** A server that runs alone can make up its secrets. */
function secret(name: string): string {
  const value = process.env[name] ?? (join ? "" : randomBytes(32).toString("base64"));
  if (value.length >= 32) return value;
  throw new Error(`set ${name} to what "openssl rand -base64 32" prints, the same on all servers`);
}
