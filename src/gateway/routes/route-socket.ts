/**
 * The WebSocket of a route, with the interface of https://websockets.spec.whatwg.org. It allows more than a
 * browser's does: what is sent or closed before it opens waits for that, and it takes a server's close codes.
 */
import { isArrayBuffer, isThenable } from "../../model/any-realm.ts";
import { noop } from "../../model/empty.ts";
import { abnormalCode, noStatusCode, reasonBytesMax } from "../../transport/close-code.ts";
import type { SocketHandlers, SocketWire } from "../../transport/exchange.ts";

const states = { CONNECTING: 0, OPEN: 1, CLOSING: 2, CLOSED: 3 } as const;
/** A peer with more than this waiting for it is behind. */
const behindBytes = 64 * 1024;

export interface SocketOwner {
  /** Runs a listener. */
  run(listener: () => unknown): unknown;
  /** Is called with what a listener throws or rejects with, which would otherwise end the process. */
  failed(error: unknown): void;
  /** Whether messages may pile up for a peer that is behind. Otherwise that is cut off. */
  mayBuffer(): boolean;
  /** Is called before the event `close`. */
  closed(): void;
}

type Message = string | Uint8Array | Blob;
type Listener = Parameters<EventTarget["addEventListener"]>[1];

// eslint-disable-next-line latticework/no-restricted-syntax -- the standard's interface is an EventTarget
export class RouteSocket extends EventTarget implements WebSocket {
  // These are defined on the prototype.
  declare readonly CONNECTING: 0;
  declare readonly OPEN: 1;
  declare readonly CLOSING: 2;
  declare readonly CLOSED: 3;
  declare onopen: WebSocket["onopen"];
  declare onmessage: WebSocket["onmessage"];
  declare onerror: WebSocket["onerror"];
  declare onclose: WebSocket["onclose"];

  readonly url: string;
  readonly extensions = "";
  protocol = "";
  binaryType: "blob" | "arraybuffer" = "blob";
  readonly #owner: SocketOwner;
  #state: (typeof states)[keyof typeof states] = states.CONNECTING;
  #wire: SocketWire | undefined;
  /** The messages that wait for the socket to open, or for a `Blob` before them to be read. */
  #waiting: Message[] = [];
  #waitingBytes = 0;
  #isReading = false;
  /** The arguments of `close`, which takes effect after the waiting messages. */
  #closing: readonly [code: number | undefined, reason: string] | undefined;
  readonly #guards = new WeakMap<Listener, (event: Event) => void>();
  /** The values of `onopen` and its like, by the type of their event. */
  readonly #attributes: Partial<Record<string, (event: Event) => unknown>> = {};

  constructor(url: string, owner: SocketOwner) {
    super();
    this.url = url.replace(/^http/, "ws");
    this.#owner = owner;
  }

  static {
    Object.assign(this.prototype, states);
    for (const type of ["open", "message", "error", "close"]) {
      const listener = function (this: RouteSocket, event: Event): unknown {
        return this.#attributes[type]?.call(this, event);
      };
      Object.defineProperty(this.prototype, `on${type}`, {
        get(this: RouteSocket) {
          return this.#attributes[type] ?? null;
        },
        set(this: RouteSocket, value: unknown) {
          this.#attributes[type] =
            typeof value === "function" ? (value as () => unknown) : undefined;
          this.addEventListener(type, listener);
        },
      });
    }
  }

  get readyState(): number {
    return this.#state;
  }

  get bufferedAmount(): number {
    return this.#waitingBytes + (this.#wire?.bufferedBytes ?? 0);
  }

  send(data: unknown): void {
    if (this.#state >= states.CLOSING) return;
    const wire = this.#wire;
    if (wire && wire.bufferedBytes > behindBytes && !this.#owner.mayBuffer())
      return wire.terminate();
    const message = messageOf(data);
    this.#waiting.push(message);
    this.#waitingBytes += sizeOf(message);
    this.#flush();
  }

  /** @throws DOMException for a code that RFC 6455 does not let an endpoint send, or a reason above 123 bytes */
  close(code?: number, reason = ""): void {
    if (code !== undefined && !isCloseCode(code))
      throw new DOMException(
        `${code} is no close code: use 1000, or 3000 to 4999`,
        "InvalidAccessError",
      );
    if (Buffer.byteLength(reason) > reasonBytesMax)
      throw new DOMException(`a reason may have ${reasonBytesMax} bytes`, "SyntaxError");
    if (this.#state >= states.CLOSING) return;
    this.#state = states.CLOSING;
    this.#closing = [code ?? (reason === "" ? undefined : 1000), reason];
    this.#flush();
  }

  override addEventListener(
    ...[type, listener, options]: Parameters<EventTarget["addEventListener"]>
  ): void {
    super.addEventListener(type, this.#guardOf(listener), options);
  }

  override removeEventListener(
    ...[type, listener, options]: Parameters<EventTarget["removeEventListener"]>
  ): void {
    super.removeEventListener(type, this.#guardOf(listener), options);
  }

  /** Whether the handshake has been answered. */
  get isAccepted(): boolean {
    return this.#wire !== undefined;
  }

  /** Receives what arrives on the socket's wire. */
  readonly handlers: SocketHandlers = {
    text: (text) => this.#received(text),
    frame: (bytes) =>
      this.#received(
        this.binaryType === "arraybuffer"
          ? bytes.slice().buffer
          : new Blob([bytes as Uint8Array<ArrayBuffer>]),
      ),
    close: (code, { message }) => this.#closed(code, message),
  };

  open(wire: SocketWire, protocol: string): void {
    this.#wire = wire;
    this.protocol = protocol;
    this.#flush();
    if (this.#state !== states.CONNECTING) return;
    this.#state = states.OPEN;
    this.dispatchEvent(new Event("open"));
  }

  /** Closes a socket that will never open. */
  abandon(): void {
    this.#closed(abnormalCode, "");
  }

  #received(data: unknown): void {
    if (this.#state === states.OPEN) this.dispatchEvent(new MessageEvent("message", { data }));
  }

  #closed(code: number, message: string): void {
    if (this.#state === states.CLOSED) return;
    this.#state = states.CLOSED;
    this.#waiting = [];
    this.#owner.closed();
    const wasClean = code !== abnormalCode;
    const reason = wasClean && code !== noStatusCode ? message : "";
    if (!wasClean) this.dispatchEvent(new Event("error"));
    this.dispatchEvent(new CloseEvent("close", { code, reason, wasClean }));
  }

  #flush(): void {
    const wire = this.#wire;
    if (wire === undefined || this.#isReading) return;
    const messages = this.#waiting;
    this.#waiting = [];
    for (const [at, message] of messages.entries()) {
      if (message instanceof Blob) {
        this.#waiting = messages.slice(at + 1);
        return void this.#sendBlob(wire, message);
      }
      this.#waitingBytes -= sizeOf(message);
      wire.send(message);
    }
    if (this.#closing !== undefined) wire.closeWith(...this.#closing);
  }

  async #sendBlob(wire: SocketWire, blob: Blob): Promise<void> {
    this.#isReading = true;
    try {
      wire.send(await blob.bytes());
    } catch (error) {
      this.#waiting = [];
      this.#owner.failed(error);
    }
    this.#waitingBytes -= blob.size;
    this.#isReading = false;
    this.#flush();
  }

  #guardOf(listener: Listener): (event: Event) => void {
    // The standard ignores a listener that is null.
    if (Object(listener) !== listener) return noop;
    return this.#guards.getOrInsertComputed(listener, () => (event) => {
      const failed = (error: unknown): void => this.#owner.failed(error);
      try {
        const result = this.#owner.run(() =>
          typeof listener === "function" ? listener.call(this, event) : listener.handleEvent(event),
        );
        if (isThenable(result)) result.then(noop, failed);
      } catch (error) {
        failed(error);
      }
    });
  }
}

/** Bytes are copied, because the caller may change them while they wait. */
function messageOf(data: unknown): Message {
  if (ArrayBuffer.isView(data))
    return new Uint8Array(data.buffer, data.byteOffset, data.byteLength).slice();
  if (isArrayBuffer(data)) return new Uint8Array(data).slice();
  return data instanceof Blob ? data : String(data);
}

function sizeOf(message: Message): number {
  return message instanceof Blob ? message.size : message.length;
}

/** The codes of RFC 6455, 7.4, without those that only report how a connection has ended. */
function isCloseCode(code: number): boolean {
  const isDefined = code >= 1000 && code <= 1014 && (code < 1004 || code > abnormalCode);
  return Number.isInteger(code) && (isDefined || (code >= 3000 && code <= 4999));
}
