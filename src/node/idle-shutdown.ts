/**
 * Shuts down a standalone node when it is unused. The final idle check and the closing of the port
 * happen in the same event loop tick, so no caller is accepted and then left unserved.
 */
import { renameSync, writeFileSync } from "node:fs";
import { isFinal } from "../membership/member.ts";
import { isoTime } from "../platform/iso-time.ts";
import type { Visits } from "../transport/node/visits.ts";
import type { LatticeNode } from "./lattice-node.ts";
import type { IdleOptions } from "./serverless-options.ts";

const lookMsMax = 1_000;

/**
 * Live counters that show whether a node is in use. The HTTP server updates `visits`, and the idle
 * feature updates `callCount`.
 */
interface Use {
  readonly visits: Visits;
  readonly callCount: number;
}

export class IdleShutdown {
  readonly #node: LatticeNode;
  readonly #options: IdleOptions;
  readonly #use: Use;
  #usedAt = 0;
  /** The total number of calls and HTTP visits at the last check. */
  #useCount = -1;
  /** The last logged reason why the idle node stays, kept to avoid repeating the warning. */
  #told = "";

  constructor(node: LatticeNode, options: IdleOptions, use: Use) {
    this.#node = node;
    this.#options = options;
    this.#use = use;
  }

  start(): void {
    this.#look();
  }

  #look(): void {
    const { scheduler, foundation, turns } = this.#node.parts;
    const { afterMs } = this.#options;
    const now = foundation.platform.clock.now();
    const useCount = this.#use.callCount + this.#use.visits.count;
    foundation.watches.rest();
    if (useCount !== this.#useCount || this.#hasWork()) this.#usedAt = now;
    this.#useCount = useCount;
    if (
      now - this.#usedAt >= afterMs &&
      !this.#use.visits.hasCallers &&
      turns.inFlightCount === 0
    ) {
      if (this.#leave()) return;
      this.#usedAt = now;
    }
    scheduler.after(Math.min(lookMsMax, afterMs / 4), () => this.#look());
  }

  #hasWork(): boolean {
    const { parts } = this.#node;
    return (
      this.#use.visits.openCount + parts.clients.count > 0 ||
      !parts.outbox.isIdle ||
      parts.commits.isReplaying ||
      parts.hooks.workBefore("sleep") !== undefined
    );
  }

  /** Makes the idle node leave, unless something keeps it awake. Returns whether it is leaving. */
  #leave(): boolean {
    const { scheduler, foundation, clusterNow } = this.#node.parts;
    const { logger, clock } = foundation.platform;
    const dueInMs = scheduler.nextDueAt() - clusterNow();
    if (dueInMs <= this.#options.afterMs) return false;
    const wakeAt = clock.wallNow() + dueInMs;
    const reason = this.#reasonToStay(wakeAt) ?? this.#noteWake(wakeAt);
    if (reason !== undefined) {
      if (reason !== this.#told) logger.warn(`idle, but staying: ${reason}`);
      this.#told = reason;
      return false;
    }
    void foundation.listener.close();
    logger.info("idle: leaving", wakeAt === Infinity ? {} : { wakeAt: isoTime(wakeAt) });
    void this.#node.leave();
    return true;
  }

  #reasonToStay(wakeAt: number): string | undefined {
    const { cluster, foundation, hooks } = this.#node.parts;
    if ([...cluster.members.values()].filter(({ status }) => !isFinal(status)).length > 1)
      return "the cluster has other nodes";
    if (foundation.disk?.failure !== undefined) return "the data folder cannot be written";
    const reason = hooks.reasonToStay.map((hook) => hook()).find((text) => text !== undefined);
    if (reason !== undefined) return reason;
    if (wakeAt < Infinity && this.#options.wakeFile === undefined)
      return "a timer or task waits, and nothing would wake the node for it (--wake-file)";
    return undefined;
  }

  /**
   * Writes the wake time to the wake file, if there is one. Returns an error message on failure.
   */
  #noteWake(wakeAt: number): string | undefined {
    const { wakeFile } = this.#options;
    if (wakeFile === undefined) return undefined;
    try {
      const text = wakeAt === Infinity ? "" : `${Math.floor(wakeAt / 1_000)}\n`;
      writeFileSync(`${wakeFile}.part`, text, { flush: true });
      renameSync(`${wakeFile}.part`, wakeFile);
      return undefined;
    } catch (error) {
      return `the wake file cannot be written: ${(error as Error).message}`;
    }
  }
}
