/**
 * Limits the memory that an unidentified connection can take. `ws` has one limit for all frames of
 * a server, and buffers a frame until it is complete. So this counts the bytes of the socket
 * itself: a first frame above the limit is refused as soon as the chunk that exceeds it has arrived
 * (64 KiB at most), whatever length the frame claims. The limit also covers later frames until the
 * peer is authenticated, and then the guard removes itself. A connection that is refused because of
 * its first frame stays under the limit until it is closed.
 */
import type { Socket } from "node:net";
import { closeCodes } from "../../wire/close-codes.ts";
import { otherSecretText } from "../../wire/link-secret-texts.ts";
import { tooLargeCode } from "../close-code.ts";
import type { ConnectionHandlers } from "../transport.ts";
import { ending } from "./failure.ts";
import type { AcceptingProof } from "./link-proof.ts";
import type { WebSocketConnection } from "./websocket-connection.ts";

/** Longest header of a client's frame: two bytes, eight of length, four of mask (RFC 6455, 5.2). */
const frameHeaderBytesMax = 14;
const tooLargeText = "the first frame is above its limit";

export interface Guard {
  readonly socket: Socket;
  readonly bytesMax: number;
  /**
   * Verifies the cluster's secret before any frame is passed on, if the peer claims to be a node.
   */
  readonly proof: AcceptingProof | undefined;
}

/**
 * Attaches `handlers` to a newly accepted connection, and limits how many bytes the peer may send
 * until it is authenticated.
 */
export function attachGuarded(
  connection: WebSocketConnection,
  handlers: ConnectionHandlers,
  { socket, bytesMax, proof }: Guard,
): void {
  let hasBegun = false;
  let bytes = 0;
  const refuse = (): void => {
    socket.off("data", count);
    if (connection.state === "open") {
      connection.refuse(tooLargeCode, tooLargeText);
      // Do not wait for the rest, which would be buffered.
      socket.destroySoon();
    } else {
      connection.abandon(ending("closed", tooLargeText, tooLargeCode));
    }
  };
  // Runs after the listener of `ws`, which passes on complete frames synchronously.
  const count = (chunk: Uint8Array): void => {
    bytes += chunk.length;
    const isKnown = hasBegun && handlers.isKnown?.() !== false;
    if (isKnown && connection.state === "open") socket.off("data", count);
    else if (bytes > bytesMax + frameHeaderBytesMax) refuse();
  };
  socket.on("data", count);
  connection.attach({
    frame: (frame) => {
      if (frame.length > bytesMax) {
        refuse();
        return;
      }
      if (proof !== undefined && !connection.isProven) {
        connection.isProven = proof.isProvenBy(frame);
        if (connection.isProven) bytes = 0;
        else connection.refuse(closeCodes.unauthenticated, otherSecretText);
        return;
      }
      hasBegun = true;
      // Later frames get their own allowance, because the first may have used up the limit.
      bytes -= bytesMax;
      connection.attach(handlers);
      handlers.frame(frame);
    },
    close: (code, reason) => {
      handlers.close(code, reason);
    },
    drain: () => handlers.drain?.(),
  });
}
