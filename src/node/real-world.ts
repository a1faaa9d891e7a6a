/** Starts a node in this process: with ports, files, threads, and the features that need them. */
import { ThreadPool } from "../features/compute/thread-pool.ts";
import { acceptingDeploys, deployFeature } from "../features/deploy/feature.ts";
import type { OwnModules } from "../features/deploy/load-bundle.ts";
import { realCode } from "../features/deploy/real-code.ts";
import { realWatchdog } from "../features/quarantine/real-watchdog.ts";
import { watchdogFeature } from "../features/quarantine/watchdog-feature.ts";
import { reportingUsage } from "../features/usage/feature.ts";
import { usageFile } from "../features/usage/usage-file.ts";
import { nodeFolder } from "../platform/node/node-folder.ts";
import type { NodePlatform } from "../platform/platform.ts";
import type { Feature } from "../runtime/feature.ts";
import { InheritedSocket } from "../transport/node/inherited-socket.ts";
import { Visits } from "../transport/node/visits.ts";
import type { WebSocketTransport } from "../transport/node/websocket-transport.ts";
import { billSleep } from "./bill-sleep.ts";
import { allFeatures } from "./features.ts";
import { IdleWatch } from "./idle-watch.ts";
import type { LatticeNode } from "./lattice-node.ts";
import { launchNode } from "./launch.ts";
import { nodeTransport } from "./node-transport.ts";
import type { NodeSettings } from "./options.ts";
import type { WatchingClient } from "./own-watches.ts";

/** What the layers above this one add. */
export interface Surroundings {
  readonly platform: NodePlatform;
  readonly gateway: NonNullable<Parameters<typeof nodeTransport>[2]> & {
    open(node: LatticeNode): void;
  };
  readonly connectToWatch: (
    address: string,
    auth: string,
    through: { readonly platform: NodePlatform; readonly transport: WebSocketTransport },
  ) => Promise<WatchingClient>;
  /** For deployed code. */
  readonly ownModules: () => Promise<OwnModules>;
}

/** Resolves when it is ready. @throws LatticeError as `launchNode` does */
export async function launchRealNode(
  given: NodeSettings,
  surroundings: Surroundings,
): Promise<{ readonly node: LatticeNode; readonly transport: WebSocketTransport }> {
  const { platform, gateway, connectToWatch } = surroundings;
  const { fd, idle, dataDir, computeThreads: threads } = given;
  const { features, functions, close } = await featuresOf(given, surroundings);
  const inherited = fd === undefined ? undefined : await InheritedSocket.take(fd);
  const { address: host, port } = inherited?.address ?? { address: given.host, port: given.port };
  const settings = { ...given, functions, host, port };
  const visits = idle && new Visits(idle.afterMs);
  try {
    const transport = nodeTransport(settings, platform, gateway, { inherited, visits });
    const compute = new ThreadPool({ logger: platform.logger, threads });
    const node = await launchNode(settings, {
      platform,
      transport,
      compute,
      features,
      folder: dataDir === undefined ? undefined : nodeFolder(dataDir),
      connectToWatch: (address, auth) => connectToWatch(address, auth, { platform, transport }),
      awaitsPeers: () => inherited?.open(),
    });
    void node.stopped.then(() => compute.close());
    billSleep(node, dataDir);
    gateway.open(node);
    // Whoever has woken the node has waited until now.
    inherited?.open();
    if (idle && visits) new IdleWatch(node, idle, visits).start();
    return { node, transport };
  } catch (error) {
    inherited?.close();
    close();
    throw error;
  }
}

/** Also returns the functions that the node begins with, and what to call if it cannot start. */
async function featuresOf(
  settings: NodeSettings,
  { platform, ownModules }: Surroundings,
): Promise<
  Pick<NodeSettings, "functions"> & {
    readonly features: readonly Feature[];
    readonly close: () => void;
  }
> {
  const { usage, cluster } = settings;
  const watchdog = watchdogFeature(settings, realWatchdog(settings, platform.logger));
  const features = [...allFeatures, watchdog];
  if (usage !== undefined) {
    const receiver = typeof usage.to === "string" ? await usageFile(usage.to) : usage.to;
    features.push(reportingUsage({ cluster, everyMs: usage.everyMs, receiver }));
  }
  if (!settings.acceptDeploys)
    return { features, functions: settings.functions, close: () => undefined };
  const { world, functions } = await realCode(settings, platform, await ownModules());
  // Before the hooks of all others, which run users' code.
  features.splice(features.indexOf(deployFeature) + 1, 0, acceptingDeploys(world));
  return { features, functions, close: world.close };
}
