/**
 * Browsers of the proof `crowds`, as many clients in one process: each connects, votes once and stays.
 * It ends by being killed, as pages do that are closed without a word.
 * Usage: forked with a `CrowdPlan` as its only argument.
 */
import { LatticeError } from "latticework";
import { connect, type Client } from "latticework/client";
import type { CrowdPlan, CrowdReport } from "./messages.ts";
import type { Functions } from "../../support/polls/functions.ts";

/** Clients that connect at the same time: a node takes 256 that have not said who they are. */
const concurrency = 64;

const plan = JSON.parse(process.argv[2] ?? "{}") as CrowdPlan;
const clients: Client<Functions>[] = [];
let accepted = 0;
let refusal = "";

async function visit(): Promise<void> {
  while (clients.length < plan.clients) {
    const place = clients.length;
    clients.length += 1;
    const { address, key, timeoutMs } = plan;
    const client = await connect<Functions>({ nodes: [address], direct: false });
    clients[place] = client;
    try {
      await client.get("poll", key).with({ timeoutMs }).vote();
      accepted += 1;
    } catch (error) {
      if (!(error instanceof LatticeError)) throw error;
      refusal ||= error.code;
    }
  }
}

process.once("disconnect", () => process.exit(1));
await Promise.all(Array.from({ length: concurrency }, visit));
const report: CrowdReport = { type: "voted", accepted, refusal };
process.send?.(report);
