/** The two ways to serve the HTTP layer of `examples/realworld`: on a node's port, or by a web server. */
import { createServer } from "node:http";
import { getRequestListener } from "@hono/node-server";
import * as latticework from "latticework";
import { createApi } from "../../../examples/realworld/api.ts";
import { article, favorite, user } from "../../../examples/realworld/functions.ts";
import type { Store } from "../../../examples/realworld/model.ts";
import { createStore } from "../../../examples/realworld/store.ts";
import { host, listen } from "../../peers/program.ts";
import { tokenSecret } from "./data.ts";

const app = createApi(tokenSecret);
const stateFunctions = { user, article, favorite };
/** A commit that `--against` names may be older than `defineRoutes`. */
const hasRoutes = "defineRoutes" in latticework;

/** The functions of the example's `site.ts`, with the bench's secret. */
export const siteFunctions = {
  ...stateFunctions,
  ...(hasRoutes && {
    api: latticework.defineRoutes((request, ctx) =>
      app.fetch(request, { store: createStore(ctx) }),
    ),
  }),
} as typeof stateFunctions;

/** Returns the origin of the API of a node that runs `siteFunctions`. */
export async function originOf(node: { readonly address: string }): Promise<string> {
  return hasRoutes ? node.address.replace(/^ws/, "http") : serveApi(createStore(clientOf(node)));
}

/** Serves the API on a store with a web server, and resolves with its origin. */
export async function serveApi(store: Store): Promise<string> {
  const answer = getRequestListener((request) => app.fetch(request, { store }));
  // Connections stay open while the other subjects take their turns.
  const server = createServer({ keepAliveTimeout: 0 }, (...both) => void answer(...both));
  return `http://${host}:${await listen(server)}`;
}

/** Lets a node, whose methods take the names of functions, stand in for the `ctx` of a route. */
function clientOf(node: object): latticework.NodeClient {
  const names = new Map<unknown, string>(Object.entries(stateFunctions).map(([n, it]) => [it, n]));
  const methods = node as Record<string, (...given: unknown[]) => unknown>;
  const entries = ["get", "keys", "find", "total", "queryMany", "holderOf"].map((method) => [
    method,
    (target: unknown, ...rest: unknown[]) => methods[method]!(names.get(target), ...rest),
  ]);
  return Object.fromEntries(entries) as latticework.NodeClient;
}
