/**
 * Remembers the keys that this node leads and for which `migrate` has failed, until they or the code
 * change. It does not look for such keys, which would mean reading all keys after every takeover.
 */
import { splitEntityName, type EntityName, type PartitionId } from "../../model/ids.ts";
import type { HybridTime } from "../../model/time.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { messageOf } from "../../runtime/turns/turn-failures.ts";
import { Draft } from "../../state/draft.ts";
import type { Entity } from "../../state/entity.ts";
import { tryMigration } from "./migration.ts";

const keysMax = 10_000;
const examplesMax = 5;

interface Failure {
  readonly partition: PartitionId;
  readonly expireAt: number;
  /** The timestamp of the state that could not be migrated. */
  readonly hybridTime: HybridTime;
  readonly message: string;
}

/** The failed keys of one function, with the error of the first. */
export interface FailedKeys {
  readonly functionName: string;
  readonly message: string;
  readonly examples: EntityName[];
  count: number;
}

export class FailedMigrations {
  readonly #runtime: Runtime;
  readonly #failed = new Map<EntityName, Failure>();
  /** The keys that `check` has found in order. The console keeps asking, and `migrate` may be slow. */
  readonly #passed = new Set<EntityName>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    runtime.registry.userCode.onRelease.push(() => this.#failed.clear());
  }

  add({ name, hybridTime, expireAt = Infinity }: Entity, thrown: unknown): void {
    const { partitions } = this.#runtime;
    const partition = partitions.partitionOf(name);
    if (!partitions.isPrimary(partition)) return;
    this.#failed.set(name, { partition, expireAt, hybridTime, message: messageOf(thrown) });
    if (this.#failed.size > keysMax) this.#failed.delete(this.#failed.keys().next().value!);
  }

  /** Forgets a key if its state has changed. A commit may also just record the call that failed. */
  committed(entity: Entity): void {
    if (this.#failed.size > 0 && !this.#stillFails(entity)) this.#failed.delete(entity.name);
    if (this.#passed.size > 0) this.#passed.delete(entity.name);
  }

  #stillFails(entity: Entity): boolean {
    const { name, hybridTime } = entity;
    if (this.#failed.get(name)?.hybridTime !== hybridTime) return false;
    // A migration that has succeeded after all leaves the timestamp as it is.
    const { registry } = this.#runtime;
    const { functionName } = splitEntityName(name);
    if (!registry.has(functionName)) return false;
    const { shape, code } = registry.find(functionName);
    return new Draft({ entity, shape, code, writer: 0, hybridTime }).outdatedSince !== undefined;
  }

  forgetPartition(partition: PartitionId): void {
    this.#passed.clear();
    for (const [name, failure] of this.#failed)
      if (failure.partition === partition) this.#failed.delete(name);
  }

  /** Says why `migrate` fails for a key, or returns `null`. If need be, it tries without storing. */
  check(name: EntityName): { readonly version: number; readonly message: string } | null {
    const { partitions, registry, expiryNow } = this.#runtime;
    const partition = partitions.partitionOf(name);
    const registered = registry.find(splitEntityName(name).functionName);
    if (!registered.code.migrates || !partitions.isPrimary(partition)) return null;
    const entity = partitions.replica(partition)!.glance(name);
    if (entity === undefined || entity.isReserved || entity.hasExpired(expiryNow())) return null;
    if (!this.#failed.has(name) && !this.#passed.has(name)) {
      if (this.#passed.size === keysMax) this.#passed.clear();
      try {
        if (tryMigration(entity, registered) !== undefined) this.#passed.add(name);
      } catch (error) {
        this.add(entity, error);
      }
    }
    const failure = this.#failed.get(name);
    return failure ? { version: registered.code.version, message: failure.message } : null;
  }

  byFunction(): readonly FailedKeys[] {
    const now = this.#runtime.expiryNow();
    const all = new Map<string, FailedKeys>();
    for (const [name, { expireAt, message }] of this.#failed) {
      if (expireAt <= now) continue;
      const { functionName } = splitEntityName(name);
      const keys = all.get(functionName) ?? { functionName, message, examples: [], count: 0 };
      if (++keys.count <= examplesMax) keys.examples.push(name);
      all.set(functionName, keys);
    }
    return [...all.values()];
  }
}
