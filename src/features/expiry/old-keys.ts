/**
 * Lets the keys expire that were last written before their function had a `ttlMs`. A primary that runs
 * such code walks its partitions, and gives each of those keys an expiry, `ttlMs` from then. As that
 * is stored, no restart or takeover begins the time anew.
 *
 * The expiry is provisional (`state/envelope/expiry.ts`), so that a rollback can take it back.
 */
import { splitEntityName, type EntityName, type PartitionId } from "../../model/ids.ts";
import { hybridTimeToMs } from "../../model/time.ts";
import { pause } from "../../platform/pause.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { walkNames } from "../../runtime/scheduler/walk-keys.ts";
import { claimsField, isHiddenField } from "../../state/crdt/field-tag.ts";
import type { Draft } from "../../state/draft.ts";
import type { Entity } from "../../state/entity.ts";
import { isProvisional, provisionalExpiry } from "../../state/envelope/expiry.ts";

declare module "../../runtime/hooks.ts" {
  interface FeatureReports {
    oldKeys(): readonly OldKeyCount[];
  }
}

/** The keys of one function and partition that had a provisional expiry when they were last walked. */
export interface OldKeyCount {
  readonly functionName: string;
  readonly count: number;
  readonly lastExpireAt: number;
}

/** How many keys are changed at once. */
const atOnce = 256;
const retryMs = 5_000;

export class OldKeys {
  readonly #runtime: Runtime;
  /** The partitions that need a walk, and since when. */
  readonly #due = new Map<PartitionId, number>();
  /** The partitions in which a change has failed. Walking them again at once would be an endless loop. */
  readonly #resting = new Set<PartitionId>();
  readonly #counts = new Map<PartitionId, Map<string, OldKeyCount>>();
  /** How the names begin of the keys whose function has a `ttlMs`. */
  #prefixes: readonly string[] = [];
  #isWalking = false;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  get counts(): readonly OldKeyCount[] {
    const all = [...this.#counts.values()].flatMap((counts) => [...counts.values()]);
    return all.filter(({ lastExpireAt }) => lastExpireAt > this.#runtime.expiryNow());
  }

  /** Notes that a partition has another primary or other code. */
  partitionChanged(partition: PartitionId, leads: boolean): void {
    const { registry, partitions } = this.#runtime;
    this.#due.delete(partition);
    this.#resting.delete(partition);
    this.#counts.delete(partition);
    if (!leads) return;
    const names = registry.names.filter((name) => this.#ttlMsOf(name) !== undefined);
    this.#prefixes = names.map((name) => `${name}/`);
    const stored = [...(partitions.replica(partition)?.functionNames() ?? [])];
    if (stored.some((name) => names.includes(name))) this.#walkSoon(partition);
  }

  /** Notes a key that may have a wrong expiry, such as one that replaced code has just written. */
  committed(partition: PartitionId, entity: Entity, expireAt: number | undefined): void {
    const isSuspect =
      expireAt === undefined
        ? this.#prefixes.length > 0 && this.#hasTtl(entity.name)
        : isProvisional(expireAt);
    if (isSuspect && this.#isWrong(entity)) this.#walkSoon(partition);
  }

  dormant(partition: PartitionId, name: EntityName, expireAt: number): void {
    if (isProvisional(expireAt) && !this.#hasTtl(name) && expireAt > this.#runtime.expiryNow())
      this.#walkSoon(partition);
  }

  #hasTtl(name: EntityName): boolean {
    return this.#prefixes.some((prefix) => name.startsWith(prefix));
  }

  #ttlMsOf(functionName: string): number | undefined {
    return this.#runtime.registry.find(functionName).settings.ttlMs;
  }

  #walkSoon(partition: PartitionId, since = this.#runtime.clusterNow()): void {
    if (this.#runtime.isHeld() || this.#due.has(partition) || this.#resting.has(partition)) return;
    this.#due.set(partition, since);
    if (this.#isWalking) return;
    this.#isWalking = true;
    this.#runtime.scheduler.after(0, () => void this.#walkAll());
  }

  async #walkAll(): Promise<void> {
    const changes: Promise<void>[] = [];
    for (const [partition, since] of this.#due) {
      this.#due.delete(partition);
      try {
        for await (const name of this.#wrongKeys(partition, since)) {
          changes.push(this.#correct(partition, name, since));
          if (changes.length === atOnce) await Promise.all(changes.splice(0));
        }
      } catch (error) {
        this.#runtime.platform.logger.warn("old keys could not be given an expiry", {
          partition,
          error,
        });
        await this.#retry(partition, since);
      }
    }
    this.#isWalking = false;
  }

  async #retry(partition: PartitionId, since: number): Promise<void> {
    const { scheduler, partitions } = this.#runtime;
    if (this.#resting.has(partition)) return;
    this.#resting.add(partition);
    await pause(scheduler, retryMs);
    this.#resting.delete(partition);
    if (partitions.isPrimary(partition)) this.#walkSoon(partition, since);
  }

  /** Yields the keys of a partition whose expiry has to change, and counts its old keys. */
  async *#wrongKeys(partition: PartitionId, since: number): AsyncGenerator<EntityName> {
    const { partitions, isHeld } = this.#runtime;
    const replica = partitions.replica(partition);
    const counts = new Map<string, OldKeyCount>();
    this.#counts.set(partition, counts);
    for await (const name of walkNames(this.#runtime, replica)) {
      if (this.#counts.get(partition) !== counts || isHeld()) return;
      const wrong = this.#wrongKey(partition, name);
      const known = replica!.awakeEntity(name) ?? replica!.knownSummary(name);
      const expireAt = wrong === undefined ? known?.expireAt : this.#expiryFor(wrong, since);
      if (isProvisional(expireAt) && expireAt! > since) countKey(counts, name, expireAt!);
      if (wrong !== undefined) yield name;
    }
  }

  /** Returns a key if its expiry has to change. A packed key is read only if its summary cannot tell. */
  #wrongKey(partition: PartitionId, name: EntityName): Entity | undefined {
    const replica = this.#runtime.partitions.replica(partition);
    const known = replica?.awakeEntity(name) ?? replica?.knownSummary(name);
    // A stored key that holds only state may have no summary yet.
    const expireAt = known?.expireAt ?? Infinity;
    if (this.#hasTtl(name) ? expireAt < Infinity : !isProvisional(expireAt)) return undefined;
    const entity = replica?.glance(name);
    return entity !== undefined && this.#isWrong(entity) ? entity : undefined;
  }

  #isWrong(entity: Entity): boolean {
    const { registry, expiryNow } = this.#runtime;
    const { functionName } = splitEntityName(entity.name);
    if (!registry.has(functionName) || entity.isReserved) return false;
    if (this.#ttlMsOf(functionName) === undefined)
      return isProvisional(entity.expireAt) && !entity.hasExpired(expiryNow());
    return entity.expireAt === undefined && wasWritten(entity);
  }

  /** The expiry that a wrong key should have, if any. */
  #expiryFor({ name, hybridTime }: Entity, since: number): number | undefined {
    const ttlMs = this.#ttlMsOf(splitEntityName(name).functionName);
    return ttlMs && provisionalExpiry(Math.max(since, hybridTimeToMs(hybridTime)) + ttlMs);
  }

  #correct(partition: PartitionId, name: EntityName, since: number): Promise<void> {
    const { turns, addresses } = this.#runtime;
    // A call or a deploy may come before this turn.
    const change = (draft: Draft): void => {
      if (!this.#isWrong(draft.entity)) return;
      const expireAt = this.#expiryFor(draft.entity, since);
      if (expireAt === undefined) draft.expiry.remove();
      else draft.expiry.set(expireAt);
    };
    return new Promise((resolve) => {
      turns.runInternal(addresses.ofName(name), change, ({ type }) =>
        resolve(type === "ok" ? undefined : this.#retry(partition, since)),
      );
    });
  }
}

/** Whether a key holds something whose write would have set an expiry. Timers and tasks set none. */
function wasWritten({ contents, documentsIfAny, feedIfAny, dead }: Entity): boolean {
  if (documentsIfAny !== undefined || (feedIfAny !== undefined && !dead)) return true;
  return contents.entries(false).some(([field]) => !isHiddenField(field) || field === claimsField);
}

function countKey(counts: Map<string, OldKeyCount>, name: EntityName, expireAt: number): void {
  const { functionName } = splitEntityName(name);
  const { count = 0, lastExpireAt = 0 } = counts.get(functionName) ?? {};
  const more = { count: count + 1, lastExpireAt: Math.max(lastExpireAt, expireAt) };
  counts.set(functionName, { functionName, ...more });
}
