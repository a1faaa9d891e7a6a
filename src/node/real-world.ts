/** Starts a node in this process: with ports, files, threads, and the features that need them. */
import { invalid } from "../definition/checks/options.ts";
import { threadedGzip } from "../features/bucket/format/gzip.ts";
import { openStore } from "../features/bucket/stores/open-store.ts";
import { ThreadPool } from "../features/compute/thread-pool.ts";
import type { OwnModules } from "../features/deploy/load-bundle.ts";
import { realCode } from "../features/deploy/real-code.ts";
import { realWatchdog } from "../features/quarantine/real-watchdog.ts";
import { usageFile } from "../features/usage/usage-file.ts";
import { nodeFolder } from "../platform/node/node-folder.ts";
import type { NodePlatform } from "../platform/platform.ts";
import type { FeatureOptions } from "../runtime/feature.ts";
import { InheritedSocket } from "../transport/node/inherited-socket.ts";
import { Visits } from "../transport/node/visits.ts";
import type { WebSocketTransport } from "../transport/node/websocket-transport.ts";
import { IdleShutdown } from "./idle-shutdown.ts";
import type { LatticeNode } from "./lattice-node.ts";
import { launchNode } from "./launch.ts";
import { certificateOf, nodeTransport } from "./node-transport.ts";
import type { NodeSettings } from "./options.ts";
import type { WatchingClient } from "./own-watches.ts";

/** The dependencies that the entry point injects into a real node, mostly from higher layers. */
export interface Surroundings {
  readonly platform: NodePlatform;
  readonly gateway: NonNullable<Parameters<typeof nodeTransport>[2]> & {
    awaitPeers(node: LatticeNode): void;
    open(node: LatticeNode): void;
  };
  readonly connectToWatch: (
    address: string,
    auth: string,
    through: { readonly platform: NodePlatform; readonly transport: WebSocketTransport },
  ) => Promise<WatchingClient>;
  /** Loads the modules of Latticework that deployed code may import. */
  readonly ownModules: () => Promise<OwnModules>;
}

/**
 * Starts a node in this process, and resolves when it is ready.
 * @throws LatticeError as `launchNode` does
 */
export async function launchRealNode(
  given: NodeSettings,
  surroundings: Surroundings,
): Promise<{ readonly node: LatticeNode; readonly transport: WebSocketTransport }> {
  const { platform, gateway, connectToWatch } = surroundings;
  const { fd, idle, dataDir, computeThreads: threads } = given;
  const linkSecret = linkSecretOf(given, platform);
  const { featureOptions, functions } = await prepareFeatures(given, surroundings);
  const inherited = fd === undefined ? undefined : await InheritedSocket.take(fd);
  const bound = inherited && { host: inherited.address.address, port: inherited.address.port };
  const settings = { ...given, functions, linkSecret, ...bound };
  const visits = idle && new Visits(idle.afterMs);
  const use = visits && { visits, callCount: 0 };
  try {
    const certificate = certificateOf(settings, platform);
    const transport = nodeTransport(settings, platform, gateway, {
      port: { inherited, visits },
      certificate,
    });
    const compute = new ThreadPool({ logger: platform.logger, threads });
    const node = await launchNode(settings, {
      platform,
      transport,
      compute,
      featureOptions: { ...featureOptions, idle: use, certificate },
      folder: dataDir === undefined ? undefined : nodeFolder(dataDir),
      stores: { open: (address) => openStore(address, platform), gzip: threadedGzip },
      connectToWatch: (address, auth) => connectToWatch(address, auth, { platform, transport }),
      awaitsPeers: (waiting) => {
        gateway.awaitPeers(waiting);
        inherited?.open();
      },
    });
    void node.stopped.then(() => compute.close());
    gateway.open(node);
    // The connection that woke the node has been waiting, and can now be served.
    inherited?.open();
    if (idle && use) new IdleShutdown(node, idle, use).start();
    return { node, transport };
  } catch (error) {
    inherited?.close();
    featureOptions.deploy?.close();
    throw error;
  }
}

/**
 * A peer sees all data without any grant. So a node with `auth` and no `secret` demands one all the
 * same: that of the command that has started it, or one that nobody else knows.
 * @throws LatticeError `invalid_argument` if the node expects peers, and could never link to them
 */
function linkSecretOf(
  { auth, secrets, linkSecret, join, minNodes }: NodeSettings,
  { ids }: Pick<NodePlatform, "ids">,
): string | undefined {
  if (auth === undefined || secrets.length > 0) return undefined;
  if (linkSecret !== undefined) return linkSecret;
  if (join.length === 0 && minNodes <= 1) return ids.unique() + ids.unique();
  throw invalid(
    "startNode",
    "a node with auth accepts no peers without a secret: make one with `latticework secret new`, " +
      "and give it to all nodes (option secret, LATTICEWORK_SECRET)",
  );
}

/**
 * Prepares the resources of the watchdog, usage and deploy features. Returns them as
 * `featureOptions`, along with the functions that the node starts with.
 */
async function prepareFeatures(
  settings: NodeSettings,
  { platform, ownModules }: Surroundings,
): Promise<Pick<NodeSettings, "functions"> & { readonly featureOptions: FeatureOptions }> {
  const { usage, cluster, dataDir } = settings;
  const featureOptions: FeatureOptions = {
    watchdog: { settings, world: realWatchdog(settings, platform.logger) },
    usage: usage && {
      cluster,
      dataDir,
      everyMs: usage.everyMs,
      receiver: typeof usage.to === "string" ? await usageFile(usage.to) : usage.to,
    },
  };
  if (!settings.acceptDeploys) return { featureOptions, functions: settings.functions };
  const { world, functions } = await realCode(settings, platform, await ownModules());
  return { featureOptions: { ...featureOptions, deploy: world }, functions };
}
