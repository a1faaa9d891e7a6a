/**
 * Limits and intervals that all transports share, so that the simulated network fails like the real
 * one.
 */
import { limits } from "../model/limits.ts";

/** Frames above it close the connection with 1009. */
export const maxFrameBytesDefault = 16 * 1024 * 1024;
export const dialTimeoutMsDefault = 5000;
/** If more bytes than this wait and the peer reads nothing, it is dropped within seconds. */
export const maxBufferedBytesDefault = limits.unreadBytesMax;
/** A peer that reads none of the waiting bytes for so long is dropped. */
export const stuckMsDefault = 10_000;
/** An event stream on which nothing moves for so long is dropped; see `keepAliveMs` of the gateway. */
export const streamSilenceMsMax = 45_000;
/** How long a request may take to arrive whole. */
export const requestTimeoutMs = 30_000;
/** After so long without any message, the peer is pinged. */
export const silentMsDefault = 15_000;
/** A peer that does not answer the ping within this time is dropped. */
export const pongTimeoutMsDefault = 10_000;
/** How long a close handshake may take, and a connection may outlive its node. */
export const closeTimeoutMs = 3000;
/** Accepted sockets per node that have not finished the HTTP handshake; the oldest make room. */
export const unfinishedHandshakeCountMax = 1024;
/** How long the HTTP handshake may take. */
export const handshakeTimeoutMs = 5000;
/** Open connections per listener; more are answered 503. */
export const connectionCountMax = 10_000;
/** Twice what nginx passes on by default; cookies and tokens of large organizations come close to that. */
export const maxHeaderBytes = 64 * 1024;
/**
 * An idle connection is closed after so long. Proxies keep theirs for one or two minutes, and answer
 * 502 if the node closes one just as they use it again.
 */
export const idleConnectionMs = 125_000;
/** Our own ends send a frame in one piece; browsers may fragment large ones. */
export const fragmentCountMax = 1024;
/**
 * A chunk is the result of one read of the socket; 512 bytes are less than a packet of any network.
 */
export const chunkBytesMin = 512;
