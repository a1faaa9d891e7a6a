/** The options with which `ws` opens and accepts WebSockets. */
import type { ServerOptions, WebSocketServer } from "ws";
import { chunkBytesMin, closeTimeoutMs, fragmentCountMax } from "../limits.ts";
import * as ws from "./ws.ts";

export function socketServer(maxFrameBytes: number, options: ServerOptions = {}): WebSocketServer {
  return new ws.WebSocketServer({
    noServer: true,
    clientTracking: false,
    ...socketOptions(maxFrameBytes),
    ...options,
  });
}

/**
 * Returns the `ws` options for all sockets. The library's types lack `maxFragments`,
 * `maxBufferedChunks` and `closeTimeout`, so these are added by an object spread, which the
 * compiler accepts.
 */
export function socketOptions(maxFrameBytes: number): {
  perMessageDeflate: false;
  maxPayload: number;
  allowSynchronousEvents: true;
  skipUTF8Validation: true;
} {
  const hardening = {
    maxFragments: fragmentCountMax,
    maxBufferedChunks: Math.max(fragmentCountMax, Math.ceil(maxFrameBytes / chunkBytesMin)),
    closeTimeout: closeTimeoutMs,
  };
  return {
    // Compression costs ten times as much as the rest of a small message, even if it gains nothing.
    perMessageDeflate: false,
    maxPayload: maxFrameBytes,
    // Handles frames that arrive together in one go, which is worth a third of the throughput.
    allowSynchronousEvents: true,
    // Only routes take text frames.
    skipUTF8Validation: true,
    ...hardening,
  };
}
