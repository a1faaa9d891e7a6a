/** An unmodified `y-websocket` client in this process. */
import { WebSocket } from "ws";
import { WebsocketProvider } from "y-websocket";
import * as Y from "yjs";

/** @param room `function/key` */
export function yjsClient(address: string, room: string, params: Record<string, string> = {}) {
  const doc = new Y.Doc();
  // Each one listens for the end of the process.
  process.setMaxListeners(process.getMaxListeners() + 1);
  // Without its channel between tabs, nothing gets past the nodes.
  const options = { WebSocketPolyfill: WebSocket as never, disableBc: true, params };
  const provider = new WebsocketProvider(`${address}/yjs`, room, doc, options);
  const closeCodes: number[] = [];
  provider.on(
    "connection-close",
    (event: { code: number } | null) => event && closeCodes.push(event.code),
  );
  return {
    doc,
    provider,
    closeCodes,
    body: doc.getText("body"),
    synced: new Promise<unknown>((resolve) => provider.once("sync", resolve)),
    socket: () => provider.ws as unknown as WebSocket,
    [Symbol.dispose]() {
      provider.destroy();
      doc.destroy();
      process.setMaxListeners(process.getMaxListeners() - 1);
    },
  };
}
