/**
 * The module that the watchdog thread loads to warn other nodes, over the real network, that this
 * node is blocked.
 */
import { ClusterSecret } from "../../platform/node/cluster-secret.ts";
import { nodeTimers } from "../../platform/node/node-timers.ts";
import { nodeClock } from "../../platform/node/node-clock.ts";
import { WebSocketTransport } from "../../transport/node/websocket-transport.ts";
import { sendWarning, type Warning } from "./warning.ts";

/** Sends a warning from the watchdog's thread, and returns the number of nodes that accepted it. */
export function runTask(warning: Warning): Promise<number> {
  const { secrets, cluster } = warning;
  const secret = secrets.length === 0 ? undefined : new ClusterSecret(secrets, cluster);
  const timers = nodeTimers(nodeClock);
  const transport = new WebSocketTransport(timers, { policy: { secret } });
  return sendWarning(warning, { transport, timers });
}
