/**
 * Starts a node on a given platform and transport: binds its port, determines its identity, and
 * waits until it is ready. Used by both the real entry point and the simulator.
 */
import { checkBuckets, Outlived, type NodeStart } from "../features/bucket/starting/check-start.ts";
import { openBuckets, type Buckets, type Stores } from "../features/bucket/open-buckets.ts";
import { LatticeError } from "../model/error.ts";
import type { BootId } from "../model/ids.ts";
import { limits } from "../model/limits.ts";
import { randomBelow } from "../model/random.ts";
import { partitionsText } from "../model/partitions-text.ts";
import type { Compute } from "../platform/compute.ts";
import type { Feature, FeatureOptions } from "../runtime/feature.ts";
import { loadYjs } from "../state/yjs.ts";
import type { Folder } from "../platform/folder.ts";
import type { NodePlatform } from "../platform/platform.ts";
import { placementVersion } from "../ring/placement.ts";
import type { Connection, ConnectionHandlers, Transport } from "../transport/transport.ts";
import type { NodeIdentity } from "../wire/messages.ts";
import { Access } from "../runtime/clients/access.ts";
import { advertisedAddress } from "./advertised-address.ts";
import { bindAuth } from "./bind-auth.ts";
import { OwnWatches, type WatchingClient } from "./own-watches.ts";
import { Defects } from "../runtime/diagnostics/defects.ts";
import { LatticeNode } from "./lattice-node.ts";
import { lacksYjs } from "../state/lacks-yjs.ts";
import type { NodeSettings } from "./options.ts";
import { NodeDisk } from "../runtime/disk/node-disk.ts";
import type { DiskIdentity } from "../runtime/disk/read-disk.ts";

/**
 * A boot id identifies one start of a node. It is the wall clock in milliseconds times this factor,
 * plus a random part, so it rises with every start.
 */
const bootsPerMs = 1_024;

export interface NodeWorld {
  readonly platform: NodePlatform;
  readonly transport: Transport;
  /** Runs `ctx.compute`. Its creator closes it after the node has stopped. */
  readonly compute: Compute;
  /** The features of the node. @default all */
  readonly features?: readonly Feature[] | undefined;
  readonly featureOptions?: FeatureOptions | undefined;
  /** The folder for the node's disk log. Without one, the node keeps everything in memory. */
  readonly folder?: Folder | undefined;
  /** Opens the node's bucket, and the one that it is copied from. */
  readonly stores?: Stores | undefined;
  /**
   * Connects an in-process client to the node at `address`. The node runs its own watches and
   * searches through it.
   */
  readonly connectToWatch: (address: string, auth: string) => Promise<WatchingClient>;
  /** Called if the node needs connections from other nodes to become ready. */
  readonly awaitsPeers?: ((node: LatticeNode) => void) | undefined;
}

/**
 * Starts a node. Resolves when it is ready.
 * @throws LatticeError `failed_precondition` (port in use, node id in use), `incompatible` (a join
 *   address belongs to another cluster), `unauthenticated` (it has another secret),
 *   `permission_denied` (an address that other machines can reach, without protection), `cancelled`
 *   (`settings.signal` was aborted first)
 */
export async function launchNode(settings: NodeSettings, world: NodeWorld): Promise<LatticeNode> {
  const { signal } = settings;
  const { node, failed } = await beginNode(settings, world);
  if (expectsPeers(node)) world.awaitsPeers?.(node);
  let isLaunched = false;
  void failed.then((error) => {
    if (isLaunched) world.platform.logger.error(error.message, { code: error.code });
    return node.stop();
  });
  const leave = (): void => void node.leave();
  if (signal?.aborted === true) leave();
  signal?.addEventListener("abort", leave);
  void node.stopped.then(() => signal?.removeEventListener("abort", leave));
  await node.whenReady();
  isLaunched = node.failure === undefined && !node.isStopped;
  if (isLaunched) return node;
  await node.stop();
  const cause: unknown = signal?.reason;
  throw node.failure ?? new LatticeError("cancelled", "stopped before it was ready", { cause });
}

function expectsPeers({ parts: { settings, foundation } }: LatticeNode): boolean {
  const known = foundation.disk?.owner?.members ?? [];
  return known.length > 0 || isGivenPeers(settings);
}

function isGivenPeers({ join, minNodes }: NodeSettings): boolean {
  return join.length > 0 || minNodes > 1;
}

/**
 * Starts a node without waiting until it is ready. `failed` resolves if the node hits a fatal
 * error.
 */
export async function beginNode(
  given: NodeSettings,
  world: NodeWorld,
): Promise<{ readonly node: LatticeNode; readonly failed: Promise<LatticeError> }> {
  // Importing costs turns of the real event loop even if it is cached, and a simulated start must
  // not take any.
  if (lacksYjs(given.functions)) await loadYjs();
  const defects = new Defects(world.platform.clock, world.platform.logger);
  const platform = { ...world.platform, timers: defects.timers(world.platform.timers) };
  const transport = defects.transport(world.transport);
  let node: LatticeNode | undefined;
  const { host, port } = given;
  const listener = await transport.listen(
    { host, port, maxFirstFrameBytes: limits.helloFrameBytesMax },
    (incoming) => (node?.isStarted === true ? node.accept(incoming) : refuseEarly(incoming)),
  );
  let fail!: (error: LatticeError) => void;
  const failed = new Promise<LatticeError>((resolve) => (fail = resolve));
  let disk: NodeDisk | undefined;
  let bucket: Buckets | undefined;
  try {
    const { stores, folder } = world;
    bucket = stores && openBuckets(given, { stores, platform, hasDisk: folder !== undefined });
    const { coldKeys, replicas } = given;
    const diskOptions = { platform, coldKeys, replicas, hasPeers: isGivenPeers(given) };
    if (folder !== undefined) disk = await NodeDisk.open({ ...diskOptions, folder });
    const { owner } = disk ?? {};
    const check = () => bucket && checkBuckets(bucket, startOf(given, disk), platform);
    const bucketCount = await check()?.catch(async (error: unknown) => {
      if (!(error instanceof Outlived)) throw error;
      disk = await disk!.startAfresh(error.message);
      return check();
    });
    const settings = withStoredCount(given, disk, bucketCount);
    const access = new Access(settings.auth, platform, (...how) => bindAuth(() => node!, ...how));
    const identity = identityOf(settings, listener.address, platform, owner);
    checkOwner(settings, identity, disk, folder);
    node = new LatticeNode(settings, {
      platform,
      transport,
      compute: world.compute,
      features: world.features,
      featureOptions: { ...world.featureOptions, bucket },
      defects,
      listener,
      watches: new OwnWatches(() => world.connectToWatch(listener.address, access.ownToken)),
      access,
      identity,
      disk,
      fatal: fail,
    });
    if (disk !== undefined) await node.beginDisk();
    node.start();
    return { node, failed };
  } catch (error) {
    bucket?.abort();
    await disk?.close();
    await listener.close();
    throw error;
  }
}

function withStoredCount(
  given: NodeSettings,
  disk: NodeDisk | undefined,
  bucketCount: number | undefined,
): NodeSettings {
  const stored = storedCountOf(disk) ?? bucketCount;
  if (!given.takesOtherCount || stored === undefined) return given;
  // A folder's count may yet change, if its node gives up a cluster that it has created.
  return { ...given, partitionCount: stored, takesOtherCount: bucketCount === undefined };
}

/** A node that was never admitted to a cluster has no count, and may correct its options. */
function storedCountOf(disk: NodeDisk | undefined): number | undefined {
  if (disk?.owner === undefined) return undefined;
  const { members, generation, partitionCount } = disk.owner;
  const wasAdmitted = members.length > 0 || generation !== undefined || disk.restored.size > 0;
  return wasAdmitted ? partitionCount : undefined;
}

/** What decides whether a starting node fits its bucket. */
function startOf(settings: NodeSettings, disk: NodeDisk | undefined): NodeStart {
  const { takesOtherCount, partitionCount, signal } = settings;
  const copies = [...(disk?.restored.values() ?? [])];
  const restored = copies.find(({ copy }) => copy !== undefined)?.copy;
  const folder = disk?.owner;
  return {
    partitionCount: takesOtherCount ? storedCountOf(disk) : partitionCount,
    genesis: folder?.generation?.genesis ?? restored?.genesis,
    hasPeers: settings.join.length > 0,
    folder,
    signal,
  };
}

/**
 * Builds the node's identity. A node with a data folder keeps its id even if its address changes.
 */
function identityOf(
  settings: NodeSettings,
  bound: string,
  platform: NodePlatform,
  owner: DiskIdentity | undefined,
): NodeIdentity {
  const address = advertisedAddress(settings, bound);
  return {
    id: settings.nodeId ?? owner?.node ?? address.slice(address.indexOf("//") + 2),
    boot: newBootId(platform, owner?.lives.at(-1) ?? 0),
    address,
    zone: settings.zone,
    weight: settings.weight,
    settings: {
      partitionCount: settings.partitionCount,
      replicas: settings.replicas,
      placementVersion,
    },
  };
}

/**
 * Refuses a data folder that was written by another node, in another cluster or with another
 * partition count. With another node's data, this node would wrongly act as the successor of that
 * node's earlier processes.
 */
function checkOwner(
  { cluster, partitionCount }: NodeSettings,
  { id }: NodeIdentity,
  disk: NodeDisk | undefined,
  folder: Folder | undefined,
): void {
  if (disk?.owner === undefined || folder === undefined) return;
  const { owner } = disk;
  const belongsTo = `the data folder ${folder.path} belongs to`;
  if (owner.node !== id) {
    throw new LatticeError(
      "failed_precondition",
      `${belongsTo} node ${owner.node}, and this one is ${id}: start it with that id (--id), or ` +
        "with a folder of its own",
    );
  }
  if (storedCountOf(disk) === undefined) return;
  if (owner.partitionCount !== partitionCount) {
    throw new LatticeError(
      "failed_precondition",
      `${belongsTo} a cluster with ${partitionsText(owner.partitionCount)}, not ` +
        `${partitionCount}: leave out partitions (--partitions). To change the number, restore ` +
        "a backup into a new cluster",
    );
  }
  if (owner.cluster !== cluster) {
    throw new LatticeError(
      "failed_precondition",
      `${belongsTo} the cluster ${owner.cluster}, and this node is to join ${cluster}: name that ` +
        "cluster, or use another folder",
    );
  }
}

/**
 * Returns the id for this start of the node. It is higher than `last`, the newest boot id on the
 * node's disk.
 */
function newBootId({ clock, random }: NodePlatform, last: BootId): BootId {
  const boot = Math.floor(clock.wallNow()) * bootsPerMs + randomBelow(random, bootsPerMs);
  // If the clock was set back, skip ahead at random: a start on a full disk may have used the next
  // id without recording it.
  return boot > last ? boot : last + 1 + randomBelow(random, bootsPerMs ** 2);
}

/** Drops a connection that arrives before the node has started. The other side will retry. */
function refuseEarly(connection: Connection): ConnectionHandlers {
  connection.terminate();
  return {
    frame: () => {
      return;
    },
    close: () => {
      return;
    },
  };
}
