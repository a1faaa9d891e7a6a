/**
 * Whether a client is connected to a node, for applications that show "offline". Short gaps of some
 * milliseconds, while a client switches nodes, are not reported.
 */
import { LatticeError } from "../model/error.ts";
import { limits } from "../model/limits.ts";
import type { Platform, Timer } from "../platform/platform.ts";
import { LatestValue } from "./latest-value.ts";

/** A client without a node for this long counts as disconnected. */
const offlineAfterMs = 1_000;

/** The status of a client. */
export interface ClientStatus {
  /**
   * Whether a node answers. If not, calls wait until they time out, watches continue later, and the
   * client keeps looking for a node. Stays true while the client switches nodes.
   */
  readonly connected: boolean;
}

/**
 * An event of a client, distinguished by `type`. Later versions may add types, so a `switch` should
 * ignore unknown ones. `at` is the wall clock in milliseconds since the epoch.
 */
export type ClientEvent =
  /** No node has answered for a second. `message` gives the reason, as far as it is known. */
  | { readonly type: "disconnected"; readonly at: number; readonly message: string }
  | { readonly type: "connected"; readonly at: number };

export class Presence {
  readonly #platform: Pick<Platform, "clock" | "timers">;
  readonly #problem: () => string;
  readonly #readers = new Set<LatestValue<ClientEvent>>();
  #isConnected = false;
  #isClosed = false;
  #timer: Timer | undefined;

  /** @param problem returns the reason why no node can be reached */
  constructor(platform: Pick<Platform, "clock" | "timers">, problem: () => string) {
    this.#platform = platform;
    this.#problem = problem;
  }

  get status(): ClientStatus {
    return { connected: this.#isConnected };
  }

  /**
   * Subscribes to the client's connection events.
   * @throws LatticeError `overloaded` beyond `limits.eventReadersMax`
   */
  events(): AsyncIterableIterator<ClientEvent> {
    if (this.#readers.size >= limits.eventReadersMax) {
      throw new LatticeError(
        "overloaded",
        `events: this client has ${limits.eventReadersMax} readers already; leave the loop ` +
          "of some, or call return() on what events() gave",
      );
    }
    const reader = new LatestValue<ClientEvent>(() => this.#readers.delete(reader));
    if (this.#isClosed) reader.end();
    else this.#readers.add(reader);
    return reader;
  }

  /** Updates the connection status after a link has opened or closed. */
  update(hasNode: boolean): void {
    if (hasNode) {
      this.#timer?.cancel();
      this.#timer = undefined;
      if (!this.#isConnected) this.#become({ type: "connected", at: this.#now() });
    } else if (this.#isConnected) {
      this.#timer ??= this.#platform.timers.after(offlineAfterMs, () => {
        this.#timer = undefined;
        this.#become({ type: "disconnected", at: this.#now(), message: this.#problem() });
      });
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#isConnected = false;
    this.#timer?.cancel();
    for (const reader of [...this.#readers]) reader.end();
  }

  #become(event: ClientEvent): void {
    if (this.#isClosed) return;
    this.#isConnected = event.type === "connected";
    for (const reader of this.#readers) reader.push(event);
  }

  #now(): number {
    return this.#platform.clock.wallNow();
  }
}
