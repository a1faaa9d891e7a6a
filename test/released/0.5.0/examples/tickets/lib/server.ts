/** How server components and actions call functions, as the user who made the request. */
import { httpClient } from "latticework/http";
import type { Functions } from "@/functions";
import { currentToken } from "@/lib/session";

export const nodes = (process.env["NODE_URLS"] ?? "ws://127.0.0.1:7400").split(/\s*,\s*/);
export const serverClient = async () =>
  httpClient<Functions>({ nodes, auth: await currentToken() });
