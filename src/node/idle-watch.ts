/**
 * Makes a single node leave when nobody uses it. The last look and the closing of the port are one turn
 * of the event loop, so a caller is either served by this process or not accepted by it.
 */
import { renameSync, writeFileSync } from "node:fs";
import { eventsFeature } from "../features/events/feature.ts";
import { timersFeature } from "../features/timers/feature.ts";
import { isFinal } from "../membership/member.ts";
import { isoTime } from "../platform/iso-time.ts";
import type { Visits } from "../transport/node/visits.ts";
import type { LatticeNode } from "./lattice-node.ts";
import type { IdleOptions } from "./serverless-options.ts";

const lookMsMax = 1_000;

export class IdleWatch {
  readonly #node: LatticeNode;
  readonly #options: IdleOptions;
  readonly #visits: Visits;
  #usedAt = 0;
  #callCount = 0;
  /** Calls and visits at the last look. */
  #useCount = -1;
  /** The last reason to stay that was logged. */
  #told = "";

  constructor(node: LatticeNode, options: IdleOptions, visits: Visits) {
    this.#node = node;
    this.#options = options;
    this.#visits = visits;
  }

  start(): void {
    this.#node.parts.hooks.add({
      onSettled: ({ operation }) => {
        if (!operation.isInternal) this.#callCount += 1;
      },
    });
    this.#look();
  }

  #look(): void {
    const { scheduler, foundation, turns } = this.#node.parts;
    const { afterMs } = this.#options;
    const now = foundation.platform.clock.now();
    const useCount = this.#callCount + this.#visits.count;
    foundation.watches.rest();
    if (useCount !== this.#useCount || this.#hasWork()) this.#usedAt = now;
    this.#useCount = useCount;
    if (now - this.#usedAt >= afterMs && !this.#visits.hasCallers && turns.inFlightCount === 0) {
      if (this.#leave()) return;
      this.#usedAt = now;
    }
    scheduler.after(Math.min(lookMsMax, afterMs / 4), () => this.#look());
  }

  #hasWork(): boolean {
    const { parts } = this.#node;
    return (
      this.#visits.openCount + parts.clients.count + parts.outbox.depth > 0 ||
      parts.commits.isReplaying ||
      parts.hooks.hasWork.some((hasWork) => hasWork()) ||
      (parts.feature(eventsFeature)?.driver.busyCount ?? 0) > 0 ||
      parts.feature(timersFeature)?.driver.holdsTimers === true
    );
  }

  /** @returns whether it does */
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
    const { cluster, foundation } = this.#node.parts;
    if ([...cluster.members.values()].filter(({ status }) => !isFinal(status)).length > 1)
      return "the cluster has other nodes";
    if (foundation.disk?.failure !== undefined) return "the data folder cannot be written";
    if ((this.#node.figures().usage?.waiting ?? 0) > 0) return "usage waits to be delivered";
    if (wakeAt < Infinity && this.#options.wakeFile === undefined)
      return "a timer or task waits, and nothing would wake the node for it (--wake-file)";
    return undefined;
  }

  /** @returns what has gone wrong */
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
