/**
 * `bucket`: a node saves ten times its heap in keys of 20 KB, and a new node with an empty disk goes on from there.
 *
 *   write ─▶ stop in order ─▶ an empty node loads the bucket ─▶ read every key
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { NodeProcess } from "../../../scripts/cluster/node-process.ts";
import { Plant } from "../../support/plant.ts";
import { atMost, exactly, none, type Proof, type ProofOptions, type Verdict } from "../proof.ts";
import { targets } from "../targets.ts";
import { Orders } from "./cold-keys/orders.ts";

const megabyte = 1e6;
/** The manual asks for twice the heap limit, and this much more. */
const spareMb = 250;
const smokeSize = { heapMb: 64, dataMb: 60, partitions: 32 };

async function run({ smoke, control, say }: ProofOptions): Promise<Verdict> {
  const { heapMb, dataMb, partitions } = smoke ? smokeSize : targets.coldKeys;
  const keyCount = (dataMb * megabyte) / targets.coldKeys.keyBytes;
  const folder = await mkdtemp(path.join(tmpdir(), "bucket-proof-"));
  const bucket = pathToFileURL(path.join(folder, "bucket")).href;
  const plant = control ? Plant.create() : undefined;
  let node: NodeProcess | undefined;
  const start = async (name: string, ...more: readonly string[]): Promise<NodeProcess> => {
    const args = [
      ...["--functions", "test/proof/load/cold-keys/functions.ts", `--partitions=${partitions}`],
      ...["--cold-keys", "--data-dir", path.join(folder, name), "--bucket", bucket, ...more],
    ];
    const flags = [`--max-old-space-size=${heapMb}`, "--max-semi-space-size=8"];
    return NodeProcess.start(args, { flags, root: plant?.root });
  };
  const peakMbOf = async (of: NodeProcess): Promise<number> =>
    Math.ceil((await of.load()).residentPeakBytes / megabyte);
  try {
    plant?.change(
      "src/features/bucket/saving/uploader.ts",
      "names ?? frozen",
      "names ? [] : frozen",
    );
    node = await start("old", "--port=0");
    const orders = new Orders([node.address]);
    await orders.placeUpTo(keyCount);
    await orders.amend(50);
    const savingMb = await peakMbOf(node);
    await node.leave();
    await rm(path.join(folder, "old"), { recursive: true });
    say(`written and saved, with a peak of ${savingMb} MB`);

    const begunAt = performance.now();
    node = await start("new", `--port=${new URL(node.address).port}`, "--from", bucket);
    say(`loaded in ${((performance.now() - begunAt) / 1_000).toFixed(0)} s`);
    const { wrongCount, changeCount } = await orders.check(1);
    const { residentMbMax } = targets.coldKeys;
    return {
      counts: { keys: keyCount },
      figures: [
        none("wrong keys", wrongCount),
        exactly("total of all counters", changeCount, orders.changeCount),
        atMost("peak memory while saving", savingMb, 2 * heapMb + spareMb, "MB"),
        atMost("peak memory while loading and reading", await peakMbOf(node), residentMbMax, "MB"),
      ],
      records: [],
    };
  } finally {
    await node?.kill();
    await rm(folder, { recursive: true });
    plant?.remove();
  }
}

export const proof: Proof = { control: "changes after the first instant are not uploaded", run };
