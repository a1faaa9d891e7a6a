/**
 * Detects links that have gone silent without breaking. Otherwise calls would wait on them until
 * the keep-alive notices, after half a minute, and a restarted node would not be admitted.
 *
 * A member that is suspected, or that answered a probe only indirectly, is asked for an echo. If
 * nothing arrives on its data channel for two seconds, the link is closed: redialling
 * then shows what happened to the peer, and calls go through a third node. A member that is
 * considered dead but answers is left alone, because it has been asked to refute its death (rule 6
 * of `replication/README.md`).
 *
 * A suspicion also puts all other quiet links to a longer test. A node on the small side of a split
 * would otherwise have to probe the members one by one, ever more slowly, before it could serve.
 *
 * While all members are alive and no link is being tested, the watch has no timer.
 */
import type { Member } from "../../membership/member.ts";
import { processId, type NodeId, type ProcessId } from "../../model/ids.ts";
import type { Clock, Timers } from "../../platform/platform.ts";
import { silentSuspectMs } from "../partitions/peer-status-table.ts";
import type { Links } from "./links.ts";

/**
 * The interval between echo requests, which test the link to a member that is suspected of having
 * failed or is considered dead.
 */
const echoIntervalMs = 500;
/**
 * The link to an unsuspected member is closed after this many intervals without an answer. Counting
 * them, rather than reading the clock, keeps this node's own stalls from looking like silence.
 */
const silentIntervalsMax = 10;

export interface SilentLinkDetectorOptions {
  readonly clock: Clock;
  readonly timers: Pick<Timers, "after">;
  readonly links: Pick<Links, "link" | "upLinks">;
  readonly members: () => Iterable<Member>;
  /** Whether this node treats a peer's process as failed, although the link to it is still open. */
  isLost(process: ProcessId): boolean;
  /**
   * Called periodically while members are suspected of having failed, to recheck whether they have
   * now been silent long enough to be treated as failed.
   */
  suspectsWaited(): void;
}

export class SilentLinkDetector {
  readonly #options: SilentLinkDetectorOptions;
  readonly #tests = new WeakMap<object, { readonly askedAt: number; intervalCount: number }>();
  #startedAt: number | undefined;
  #isLookDue = false;

  constructor(options: SilentLinkDetectorOptions) {
    this.#options = options;
  }

  /** Starts checking for silent links, until the node stops. */
  start(): void {
    this.#startedAt = this.#options.clock.now();
    this.wake();
  }

  /**
   * Resumes the checks; call it whenever a member changes. They keep the rhythm that they began
   * with, so the first one comes after half an interval on average.
   */
  wake(): void {
    if (this.#isLookDue || this.#startedAt === undefined) return;
    const sinceMs = this.#options.clock.now() - this.#startedAt;
    this.#lookAfter(echoIntervalMs - (sinceMs % echoIntervalMs));
  }

  /** Tests the link to a member that answers other nodes but not this one. */
  doubt(node: NodeId): void {
    const link = this.#options.links.link(node);
    if (link === undefined || link.doubtedAt !== undefined) return;
    link.doubtedAt = this.#options.clock.now();
    this.#ask(node);
    this.wake();
  }

  #lookAfter(delayMs: number): void {
    this.#isLookDue = true;
    this.#options.timers.after(delayMs, () => {
      this.#isLookDue = false;
      if (!this.#hasWork()) return;
      this.#lookAfter(echoIntervalMs);
      this.#lookAtOthers(this.#lookAtSuspects());
      this.#lookAtDoubts();
    });
  }

  #hasWork(): boolean {
    const { members, links } = this.#options;
    for (const { id, status } of members()) {
      if (status === "suspect" || status === "dead") return true;
      const link = links.link(id);
      if (status === "alive" && link !== undefined && this.#tests.has(link)) return true;
    }
    return [...links.upLinks()].some(({ doubtedAt }) => doubtedAt !== undefined);
  }

  /** Returns whether any member is suspected. */
  #lookAtSuspects(): boolean {
    let found = false;
    for (const member of this.#options.members()) {
      if (member.status !== "suspect" && member.status !== "dead") continue;
      if (member.status === "suspect") found = true;
      if (this.#hasFallenSilent(member)) this.#options.links.link(member.id)?.terminate();
      else this.#ask(member.id);
    }
    if (found) this.#options.suspectsWaited();
    return found;
  }

  #lookAtOthers(hasSuspects: boolean): void {
    const { clock, links } = this.#options;
    const now = clock.now();
    for (const { id, status } of this.#options.members()) {
      const link = links.link(id);
      if (link === undefined || status !== "alive") continue;
      const test = this.#tests.get(link);
      if (test === undefined) {
        if (!hasSuspects || now - link.dataHeardAt < silentSuspectMs) continue;
        this.#tests.set(link, { askedAt: now, intervalCount: 0 });
        this.#ask(id);
      } else if (link.dataHeardAt >= test.askedAt) this.#tests.delete(link);
      else if (++test.intervalCount >= silentIntervalsMax) link.terminate();
    }
  }

  #hasFallenSilent({ id, boot }: Member): boolean {
    const { clock, links } = this.#options;
    const isSilent = clock.now() - (links.link(id)?.dataHeardAt ?? 0) >= silentSuspectMs;
    return isSilent && this.#options.isLost(processId(id, boot));
  }

  #lookAtDoubts(): void {
    const now = this.#options.clock.now();
    for (const link of [...this.#options.links.upLinks()]) {
      const { doubtedAt = Infinity, dataHeardAt } = link;
      if (dataHeardAt > doubtedAt) link.doubtedAt = undefined;
      else if (now - doubtedAt >= silentSuspectMs) link.terminate();
    }
  }

  #ask(node: NodeId): void {
    this.#options.links.link(node)?.askForEcho();
  }
}
