/**
 * Limits and intervals that all transports share, so that the simulated network fails like the real
 * one.
 */
import { clientLimits } from "../model/client-limits.ts";

/** The default size limit of a frame. A larger frame closes the connection with code 1009. */
export const maxFrameBytesDefault = 16 * 1024 * 1024;
export const dialTimeoutMsDefault = 5000;
/**
 * The default limit on the bytes queued for sending to a peer. Above it, a peer that reads nothing
 * is disconnected within seconds.
 */
export const maxBufferedBytesDefault = clientLimits.unreadBytesMax;
/** A peer that reads none of its pending bytes for this long is disconnected. */
export const stuckMsDefault = 10_000;
/**
 * An event stream with no traffic for this long is closed. This must exceed the gateway's
 * `keepAliveMs`.
 */
export const streamSilenceMsMax = 45_000;
/** The time limit for receiving a complete HTTP request. */
export const requestTimeoutMs = 30_000;
/** A peer that has sent nothing for this long is pinged. */
export const silentMsDefault = 15_000;
/** A peer that does not answer the ping within this time is dropped. */
export const pongTimeoutMsDefault = 10_000;
/**
 * The time limit for a close handshake, and for connections to end after their node has stopped.
 */
export const closeTimeoutMs = 3000;
/**
 * The maximum number of sockets that have not finished the HTTP handshake. Beyond it, the oldest
 * are closed.
 */
export const unfinishedHandshakeCountMax = 1024;
/** How long the HTTP handshake may take. */
export const handshakeTimeoutMs = 5000;
/** The maximum number of open connections per listener. Further ones get status 503. */
export const connectionCountMax = 10_000;
/**
 * The size limit of a request's headers. It is twice nginx's default limit, because the cookies and
 * tokens of large organizations come close to that default.
 */
export const maxHeaderBytes = 64 * 1024;
/**
 * How long an idle HTTP connection stays open. This exceeds the one or two minutes for which
 * proxies keep idle connections, because a proxy answers 502 if the node closes one just as it is
 * reused.
 */
export const idleConnectionMs = 125_000;
/**
 * The maximum number of fragments in one WebSocket message. Nodes never fragment, but browsers may.
 */
export const fragmentCountMax = 1024;
/**
 * The frame size limit is divided by this to get the maximum number of chunks (socket reads)
 * buffered for one frame. It is below the packet size of any network, so only a peer that sends
 * abnormally small chunks reaches that maximum.
 */
export const chunkBytesMin = 512;
/**
 * The limits of the WebSockets of routes. Their peers are any program on any link, and the system's buffers can hold
 * megabytes, behind which a ping or a close waits while the peer seems to read nothing.
 */
export const routeSocketLimits = {
  stuckMs: 60_000,
  pongTimeoutMs: 60_000,
  closeTimeoutMs: 60_000,
  /** This lets the largest message come in fragments of 1 KiB. */
  fragmentCountMax: 16 * 1024,
} as const;
