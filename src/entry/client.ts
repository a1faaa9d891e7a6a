/**
 * `latticework/client` outside browsers: calls functions over WebSockets.
 *
 * @module
 */
import { connectWith, type Client } from "../client/client.ts";
import type { ConnectOptions } from "../client/connect-options.ts";
import { clientPlatform } from "../platform/node/client-platform.ts";
import { programTracer } from "../platform/node/program-tracer.ts";
import { WebSocketTransport } from "../transport/node/websocket-transport.ts";

// This lets a user's compiler name the types that come from another entry point.
export type {} from "./main.ts";

export type { Client } from "../client/client.ts";
export type { ConnectOptions } from "../client/connect-options.ts";
export type {
  DocumentEvents,
  LiveDocument,
  SharedState,
} from "../client/documents/live-document.ts";
export type { OfflineOptions, SettledCall } from "../client/offline/offline-options.ts";
export type { ClientEvent, ClientStatus } from "../client/presence.ts";
export type { HandleOf } from "../definition/calling/handle.ts";
export { LatticeError } from "../model/error.ts";

/**
 * Connects to a cluster. Resolves when a node has answered and sent its routing table.
 *
 * @throws LatticeError `invalid_argument` for invalid options, `unavailable` if no join address
 *   answers within `timeoutMs`, `incompatible` if the cluster or its version does not match,
 *   `unauthenticated` if the credentials are refused
 * @example
 * ```ts
 * import { crdt, defineFunction } from "latticework";
 * import { connect } from "latticework/client";
 *
 * const counter = defineFunction({
 *   state: { count: crdt.counter() },
 *   handlers: { add: (ctx, by: number) => ctx.state.count.add(by) },
 * });
 * const client = await connect<{ counter: typeof counter }>({
 *   nodes: ["ws://127.0.0.1:7400"],
 * });
 * await client.get("counter", "visits").add(1);
 * await client.close();
 * ```
 */
export async function connect<F>(options: ConnectOptions): Promise<Client<F>> {
  const platform = clientPlatform(await programTracer());
  const transport = new WebSocketTransport(platform.timers);
  return connectWith<F>(options, { platform, transport });
}
