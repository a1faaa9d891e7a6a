/** Who uses a port, for a node that stops when nobody does. Health checks and scrapes do not count. */
import type { Server as HttpServer } from "node:http";
import type { Server, Socket } from "node:net";
import { peerOf } from "./port.ts";

const probe = /^\/(healthz\/|metrics(\?|$))/;

export class Visits {
  /** Requests and WebSockets that have begun so far. */
  count = 0;
  /** Those that have not ended. */
  openCount = 0;
  readonly #keepAliveMs: number;
  /** Connections, but for those whose last request was a probe. */
  readonly #callers = new Set<string>();

  /** @param keepAliveMs an idle connection is closed after this time at the latest */
  constructor(keepAliveMs: number) {
    this.#keepAliveMs = keepAliveMs;
  }

  /** Whether a connection is open on which a call may be on its way. */
  get hasCallers(): boolean {
    return this.#callers.size > 0;
  }

  /** To be called after the speakers have their handlers, which clean up a request's target. */
  watch(server: Server, speakers: readonly HttpServer[]): void {
    server.on("connection", (socket: Socket) => {
      const peer = peerOf(socket);
      this.#callers.add(peer);
      socket.once("close", () => this.#callers.delete(peer));
    });
    for (const speaker of speakers) {
      speaker.keepAliveTimeout = Math.min(speaker.keepAliveTimeout, this.#keepAliveMs);
      speaker.on("request", ({ url = "", socket }, response) => {
        if (probe.test(url)) this.#callers.delete(peerOf(socket));
        else if (!socket.destroyed) {
          this.#callers.add(peerOf(socket));
          this.#begin(response);
        }
      });
      speaker.on("upgrade", (_, socket) => {
        if (!socket.destroyed) this.#begin(socket);
      });
    }
  }

  #begin(visit: { once(event: "close", listener: () => void): unknown }): void {
    this.count += 1;
    this.openCount += 1;
    visit.once("close", () => (this.openCount -= 1));
  }
}
