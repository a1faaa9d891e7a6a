/**
 * Weighs idle carts when they are packed and when they are cold. The node runs in this process, so
 * that it can be told to pack and evict them. Only a second batch of carts is weighed, which leaves
 * out the memory that does not grow with the number of keys.
 */
import { connect } from "latticework/client";
import { launchInspectable } from "../../../scripts/cluster/launch-inspectable.ts";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { encodedBytes } from "../../../scripts/cluster/reports/copy-report.ts";
import { liveBytes } from "../../../scripts/cluster/reports/live-bytes.ts";
import { until } from "../../../scripts/cluster/until.ts";
import type { LatticeNode } from "../../../src/node/lattice-node.ts";
import { meteredKeysMax } from "../../../src/runtime/metering/metering.ts";
import { eachIndex } from "../../lib/each-index.ts";
import { keyOf, newKeysFrom } from "../../lib/load.ts";
import { ownFolder } from "../../lib/own-folder.ts";
import { judgeWorst, number, type JudgedTarget } from "../../lib/verdicts.ts";
import { coldKeysBench } from "./bench.ts";
import { fill } from "./fill.ts";
import { functions, type Functions } from "./functions.ts";

const { name } = coldKeysBench;
/** The meter drops this many keys at a time, so it is equally full before and after a batch. */
const batchSize = meteredKeysMax / 2;
const lineCount = 15;
const packedRatioMax = 1.5;
const coldBytesMax = 200;

export async function weighIdleCarts(): Promise<JudgedTarget[]> {
  const node = await launchInspectable(
    {
      functions,
      dataDir: ownFolder(),
      acks: 1,
      coldKeys: true,
      listen: { port: 0 },
      logger: "warn",
    },
    { ways: new Map(), partitionCount: 64 },
  );
  try {
    // A cart that has been idle for a minute no longer remembers its calls for retries.
    const options = { nodes: [node.identity.address], protection: false };
    await using client = await connect<Functions>(options);
    // Fill the bounded tables of recently called keys, so that they do not grow with the carts.
    await eachIndex(newKeysFrom, newKeysFrom + 2 * meteredKeysMax, (index) =>
      client.get("cart", keyOf(index)).read(),
    );
    await fill(client, [0, batchSize], lineCount);
    const before = await weigh(node, "cold");
    await fill(client, [batchSize, 2 * batchSize], lineCount);
    const packed = ((await weigh(node, "packed")) - before) / batchSize;
    const cold = ((await weigh(node, "cold")) - before) / batchSize;
    const encoded = encodedBytes(node, { functionName: "cart", key: keyOf(0) });
    const says = `memory of a packed cart, beside ${number(encoded)} bytes encoded`;
    return [
      judgeWorst({ name, says, limit: packedRatioMax }, [packed / encoded]),
      judgeWorst({ name, says: "bytes of memory of a cold cart", limit: coldBytesMax }, [cold]),
    ];
  } finally {
    await node.stop();
  }
}

/** Packs or evicts all keys, and returns the memory that the process then uses. */
async function weigh(node: LatticeNode, form: "packed" | "cold"): Promise<number> {
  await until(`all carts are ${form}`, patienceMs, () => {
    for (const [, replica] of node.parts.partitions.held()) {
      replica.pack(Infinity, () => false);
      replica.passivate(() => false);
      if (form === "cold") replica.evict(Infinity);
    }
    const { awake, packed } = node.figures().keys;
    return awake.count === 0 && (form === "packed" || packed.count === 0);
  });
  return liveBytes();
}
