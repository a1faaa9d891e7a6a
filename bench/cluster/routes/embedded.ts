/** The application on a web server with a node inside. The arguments are its host and port. */
import { serve } from "@hono/node-server";
import { startNode } from "latticework/node";
import { counter, createApp } from "./app.ts";

const [hostname = "", port] = process.argv.slice(2);
const node = await startNode({ functions: { counter }, listen: { port: 0 }, logger: "warn" });
const { fetch } = createApp((_env, key) => node.get("counter", key));
serve({ fetch, hostname, port: Number(port) });
