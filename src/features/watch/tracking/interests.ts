/**
 * The side of read tracking that serves reads. An interest says that a run of a watched query has
 * read something on this node. Whoever knows what was read fires the run's tag when it changes, and
 * this class tells the run's host.
 */
import type { NodeId } from "../../../model/ids.ts";
import type { Timer } from "../../../platform/platform.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import { mayBeAlive } from "./missed-change-detector.ts";
import { Ledger } from "./ledger.ts";
import { hostOf, tagAbove, tagBelow, type Mark, type ReadTag } from "./read-tags.ts";
import { gatherMs, reportOperation, requestOptions, type Cause, type Report } from "./requests.ts";

/** A node holds one interest for this much of its heap, which is several times what one takes. */
const heapBytesPerInterest = 2_048;
/** The pause before a run is repeated whose read has failed, or could not be recorded. */
const readAgainMs = 1_000;
const fullWarning =
  "no memory to follow more reads, so some watched queries run every second: add memory or nodes";

interface Host {
  readonly node: NodeId;
  readonly ledger: Ledger;
  /** Whether a report is under way, or waits to be repeated. */
  isReporting: boolean;
  /** Whether the next report has a mark that the host should know before its next run. */
  isHurried: boolean;
  timer: Timer | undefined;
}

export class Interests {
  readonly #runtime: Runtime;
  readonly #hosts = new Map<NodeId, Host>();
  readonly #firingLater = new Set<ReadTag>();
  readonly #beforeCatchUp: (() => unknown)[] = [];
  #extraBytes = 0;
  #wasFull = false;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  get count(): number {
    let count = 0;
    for (const { ledger } of this.#hosts.values()) count += ledger.interestCount;
    return count;
  }

  /** Whether a host within reach has yet to learn of a change. */
  get isBusy(): boolean {
    const hosts = [...this.#hosts.values()];
    return hosts.some(
      ({ node, ledger }) => ledger.isUrgent && this.#runtime.requests.reaches(node),
    );
  }

  /**
   * Records an interest, which must happen no later than its read.
   * @param release is called once, possibly at once, when the interest is no longer needed
   * @param extraBytes the heap to set aside beyond that for a key's interest
   * @param subject identifies the key or search, which counts once toward the limit of a run
   */
  add(tag: ReadTag, release: () => void, extraBytes = 0, subject: unknown = release): void {
    const { heapBytesMax, logger } = this.#runtime.platform;
    if (this.count * heapBytesPerInterest + this.#extraBytes < heapBytesMax) {
      this.#extraBytes += extraBytes;
      const host = this.#hostOf(tag);
      const end = (): void => {
        this.#extraBytes -= extraBytes;
        release();
      };
      host.ledger.add(tag, end, subject);
      this.#plan(host);
      return;
    }
    if (!this.#wasFull) logger.warn(fullWarning);
    this.#wasFull = true;
    release();
    this.fireLater(tag);
  }

  /** Holds something other than an interest, until its tag is fired or the host no longer needs it. */
  hold(tag: ReadTag, release: () => void): void {
    const host = this.#hostOf(tag);
    host.ledger.hold(tag, release);
    this.#plan(host);
  }

  /** Tells the host of something that limits the reuse of a nested query's result. */
  mark(tag: ReadTag, mark: Mark): void {
    if (tagAbove(tag) === undefined) return;
    const marked = tagBelow(tag, mark);
    const host = this.#hostOf(tag);
    if (host.ledger.has(marked)) return;
    if (mark === "(once)") host.isHurried = true;
    this.hold(marked, () => undefined);
  }

  /** Has a run repeated, and releases all that this node holds under the tag. */
  fire(tag: ReadTag, cause: Cause = "changed"): void {
    const host = this.#hostOf(tag);
    host.ledger.fire(tag, cause);
    this.#plan(host);
  }

  /** Has a run repeated after a pause, because one of its reads is not tracked. */
  fireLater(tag: ReadTag): void {
    if (this.#firingLater.has(tag)) return;
    this.#firingLater.add(tag);
    const timer = this.#runtime.scheduler.after(readAgainMs, () => this.fire(tag));
    this.mark(tag, "(once)");
    this.hold(tag, () => {
      timer.cancel();
      this.#firingLater.delete(tag);
    });
  }

  /** Has all runs repeated that have read here, because this node cannot tell what has changed. */
  doubt(): void {
    for (const host of this.#hosts.values()) {
      host.ledger.doubt();
      this.#plan(host);
    }
  }

  release(tags: readonly ReadTag[]): void {
    for (const tag of tags) this.#hosts.get(hostOf(tag))?.ledger.release([tag]);
    for (const host of this.#hosts.values()) this.#plan(host);
  }

  linkChanged(node: NodeId): void {
    const host = this.#hosts.get(node);
    if (host === undefined) return;
    host.ledger.reportAgain();
    this.#plan(host);
  }

  /** Registers a function that fires the tags of commits which its caller has not examined yet. */
  beforeCatchUp(examine: () => unknown): void {
    this.#beforeCatchUp.push(examine);
  }

  /** Fires the tags that the commits so far concern. */
  async catchUp(): Promise<void> {
    for (const examine of this.#beforeCatchUp) await examine();
  }

  /** Has the runs of a host repeated at once that were to be repeated after a pause. */
  fireUntracked(node: NodeId): void {
    for (const tag of this.#firingLater) if (hostOf(tag) === node) this.fire(tag);
  }

  reportFor(node: NodeId): Report {
    return (this.#hosts.get(node)?.ledger ?? new Ledger()).report(this.#runtime.self);
  }

  #hostOf(tag: ReadTag): Host {
    const node = hostOf(tag);
    let host = this.#hosts.get(node);
    if (host === undefined) {
      host = { node, ledger: new Ledger(), isReporting: false, isHurried: false, timer: undefined };
      this.#hosts.set(node, host);
    }
    return host;
  }

  /** Schedules the next report to a host, or forgets a host for which nothing is left. */
  #plan(host: Host): void {
    const { ledger } = host;
    if (host.isReporting) return;
    if (ledger.isUrgent || ledger.fillsReport || host.isHurried) this.#reportSoon(host);
    else if (ledger.hasNews)
      host.timer ??= this.#runtime.scheduler.after(gatherMs, () => this.#reportSoon(host));
    else if (ledger.isEmpty) this.#forget(host);
  }

  #reportSoon(host: Host): void {
    host.timer?.cancel();
    host.timer = undefined;
    host.isReporting = true;
    this.#runtime.scheduler.defer(() => this.#report(host));
  }

  #report(host: Host): void {
    const runtime = this.#runtime;
    const { node, ledger } = host;
    const report = ledger.report(runtime.self);
    host.isHurried = false;
    runtime.requests
      .ask(node, reportOperation, report, requestOptions)
      .then(
        (over) => {
          ledger.acknowledged(report, over);
          host.isReporting = false;
          this.#plan(host);
        },
        () => {
          // A host that was only taken for dead repeats those runs when it is linked.
          if (!runtime.requests.reaches(node) && !mayBeAlive(runtime, node)) this.#forget(host);
          else runtime.scheduler.after(gatherMs, () => this.#report(host));
        },
      )
      .catch((error: unknown) => runtime.defects.note(error));
  }

  #forget({ node, ledger, timer }: Host): void {
    timer?.cancel();
    this.#hosts.delete(node);
    ledger.release();
  }
}
