// offline.ts
import { connect } from "latticework/client";
import type { Functions } from "./functions.ts";

export function connectAs(user: string) {
  return connect<Functions>({
    nodes: ["wss://app.example.org/lattice"],
    offline: {
      name: user, // what is kept runs as whoever connects under this name
      onSettled: ({ operation, error }) => console.log(operation, error?.code ?? "done"),
    },
  });
}
