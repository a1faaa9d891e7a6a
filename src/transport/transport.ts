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
   * Expands an address that may stand for several nodes into the addresses to dial. Never rejects.
   * @default each address is dialled as it is
   */
  resolve?(address: string): Promise<readonly string[]>;
  /** Accepts connections. Rejects with `LatticeError` (port in use, address refused …). */
  listen(options: ListenOptions, accept: Accept): Promise<Listener>;
}

export interface DialOptions {
  /** How long to wait for the connection to open. @default 5,000 */
  readonly timeoutMs?: number;
  /**
   * The size limit of incoming frames. A larger frame closes the connection with code 1009.
   * @default 16 MiB
   */
  readonly maxFrameBytes?: number;
}

export interface ListenOptions {
  /** The host address to listen on. @default "127.0.0.1" */
  readonly host?: string;
  /** The port to listen on, or 0 for any free port. */
  readonly port: number;
  readonly maxFrameBytes?: number;
  /**
   * The size limit of a connection's first frame, which arrives before the peer is identified. An
   * unidentified peer cannot make the listener buffer much more than this.
   * @default `maxFrameBytes`
   */
  readonly maxFirstFrameBytes?: number;
}

/** Called for every incoming connection, which is already open. */
export type Accept = (connection: Connection) => ConnectionHandlers;

export interface Listener {
  /** The address that the listener is bound to, as `ws://host:port`. */
  readonly address: string;
  /** Stops accepting connections. Existing ones stay open. */
  close(): Promise<void>;
}

export interface ConnectionHandlers {
  /** Called when a dialled connection opens. Accepted connections are open from the start. */
  open?(): void;
  /** Receives a frame. The handler may keep it, because its bytes are never overwritten. */
  frame(frame: Uint8Array): void;
  /** Receives a text message of a WebSocket. Without this handler, such a message closes the connection. */
  text?(text: string): void;
  /**
   * Called exactly once when the connection ends, even if dialling failed or this side closed it.
   */
  close(code: number, reason: CloseReason): void;
  /**
   * Whether the peer of an accepted connection is identified. Until then, little of its input is
   * buffered. Without this handler, a peer counts as identified after its first frame.
   */
  isKnown?(): boolean;
  /**
   * Called when `bufferedBytes` falls below the low-water mark after exceeding the high-water mark.
   */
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
  /** The headers of the HTTP request that opened an accepted connection. */
  readonly headers?: HttpHeaders | undefined;
  /** Bytes accepted by `send` but not yet passed to the operating system. */
  readonly bufferedBytes: number;
  /**
   * A count that grows while bytes arrive, even in the middle of a frame. Browsers cannot tell.
   */
  readonly receivedBytes?: number;
  /**
   * Whether the peer has proved that it knows the cluster's secret, which shows that it is a node
   * or acts for one.
   */
  readonly isProven?: boolean;
  /**
   * Whether the connection came from a web page, or through a proxy or an application. Such a peer
   * counts as a node only if it proves the cluster's secret.
   */
  readonly isRelayed?: boolean;
  /**
   * Whether the peer may take as long as it needs to read. Otherwise it is dropped when it has read
   * no whole frame for ten seconds.
   */
  isPatient?: boolean;
  /**
   * Sends a frame, or drops it if the connection is not open. The bytes are not copied, so the
   * caller must not modify them afterwards.
   */
  send(frame: Uint8Array): void;
  /**
   * Starts the closing handshake, or abandons a dial in progress. The `close` handler is then
   * called, and frames that arrive later are dropped.
   * @param code 1000 or 4000–4999; or 1001, 1008, 1009 or 1011–1013, to which browsers add 3000
   * @param reason truncated to 123 bytes
   * @throws `internal` for any other code
   */
  close(code: number, reason: string): void;
  /** Drops the connection now, without a handshake; `close` follows with type "lost". */
  terminate(): void;
}

/** When a connection's `bufferedBytes` exceeds this, its sender should wait for `drain`. */
export const highWaterBytes = 1024 * 1024;
export const lowWaterBytes = 256 * 1024;
