// offline.ts
import { connect } from "latticework/client";
import type { Functions } from "./functions.ts";

export function connectAs(user: string) {
  return connect<Functions>({
    nodes: ["wss://app.example.org/lattice"],
    offline: {
      name: user,
      onSettled: ({ operation, error }) => console.log(operation, error?.code ?? "done"),
    },
  });
}
