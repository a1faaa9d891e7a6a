/** The page of `offline.test.ts`. */
import { connect } from "latticework/client";
import type { Functions } from "./offline-functions.ts";

export async function start(address: string) {
  const settled: unknown[] = [];
  const client = await connect<Functions>({
    nodes: [address],
    direct: false,
    offline: {
      name: "ann",
      onSettled: ({ input, value, error }) => settled.push([input, error?.code ?? value]),
    },
  });
  return { client, settled, log: client.get("log", "a"), note: await client.open("log", "a") };
}

Object.assign(globalThis, { start });
