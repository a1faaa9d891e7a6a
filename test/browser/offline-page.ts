/** The page of `offline.system.test.ts`. */
import { connect } from "latticework/client";
import { callStore, watchStore } from "latticework/stores";
import type { Functions } from "./offline-functions.ts";

/** @param token the user's first token, which a test may change in the `login` that is returned */
export async function start(address: string, token?: string) {
  const login = { token };
  const settled: unknown[] = [];
  const client = await connect<Functions>({
    nodes: [address],
    direct: false,
    auth: token === undefined ? undefined : () => login.token!,
    offline: {
      name: "ann",
      onSettled: ({ input, value, error }) => settled.push([input, error?.code ?? value]),
    },
  });
  return {
    client,
    login,
    settled,
    stores: { callStore, watchStore },
    log: client.get("log", "a"),
    note: await client.open("log", "a"),
  };
}

Object.assign(globalThis, { start });
