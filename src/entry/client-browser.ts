/** `latticework/client` in browsers: the same client over the global WebSocket. */
import { connectWith, type Client } from "../client/client.ts";
import type { ConnectOptions } from "../client/connect-options.ts";
import { browserPlatform } from "../platform/browser/browser-platform.ts";
import { onDoubt } from "../platform/browser/on-doubt.ts";
import { BrowserWebSocketTransport } from "../transport/browser/websocket-transport.ts";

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
 */
export function connect<F>(options: ConnectOptions): Promise<Client<F>> {
  const platform = browserPlatform();
  const transport = new BrowserWebSocketTransport(platform.timers);
  return connectWith<F>(options, {
    platform,
    transport,
    onDoubt: (look) => onDoubt(look, platform.timers),
  });
}
