/**
 * Forwards the events that could not be forwarded by the turns that emitted them. It runs when the
 * outbox has room again, after a merge, and after a takeover. It also drops the events of idle
 * keys when their time is over.
 */
import type { EntityName, PartitionId } from "../../model/ids.ts";
import { LedKeys } from "../../model/led-keys.ts";
import { hybridTicksPerMs } from "../../model/time.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { newJob, type Job } from "../../runtime/scheduler/scheduler.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import type { Draft } from "../../state/draft.ts";
import type { Entity } from "../../state/entity.ts";
import { Feed } from "../../state/envelope/feed.ts";
import { TaskRecords } from "../../state/envelope/task-records.ts";
import { needsPump } from "./pump.ts";
import { Queues } from "./queues.ts";
import { keptUntil, nextTrimAt } from "./retention.ts";
import { routesOf, type Route } from "./routes.ts";
import type { EventServices } from "./services.ts";

/** The delay before retrying a failed commit. */
const retryMs = 100;
/**
 * How long events may outstay their time. One commit then drops many, and a key that keeps emitting
 * needs no extra commit.
 */
const trimDelayMs = 5_000;
/**
 * A check visits every key that is behind, so the next check waits a millisecond for this many of
 * them. That bounds the share of the processor that stuck keys cost.
 */
const queuesPerMs = 100;

export class FeedDriver {
  readonly #runtime: Runtime;
  readonly #services: EventServices;
  /**
   * The entities whose events are being forwarded, and whether each has changed in the meantime.
   */
  readonly #busy = new Map<EntityName, boolean>();
  /**
   * The entities whose events cannot be forwarded yet, because the code that chooses their
   * recipients is quarantined.
   */
  readonly #held = new Set<EntityName>();
  /** The jobs that drop old events. */
  readonly #trims = new LedKeys<Job>();
  readonly #drafts = new WeakSet<Draft>();

  constructor(runtime: Runtime, services: EventServices) {
    this.#runtime = runtime;
    this.#services = services;
    runtime.registry.userCode.onRelease.push(() => {
      for (const name of this.#held) this.changed(name);
      this.#held.clear();
    });
  }

  get busyCount(): number {
    return this.#busy.size;
  }

  /** Schedules a check for events to forward, after a commit to an entity that this node leads. */
  changed(name: EntityName): void {
    if (!this.#busy.has(name)) this.#runtime.scheduler.defer(() => this.#look(name));
    this.#busy.set(name, true);
  }

  /** Whether a draft belongs to one of this driver's turns. */
  owns(draft: Draft): boolean {
    return this.#drafts.has(draft);
  }

  /** Drops what is kept about a key that has become dormant. */
  forget(partition: PartitionId, name: EntityName): void {
    if (this.#busy.has(name)) this.#busy.set(name, false);
    this.#held.delete(name);
    const job = this.#trims.get(partition, name);
    if (job !== undefined) this.#runtime.scheduler.cancel(job);
    this.#trims.delete(partition, name);
  }

  partitionEnded(partition: PartitionId): void {
    for (const job of this.#trims.take(partition)) this.#runtime.scheduler.cancel(job);
  }

  #look(name: EntityName): void {
    const { scheduler, addresses, partitions, clusterNow } = this.#runtime;
    const address = addresses.ofName(name);
    const { partition } = address;
    const isNews = this.#busy.get(name) === true && partitions.isPrimary(partition);
    const entity = isNews ? this.#newest(address) : undefined;
    this.#busy.delete(name);
    if (entity === undefined) return;
    const feed = new Feed(entity.feedIfAny);
    const routes = routesOf(address, this.#services);
    if (routes.some((route) => route.isQuarantined)) this.#held.add(name);
    const trimAt = this.#trimTimeOf(address, entity, feed, routes);
    const isDue = trimAt <= clusterNow();
    if (!isDue) this.#scheduleTrim(address, trimAt);
    const queueCount = routes.reduce(
      (sum, route) => sum + new Queues(feed, route.follower).size,
      0,
    );
    const pauseMs = Math.floor(queueCount / queuesPerMs);
    if (isDue || needsPump(entity, feed, routes, this.#services)) this.#pump(address, pauseMs);
    else if (pauseMs > 0) {
      this.#busy.set(name, false);
      scheduler.after(pauseMs, () => this.#look(name));
    }
  }

  /** The newest state of a led entity. A packed one stays packed. */
  #newest({ partition, name }: EntityAddress): Entity | undefined {
    const replica = this.#runtime.partitions.replica(partition)!;
    return replica.summary(name) === undefined ? replica.tip(name, false) : replica.glance(name);
  }

  #pump(address: EntityAddress, pauseMs: number): void {
    const { scheduler, turns } = this.#runtime;
    const { name } = address;
    this.#busy.set(name, false);
    turns.runInternal(address, this.#useFeed, ({ type }) => {
      if (type !== "ok") this.#busy.set(name, true);
      // A timer lets other work run. A single node commits immediately, so a long feed would block
      // it.
      scheduler.after(type === "ok" ? pauseMs : retryMs, () => this.#look(name));
    });
  }

  /** Touches the event feed, which makes the turn pump it before it commits. */
  readonly #useFeed = (draft: Draft): unknown => {
    this.#drafts.add(draft);
    return draft.feed;
  };

  /** The cluster time at which an entity needs a commit to drop old events, or `Infinity`. */
  #trimTimeOf(
    { functionName }: EntityAddress,
    { contents }: Entity,
    feed: Feed,
    routes: readonly Route[],
  ): number {
    const { registry } = this.#runtime;
    // Without the definition, this node cannot tell how long the events are kept.
    if (!registry.has(functionName)) return Infinity;
    const tasks = (): TaskRecords => TaskRecords.of(contents);
    const until = keptUntil(feed, registry.find(functionName), tasks, this.#services);
    return nextTrimAt(feed, routes, until) / hybridTicksPerMs + trimDelayMs;
  }

  #scheduleTrim({ name, partition }: EntityAddress, at: number): void {
    if (at === Infinity) return;
    const run = (): void => {
      this.#trims.delete(partition, name);
      // Many keys may be due at once, and announcements are paced by the bytes that they read.
      this.#runtime.dormantKeys.announceAgain(name);
    };
    const job = this.#trims.get(partition, name) ?? { ...newJob(run), isUpkeep: true };
    this.#trims.set(partition, name, job);
    this.#runtime.scheduler.at(Math.ceil(at), job);
  }
}
