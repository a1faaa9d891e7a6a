import { createServer } from "node:http";
import { getRequestListener } from "@hono/node-server";
import { createApi } from "../../../examples/realworld/api.ts";
import type { Store } from "../../../examples/realworld/model.ts";
import { host, listen } from "../../peers/program.ts";
import { tokenSecret } from "./data.ts";

/** Serves the HTTP layer of `examples/realworld` on a store, and resolves with its origin. */
export async function serveApi(store: Store): Promise<string> {
  const answer = getRequestListener(createApi(store, tokenSecret).fetch);
  // Connections stay open while the other subjects take their turns.
  const server = createServer({ keepAliveTimeout: 0 }, (...both) => void answer(...both));
  return `http://${host}:${await listen(server)}`;
}
