/** The two ways to serve the HTTP layer of `examples/realworld`: on a node's port, or by a web server. */
import { createServer } from "node:http";
import { getRequestListener } from "@hono/node-server";
import { defineRoutes } from "latticework";
import { createApi } from "../../../examples/realworld/api.ts";
import { article, favorite, user } from "../../../examples/realworld/functions.ts";
import type { Store } from "../../../examples/realworld/model.ts";
import { createStore } from "../../../examples/realworld/store.ts";
import { host, listen } from "../../peers/program.ts";
import { tokenSecret } from "./data.ts";

const app = createApi(tokenSecret);

/** The functions of the example's `site.ts`, with the bench's secret. */
export const siteFunctions = {
  user,
  article,
  favorite,
  api: defineRoutes((request, ctx) => app.fetch(request, { store: createStore(ctx) })),
};

/** The origin of the API of a node that runs `siteFunctions`. */
export function originOf(node: { readonly address: string }): string {
  return node.address.replace(/^ws/, "http");
}

/** Serves the API on a store with a web server, and resolves with its origin. */
export async function serveApi(store: Store): Promise<string> {
  const answer = getRequestListener((request) => app.fetch(request, { store }));
  // Connections stay open while the other subjects take their turns.
  const server = createServer({ keepAliveTimeout: 0 }, (...both) => void answer(...both));
  return `http://${host}:${await listen(server)}`;
}
