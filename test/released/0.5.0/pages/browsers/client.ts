// client.ts
import { connect } from "latticework/client";
import type { Functions } from "./functions.ts";

const nodes = ["ws://127.0.0.1:8080/lattice"]; // in production: `wss://${location.host}/lattice`
export const client = await connect<Functions>({ nodes });
