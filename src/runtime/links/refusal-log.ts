/**
 * Logs refused handshakes without filling the log: a node with the wrong secret tries again every
 * few seconds, and strangers as often as they like. Each side is named once a minute, and only so
 * many of them; what was not written is counted in the next line.
 */
import type { Clock, Logger } from "../../platform/platform.ts";

const repeatMs = 60_000;
const namedMax = 32;

export class RefusalLog {
  readonly #clock: Clock;
  readonly #logger: Logger;
  /** When each side was named, oldest first. */
  readonly #named = new Map<string, number>();
  #untold = 0;

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  /** @param side address or host of the other end */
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
