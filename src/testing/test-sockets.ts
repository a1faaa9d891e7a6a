/** Connects a test to the WebSocket of a route on a simulated node. */
import type { RouteSocket, SocketOwner } from "../gateway/routes/route-socket.ts";
import { noop } from "../model/empty.ts";
import type { Timers } from "../platform/platform.ts";
import type { VirtualTime } from "../platform/virtual/virtual-time.ts";
import { abnormalCode, noStatusCode } from "../transport/close-code.ts";
import type { SocketHandlers, SocketWire } from "../transport/exchange.ts";
import { pacedNext } from "./real-pace.ts";
import type { Life } from "./simulated-cluster.ts";

const delayMs = 1;
/** A test's socket notices this soon that its node has crashed. */
const lookEveryMs = 100;
/** While a test waits for an event, time runs at real pace for this long, because the route may do real work. */
const realPaceMs = 1_000;

/** A test's listeners are not guarded: what they throw fails the test. */
export const ownedByTest: SocketOwner = {
  run: (listener) => listener(),
  failed: (error) =>
    void Promise.resolve().then(() => {
      throw error;
    }),
  mayBuffer: () => true,
  closed: noop,
};

/** Joins a test's socket to the handlers of a route's, and returns the wire on which the route sends. */
export function connectSockets(
  time: VirtualTime,
  life: Life,
  socket: RouteSocket,
  ofRoute: SocketHandlers,
): SocketWire {
  const [toTest, toRoute] = [
    new Direction(time.timers, socket.handlers),
    new Direction(life.platform.timers, ofRoute),
  ];
  [toTest.back, toRoute.back] = [toRoute, toTest];
  const look = (): void => {
    if (life.state !== "up" && life.state !== "paused") toTest.terminate();
    else if (!toTest.isClosed) time.timers.after(lookEveryMs, look);
  };
  look();
  time.timers.after(delayMs, () => socket.open(toRoute, socket.protocol));
  runWhileAwaited(time, socket);
  return toTest;
}

/** Carries messages to one end of a pair of sockets. */
class Direction implements SocketWire {
  readonly bufferedBytes = 0;
  back!: Direction;
  isClosed = false;
  readonly #timers: Timers;
  readonly #handlers: SocketHandlers;

  constructor(timers: Timers, handlers: SocketHandlers) {
    this.#timers = timers;
    this.#handlers = handlers;
  }

  send(message: Uint8Array | string): void {
    if (this.isClosed) return;
    if (typeof message !== "string") this.#later(() => this.#handlers.frame(message));
    else this.#later(() => this.#handlers.text(message));
  }

  closeWith(code: number | undefined, reason: string): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#later(() => {
      this.#handlers.close(code ?? noStatusCode, { type: "closed", message: reason });
      this.back.closeWith(code, reason);
    });
  }

  terminate(): void {
    this.closeWith(abnormalCode, "");
  }

  #later(deliver: () => void): void {
    this.#timers.after(delayMs, deliver);
  }
}

/** Lets time run while a listener waits for one event, as that of `events.once` does. */
function runWhileAwaited(time: VirtualTime, socket: RouteSocket): void {
  const add = socket.addEventListener.bind(socket);
  socket.addEventListener = (type, listener, options) => {
    add(type, listener, options);
    if (typeof options !== "object" || options.once !== true) return;
    const event = new Promise((resolve) => {
      for (const end of [type, "close"]) add(end, resolve, { once: true });
    });
    const slowUntilAt = time.now + realPaceMs;
    pacedNext(time, event, () => time.now < slowUntilAt).catch(noop);
  };
}
