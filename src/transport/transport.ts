/**
 * Moves frames between addresses. A frame is an opaque byte string. Frames are delivered whole, in
 * order and at most once; if one is lost, so are all after it. Implementations: WebSockets
 * (`node/`, `browser/`), memory, and the simulator's network, all tested by one conformance suite.
 */
import type { HttpHeaders } from "./http.ts";

export interface Transport {
  /** Opens a connection; the outcome arrives through `handlers`. Returns it in state "opening". */
  dial(address: string, handlers: ConnectionHandlers, options?: DialOptions): Connection;
  /**
   * The addresses to dial for one that may stand for several nodes; never rejects.
   * @default each address stands for one
   */
  resolve?(address: string): Promise<readonly string[]>;
  /** Accepts connections. Rejects with `LatticeError` (port in use, address refused …). */
  listen(options: ListenOptions, accept: Accept): Promise<Listener>;
}

export interface DialOptions {
  /** Default 5,000. */
  readonly timeoutMs?: number;
  /** Frames above it close the connection with 1009. Default 16 MiB. */
  readonly maxFrameBytes?: number;
}

export interface ListenOptions {
  /** Default "127.0.0.1". */
  readonly host?: string;
  /** 0 picks a free one. */
  readonly port: number;
  readonly maxFrameBytes?: number;
  /**
   * Like `maxFrameBytes`, for the first frame of every connection, when the peer is still unknown.
   * Hardly more of it is ever buffered. Default `maxFrameBytes`.
   */
  readonly maxFirstFrameBytes?: number;
}

/** Called for every incoming connection, which is already open. */
export type Accept = (connection: Connection) => ConnectionHandlers;

export interface Listener {
  /** `ws://host:port` as bound. */
  readonly address: string;
  /** Stops accepting; open connections stay. */
  close(): Promise<void>;
}

export interface ConnectionHandlers {
  /** Only for dialled connections. */
  open?(): void;
  /** `frame` can be kept: it is never written to again. */
  frame(frame: Uint8Array): void;
  /** Called exactly once, also if dialling failed (`reason` says how) and after `close`. */
  close(code: number, reason: CloseReason): void;
  /**
   * Whether it is known who is at the other end of an accepted connection. Until then little of what
   * it sends is buffered. Absent: with its first frame.
   */
  isKnown?(): boolean;
  /** `bufferedBytes` fell below the low-water mark after having been above the high one. */
  drain?(): void;
}

/**
 * How a connection ended: `refused` (the host answers that nobody listens: hard evidence of a
 * crash), `unreachable` (timed out or no route), `lost` (broke without a close handshake), `closed`
 * (with a close handshake: see the code).
 */
export interface CloseReason {
  readonly type: "refused" | "unreachable" | "lost" | "closed";
  readonly message: string;
}

export interface Connection {
  readonly state: "opening" | "open" | "closing" | "closed";
  readonly remoteAddress: string;
  /** Of the request by which it was opened, for accepted connections over HTTP. */
  readonly headers?: HttpHeaders | undefined;
  /** Bytes accepted by `send` but not yet passed to the operating system. */
  readonly bufferedBytes: number;
  /** The other end has proved that it knows the cluster's secret: it is a node, or belongs to one. */
  readonly isProven?: boolean;
  /** It came from a web page, through a proxy or through an application: a node only if proven. */
  readonly isRelayed?: boolean;
  /** The connection keeps a reference: the caller must not write to these bytes again. Ignored unless open. */
  send(frame: Uint8Array): void;
  /**
   * Close handshake with a code (1000, 4000–4999, and 1001, 1008, 1009, 1011–1013, which travel as
   * 3000 more from browsers) and a reason, cut at 123 bytes. On a connection that is still opening,
   * it abandons the dial; `close` follows with this code. Frames that arrive later are dropped.
   * @throws `internal` for any other code
   */
  close(code: number, reason: string): void;
  /** Drops the connection now, without a handshake; `close` follows with type "lost". */
  terminate(): void;
}

/** Water marks on `bufferedBytes`; above `high` a sender stops queueing until `drain`. */
export const highWaterBytes = 1024 * 1024;
export const lowWaterBytes = 256 * 1024;
