/**
 * Logs refused handshakes without flooding the log: a node with the wrong secret retries every few
 * seconds, and other peers as often as they like. Each peer is logged once a minute, up to
 * `namedMax` peers. The next line counts the warnings that were suppressed.
 */
import type { Clock, Logger } from "../../platform/platform.ts";

const repeatMs = 60_000;
const namedMax = 32;

export class RefusalLog {
  readonly #clock: Clock;
  readonly #logger: Logger;
  /** The time at which each peer's warning was last logged, oldest first. */
  readonly #named = new Map<string, number>();
  #untold = 0;

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  /**
   * Logs a warning, at most once a minute per peer and message.
   * @param side the peer's address or host
   */
  warn(message: string, side: string, fields: Readonly<Record<string, unknown>>): void {
    const now = this.#clock.now();
    for (const [named, at] of this.#named) {
      if (now - at < repeatMs) break;
      this.#named.delete(named);
    }
    const name = `${side} ${message}`;
    if (this.#named.has(name) || this.#named.size >= namedMax) {
      this.#untold += 1;
      return;
    }
    this.#named.set(name, now);
    const notLogged = this.#untold;
    this.#untold = 0;
    this.#logger.warn(message, { ...fields, ...(notLogged === 0 ? {} : { notLogged }) });
  }
}
