/** Processes of `latticework start` with the functions of a shop, and customers who keep calling. */
import { devNull } from "node:os";
import { setTimeout as pause } from "node:timers/promises";
import { connect } from "latticework/client";
import { patienceMs } from "../../../../scripts/cluster/patience.ts";
import { bundle } from "../../../../scripts/programs/bundle.ts";
import { CliProcess } from "../../../cli/cli-process.ts";
import type { functions } from "./functions.ts";
import { clusterSecret } from "../../../support/user.ts";

export type Shop = Awaited<ReturnType<typeof openShop>>;

const skus = ["tea", "coffee", "milk", "bread", "honey"];

export async function openShop(options: { nodes: number; customers: number; grantsAll: boolean }) {
  const [file = ""] = await bundle(["test/proof/interfaces/console/functions.ts"]);
  const env = { SHOP_GRANTS: options.grantsAll ? "all" : "", LATTICEWORK_SECRET: clusterSecret };
  const nodes: CliProcess[] = [];
  const start = async (...join: string[]): Promise<string> => {
    const words = ["--id", `node-${nodes.length + 1}`, "--cluster", "shop", "--log", "silent"];
    words.push("--accept-deploys", "--usage-file", devNull);
    const node = new CliProcess(["start", file, "--in-memory", "--port", "0", ...words, ...join], {
      env,
    });
    nodes.push(node);
    return (await node.said(/console +http:(\S+)\/console/))[1]!;
  };
  const killAll = async (): Promise<void> => {
    for (const node of nodes) node.signal("SIGKILL");
    await Promise.all(nodes.map(({ ended }) => ended));
  };
  try {
    const first = await start();
    while (nodes.length < options.nodes) await start("--join", `ws:${first}`);
    const client = await connect<typeof functions>({
      nodes: [`ws:${first}`],
      auth: "operator",
      timeoutMs: patienceMs,
    });
    const counts = { calls: 0, answered: 0 };
    let isOpen = true;
    const shop = async (): Promise<void> => {
      while (isOpen) {
        const n = (counts.calls += 1);
        // Few keys get most calls.
        const key = n % 29 === 0 ? "alice" : `user-${Math.floor(600 ** ((n * 0.618034) % 1))}`;
        const call =
          n % 7 === 0
            ? client.get("wallet", key).keep(n % 49 === 0 ? "" : "visa")
            : client.get("cart", key).add({ sku: skus[n % skus.length]!, quantity: 1 });
        const [{ status }] = await Promise.allSettled([call]);
        if (status === "fulfilled") counts.answered += 1;
        await pause(20);
      }
    };
    const customers = Array.from({ length: options.customers }, shop);
    return {
      origin: `http:${first}`,
      nodes,
      client,
      counts,
      async [Symbol.asyncDispose]() {
        isOpen = false;
        await Promise.all([client.close(), killAll(), ...customers]);
      },
    };
  } catch (error) {
    await killAll();
    throw error;
  }
}
