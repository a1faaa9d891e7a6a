/** Better Auth, which keeps its users and sessions on the nodes. Add its options and plug-ins here. */
import { betterAuth } from "better-auth";
import { authServer, latticeworkAdapter } from "latticework/better-auth";
import { httpClient } from "latticework/http";
import { nodes } from "@/lib/nodes";
import { sign } from "@/lib/tokens";

const local = { allowedHosts: ["127.0.0.1:*", "localhost:*"], protocol: "http" as const };

const create = () =>
  betterAuth({
    baseURL: process.env["BETTER_AUTH_URL"] ?? local,
    database: latticeworkAdapter(httpClient({ nodes, auth: () => sign(authServer.id) })),
    emailAndPassword: { enabled: true },
    // With joins, checking a session is one request to the nodes.
    advanced: { database: { joins: true } },
  });

let auth: ReturnType<typeof create> | undefined;

/** Better Auth starts with the first request, so that `next build` needs no secrets. */
export const getAuth = () => (auth ??= create());
