/**
 * Starts a node as `startNode` of `latticework/node` does, from the same parts, and keeps hold of
 * its insides: the process that started it may ask what this process itself holds. Such a node may
 * be killed as often as a proof likes.
 */
import * as latticework from "latticework";
import { connectToWatch } from "../../src/client/watching-client.ts";
import type { NodeOptions } from "latticework/node";
import { Gateway } from "../../src/gateway/gateway.ts";
import type { LatticeNode } from "../../src/node/lattice-node.ts";
import { LatticeError } from "../../src/model/error.ts";
import { dampingRules } from "../../src/membership/flap-damping.ts";
import { restartsMax } from "../../src/membership/member.ts";
import { threadedGzip } from "../../src/features/bucket/format/gzip.ts";
import { openStore } from "../../src/features/bucket/stores/open-store.ts";
import type { StoreAddress } from "../../src/features/bucket/stores/store-address.ts";
import { ThreadPool } from "../../src/features/compute/thread-pool.ts";
import { realCode } from "../../src/features/deploy/real-code.ts";
import { launchNode } from "../../src/node/launch.ts";
import { nodeTransport } from "../../src/node/node-transport.ts";
import { checkNodeOptions } from "../../src/node/options.ts";
import { defaultPartitionCount, isPartitionCount } from "../../src/ring/partition.ts";
import type { Folder } from "../../src/platform/folder.ts";
import { nodeFolder } from "../../src/platform/node/node-folder.ts";
import { nodePlatform } from "../../src/platform/node/node-platform.ts";
import { maxPartitionCount } from "../../src/routing/routing-table.ts";
import { RecordedFolder, type RecordedFolderOptions } from "./faults/recorded-folder.ts";
import { ReroutedTransport } from "./faults/rerouted-transport.ts";

export interface Inspected {
  /** Addresses that this node reaches by another way; see `ReroutedTransport`. */
  readonly ways: ReadonlyMap<string, string>;
  /** A power of two, the same on all nodes. @default 1024 */
  readonly partitionCount?: number;
  /** Whether it takes no partitions for a while when it was killed too often lately. @default true */
  readonly damping?: boolean;
  /** Whether it packs idle keys after half a minute even if they fit easily. @default false */
  readonly packsEarly?: boolean;
  /** Writes down what of its data folder would outlast a power cut. @default nowhere */
  readonly powerRecord?: RecordedFolderOptions | undefined;
}

/** @throws LatticeError as `startNode` does, and `invalid_argument` for so many partitions */
export async function launchInspectable(
  options: NodeOptions,
  {
    ways,
    partitionCount = defaultPartitionCount,
    damping = true,
    packsEarly,
    powerRecord,
  }: Inspected,
): Promise<LatticeNode> {
  checkPartitionCount(partitionCount);
  const rules = damping ? dampingRules : { ...dampingRules, restartsMin: restartsMax + 1 };
  const settings = {
    ...checkNodeOptions(options),
    partitionCount,
    buggify: { damping: rules, packsEarly },
  };
  const { logger = "info" } = options;
  const platform = nodePlatform(typeof logger === "string" ? { logLevel: logger } : { logger });
  const gateway = new Gateway(platform);
  const transport = new ReroutedTransport(nodeTransport(settings, platform, gateway), ways);
  const compute = new ThreadPool({ logger: platform.logger });
  const code = settings.acceptDeploys
    ? await realCode(settings, platform, { latticework })
    : undefined;
  const world = {
    platform,
    transport,
    compute,
    featureOptions: { deploy: code?.world },
    folder: folderOf(settings.dataDir, powerRecord),
    stores: { open: (address: StoreAddress) => openStore(address, platform), gzip: threadedGzip },
    connectToWatch: (address: string, auth: string) =>
      connectToWatch(address, auth, { platform, transport }),
  };
  const { functions } = code ?? settings;
  const node = await launchNode({ ...settings, functions }, world).catch((error: unknown) => {
    platform.close();
    throw error;
  });
  gateway.open(node);
  void node.stopped.then(() => {
    platform.close();
    return compute.close();
  });
  return node;
}

function folderOf(
  dataDir: string | undefined,
  record: RecordedFolderOptions | undefined,
): Folder | undefined {
  if (dataDir === undefined) return undefined;
  const folder = nodeFolder(dataDir);
  return record === undefined ? folder : new RecordedFolder(folder, record);
}

function checkPartitionCount(count: number): void {
  if (isPartitionCount(count) && count <= maxPartitionCount) return;
  const range = `a power of two, at most ${maxPartitionCount.toLocaleString("en-US")}`;
  throw new LatticeError("invalid_argument", `partitions must be ${range}, got ${count}`);
}
