/**
 * Connects a client for the duration of one command. Addresses that nodes advertise are verified
 * before use: through a tunnel, the server's `127.0.0.1:7400` may be a different cluster on this
 * machine.
 */
import type { Functions } from "latticework";
import { connect, type Client, type ConnectOptions } from "latticework/client";
import { asGiven, entrancesOf, restartWaitMs } from "./addresses.ts";
import { tokenFromEnvironment } from "./credentials.ts";
import { allNodes, Operator } from "./operate/operator.ts";
import type { Invocation } from "./verb.ts";

/** The connection timeout is short because a person is waiting for the command. */
const connectTimeoutMs = 3_000;
const checkTimeoutMs = 1_000;
/** The most addresses that a client accepts. */
const addressesMax = 64;

type Work<T> = (client: Client<Functions>) => Promise<T>;
type Way = Pick<ConnectOptions, "nodes" | "cluster" | "direct">;

/**
 * Runs `work` with a client, then closes the client. All calls are forwarded by a node given in
 * `--node`.
 */
export function connected<T>(invocation: Invocation, work: Work<T>): Promise<T> {
  return connectedBy({ nodes: [], direct: false }, invocation, work);
}

/**
 * Runs a long-running command's `work` with a client, then closes the client. The client also uses
 * the cluster's other reachable nodes, so it survives the loss of the node given in `--node`. If
 * all nodes are reachable, calls go to them directly instead of being forwarded.
 */
export async function connectedToAll<T>(
  invocation: Invocation,
  work: (client: Client<Functions>, isForwarded: boolean) => Promise<T>,
): Promise<T> {
  const way = await wayToAll(invocation);
  return connectedBy(way, invocation, (client) => work(client, way.direct === false));
}

async function wayToAll(invocation: Invocation): Promise<Way> {
  try {
    const entry = await Operator.reach(invocation, checkTimeoutMs);
    const { status, nodes } = await allNodes(entry, checkTimeoutMs);
    const reached = nodes.flatMap(({ reached }) => reached?.operator.address ?? []);
    const isOpen = nodes.every(({ member }) => reached.includes(member.address));
    // The entry is among the given addresses, where it has its login.
    const others = reached.filter((address) => address !== entry.address);
    return { nodes: others, cluster: status.cluster, direct: isOpen ? undefined : false };
  } catch {
    // A token for calls may lack the grant `observe`. Any other failure is reported when
    // connecting.
    return { nodes: [], direct: false };
  }
}

async function connectedBy<T>(way: Way, invocation: Invocation, work: Work<T>): Promise<T> {
  const { addresses, areRestarted } = entrancesOf(invocation);
  const client = await connect<Functions>({
    ...way,
    nodes: [...new Set([...addresses, ...way.nodes])]
      .slice(0, addressesMax)
      .map((address) => asGiven(address, invocation)),
    timeoutMs: areRestarted ? restartWaitMs : connectTimeoutMs,
    auth: tokenFromEnvironment(),
  });
  try {
    return await work(client);
  } finally {
    await client.close();
  }
}
