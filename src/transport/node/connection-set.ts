/**
 * All connections of one transport and the one timer that checks them. The timer runs only while
 * there are connections, so it does not keep the process alive on its own.
 */
import type { Timer, Timers } from "../../platform/platform.ts";
import {
  maxBufferedBytesDefault,
  pongTimeoutMsDefault,
  silentMsDefault,
  stuckMsDefault,
} from "../limits.ts";
import type { ConnectionLimits, WebSocketConnection } from "./websocket-connection.ts";

interface ConnectionTimes {
  readonly maxBufferedBytes: number;
  readonly stuckMs: number;
  readonly silentMs: number;
  readonly pongTimeoutMs: number;
}

const roundMsMax = 1000;
/**
 * The number of times that connections are checked during the shortest timeout. Four checks make a
 * timeout accurate to a quarter of its length.
 */
const roundsPerLimit = 4;

export class ConnectionSet {
  readonly limits: ConnectionLimits;
  readonly #timers: Timers;
  readonly #roundMs: number;
  readonly #connections = new Set<WebSocketConnection>();
  #timer: Timer | undefined;

  constructor(timers: Timers, times: Partial<ConnectionTimes> = {}) {
    const { stuckMs = stuckMsDefault, silentMs = silentMsDefault } = times;
    const { pongTimeoutMs = pongTimeoutMsDefault } = times;
    this.#timers = timers;
    this.#roundMs = Math.min(
      roundMsMax,
      Math.min(stuckMs, silentMs, pongTimeoutMs) / roundsPerLimit,
    );
    this.limits = {
      maxBufferedBytes: times.maxBufferedBytes ?? maxBufferedBytesDefault,
      stuckRounds: Math.ceil(stuckMs / this.#roundMs),
      silentRounds: Math.ceil(silentMs / this.#roundMs),
      pongRounds: Math.ceil(pongTimeoutMs / this.#roundMs),
    };
  }

  get size(): number {
    return this.#connections.size;
  }

  add(connection: WebSocketConnection): void {
    this.#connections.add(connection);
    this.#timer ??= this.#timers.after(this.#roundMs, this.#round);
  }

  readonly remove = (connection: WebSocketConnection): void => {
    this.#connections.delete(connection);
    if (this.#connections.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  };

  readonly #round = (): void => {
    this.#timer = this.#timers.after(this.#roundMs, this.#round);
    for (const connection of this.#connections) connection.check();
  };
}
