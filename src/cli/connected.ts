/**
 * A client for the time of one command. It does not dial the addresses that nodes advertise without
 * checking them: through a tunnel, `127.0.0.1:7400` of the server is another cluster on this machine.
 */
import type { Functions } from "latticework";
import { connect, type Client, type ConnectOptions } from "latticework/client";
import { entrancesOf, restartWaitMs } from "./addresses.ts";
import { tokenFromEnvironment } from "./credentials.ts";
import { allNodes, Operator } from "./operate/operator.ts";
import type { Invocation } from "./verb.ts";

/** Short, because somebody is waiting in front of it. */
const connectTimeoutMs = 3_000;
const checkTimeoutMs = 1_000;
/** As many as a client takes. */
const addressesMax = 64;

type Work<T> = (client: Client<Functions>) => Promise<T>;
type Way = Pick<ConnectOptions, "nodes" | "cluster" | "direct">;

/** Calls through a node of `--node`, which forwards, and closes the client when `work` has ended. */
export function connected<T>(invocation: Invocation, work: Work<T>): Promise<T> {
  return connectedBy({ nodes: [], direct: false }, invocation, work);
}

/**
 * The same for a command that runs for long: it also uses the other nodes that it can identify, so
 * it outlives the one that was named. It calls them directly if that is all of them.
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
    return { nodes: reached, cluster: status.cluster, direct: isOpen ? undefined : false };
  } catch {
    // A token for calls need not have the grant `observe`. Any other cause, connecting reports.
    return { nodes: [], direct: false };
  }
}

async function connectedBy<T>(way: Way, invocation: Invocation, work: Work<T>): Promise<T> {
  const { addresses, areRestarted } = entrancesOf(invocation);
  const client = await connect<Functions>({
    ...way,
    nodes: [...new Set([...addresses, ...way.nodes])].slice(0, addressesMax),
    timeoutMs: areRestarted ? restartWaitMs : connectTimeoutMs,
    auth: tokenFromEnvironment(),
  });
  try {
    return await work(client);
  } finally {
    await client.close();
  }
}
