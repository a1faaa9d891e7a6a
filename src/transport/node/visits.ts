/**
 * Tracks the use of a port, for a node that stops when it is idle. Health checks and metric scrapes
 * do not count.
 */
import type { Server as HttpServer } from "node:http";
import type { Server, Socket } from "node:net";
import { peerOf } from "./port.ts";

const probe = /^\/(healthz\/|metrics(\?|$))/;

export class Visits {
  /** The number of requests and WebSockets that have begun so far. */
  count = 0;
  /** The number of requests and WebSockets that are still open. */
  openCount = 0;
  readonly #keepAliveMs: number;
  /**
   * The open connections, except those whose last request was a health check or a metric scrape.
   */
  readonly #callers = new Set<string>();

  /** @param keepAliveMs the maximum time that an idle HTTP connection stays open */
  constructor(keepAliveMs: number) {
    this.#keepAliveMs = keepAliveMs;
  }

  /**
   * Whether any connection is open, other than those last used for a health check or a metric
   * scrape. A call could be arriving on it.
   */
  get hasCallers(): boolean {
    return this.#callers.size > 0;
  }

  /**
   * Starts tracking the servers' connections and requests. Call this after adding the handlers that
   * normalize a request's URL.
   */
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
