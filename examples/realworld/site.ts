/** What `dev`, `start` and `deploy` run: the state, the API, and who else may use a node. */
import { hash } from "node:crypto";
import { defineRoutes } from "latticework";
import { tokenAuth } from "latticework/node";
import { createApi } from "./api.ts";
import { article, favorite, user } from "./functions.ts";
import { createStore } from "./store.ts";

const app = createApi(secret("TOKEN_SECRET"));
const api = defineRoutes((request, ctx) => app.fetch(request, { store: createStore(ctx) }));

export const functions = { user, article, favorite, api };

/** The functions believe what they are told about the caller, so no client may call them. */
export const auth = tokenAuth([
  {
    id: "operator",
    sha256: hash("sha256", secret("OPERATOR_TOKEN")),
    grants: [{ may: ["deploy", "observe", "operate"] }],
  },
]);

/** A secret has no random default, because that would differ on each node and after each deploy. */
function secret(name: string): string {
  const value = process.env[name] ?? "";
  if (value.length >= 32) return value;
  throw new Error(`set ${name} to what "latticework secret new" prints, the same on all nodes`);
}
