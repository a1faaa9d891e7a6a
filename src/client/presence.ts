/**
 * Whether a client is connected to a node, for applications that show "offline", and as whom. Short
 * gaps of some milliseconds, while a client switches nodes, are not reported.
 */
import { LatticeError } from "../model/error.ts";
import { clientLimits } from "../model/client-limits.ts";
import type { Platform, Timer } from "../platform/platform.ts";
import type { Identity } from "./identity.ts";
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
  /**
   * The id of the client's user, as functions see it. It is absent if the nodes have no `auth`.
   */
  readonly principal?: string;
  /**
   * Why the nodes refuse the client's login, while they do, as after a sign-out. If `auth` is a
   * function or a cookie, the client keeps trying, and its watches wait.
   */
  readonly refusal?: string;
}

/**
 * An event of a client, distinguished by `type`. Later versions may add types, so a `switch` should
 * ignore unknown ones. `at` is the wall clock in milliseconds since the epoch.
 */
export type ClientEvent =
  /** No node has answered for a second, or nodes have begun to refuse the login. `message` gives the reason, as far as it is known. */
  | { readonly type: "disconnected"; readonly at: number; readonly message: string }
  | { readonly type: "connected"; readonly at: number }
  /**
   * A node has admitted the client as another user, whom `status()` names. The calls, watches and
   * documents of the former user have ended with `unauthenticated`. `connected` follows.
   */
  | { readonly type: "user-changed"; readonly at: number; readonly message: string };

export class Presence {
  readonly #platform: Pick<Platform, "clock" | "timers">;
  readonly #identity: Identity;
  readonly #problem: () => string;
  readonly #readers = new Set<LatestValue<ClientEvent>>();
  #isConnected = false;
  #refusal: string | undefined;
  #isClosed = false;
  #timer: Timer | undefined;

  /** @param problem returns the reason why no node can be reached */
  constructor(
    platform: Pick<Platform, "clock" | "timers">,
    identity: Identity,
    problem: () => string,
  ) {
    this.#platform = platform;
    this.#identity = identity;
    this.#problem = problem;
  }

  get status(): ClientStatus {
    const { principal } = this.#identity;
    const connected = this.#isConnected;
    const refusal = connected ? undefined : this.#refusal;
    return {
      connected,
      ...(principal !== undefined && { principal }),
      ...(refusal !== undefined && { refusal }),
    };
  }

  /**
   * Subscribes to the client's connection events.
   * @throws LatticeError `overloaded` beyond `clientLimits.eventReadersMax`
   */
  events(): AsyncIterableIterator<ClientEvent> {
    if (this.#readers.size >= clientLimits.eventReadersMax) {
      throw new LatticeError(
        "overloaded",
        `events: this client has ${clientLimits.eventReadersMax} readers already; leave the loop ` +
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
      this.#timer = this.#refusal = undefined;
      if (!this.#isConnected) this.#become({ type: "connected", at: this.#now() });
    } else if (this.#isConnected) {
      this.#timer ??= this.#platform.timers.after(offlineAfterMs, () => {
        this.#timer = undefined;
        this.#become({ type: "disconnected", at: this.#now(), message: this.#problem() });
      });
    }
  }

  /** Notes that a node has refused the login while no link was open. */
  refused(message: string): void {
    const isNews = this.#refusal === undefined && !this.#isConnected;
    this.#refusal = message;
    if (isNews) this.#become({ type: "disconnected", at: this.#now(), message });
  }

  /** Tells readers of the new user, whose first link is about to open. */
  userChanged(message: string): void {
    this.#isConnected = false;
    const event = { type: "user-changed", at: this.#now(), message } as const;
    for (const reader of this.#readers) reader.pushLasting(event);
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
