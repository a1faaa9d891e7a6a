// action.ts
import { httpClient } from "latticework/http";
import type { account } from "./functions.ts";

const nodes = ["http://127.0.0.1:7400"];

export function deposit(token: string | null, amount: number) {
  const client = httpClient<{ account: typeof account }>({ nodes, auth: token });
  return client.get("account", "ann").deposit(amount);
}
