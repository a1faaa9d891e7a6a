/** Trades the cookie, which scripts cannot read, for a token. A signed-out visitor gets `null`. */
import { currentToken } from "@/lib/session";

export const GET = async () =>
  Response.json(await currentToken(), { headers: { "cache-control": "no-store" } });
