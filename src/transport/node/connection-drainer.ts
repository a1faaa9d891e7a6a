/**
 * Sockets and responses that must not outlive a stopped node. Most end by themselves, and get time for
 * that; a peer that sends half a request, reads nothing or ignores a close frame is cut off.
 */
import type { Timer, Timers } from "../../platform/platform.ts";
import { closeTimeoutMs } from "../limits.ts";

interface Closable {
  once(event: "close", listener: () => void): unknown;
  destroy(): unknown;
}

const sweepMs = 100;

export class ConnectionDrainer {
  readonly #open = new Set<Closable>();
  #timer: Timer | undefined;

  add(one: Closable): void {
    this.#open.add(one);
    one.once("close", () => {
      this.#open.delete(one);
      if (this.#open.size === 0) this.#timer?.cancel();
    });
  }

  /**
   * Waits `leftMs` for the sockets and responses to close, then destroys the rest.
   * @param sweep called repeatedly in the meantime, to close idle connections
   */
  end(timers: Timers, sweep?: () => void, leftMs = closeTimeoutMs): void {
    sweep?.();
    if (leftMs <= 0) for (const one of this.#open) one.destroy();
    else if (this.#open.size > 0) {
      this.#timer = timers.after(sweepMs, () => {
        this.end(timers, sweep, leftMs - sweepMs);
      });
    }
  }
}
