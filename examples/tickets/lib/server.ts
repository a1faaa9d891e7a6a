/** How server components and actions call functions, as the user who made the request. */
import { httpClient } from "latticework/http";
import type { Functions } from "@/functions";
import { nodes } from "@/lib/nodes";
import { currentToken } from "@/lib/session";

export const serverClient = async () =>
  httpClient<Functions>({ nodes, auth: await currentToken() });
