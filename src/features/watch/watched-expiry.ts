/**
 * Notices when watched entities expire, so that their watchers are updated. A write that extends
 * the expiry does not move the scheduled check, which avoids rescheduling on every write. The check
 * runs at the old time, and the next one is scheduled then.
 */
import type { EntityName } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { newJob, type Job } from "../../runtime/scheduler/scheduler.ts";
import type { Entity } from "../../state/entity.ts";

export class WatchedExpiry {
  readonly #runtime: Pick<Runtime, "scheduler" | "expiryNow" | "isHeld">;
  readonly #changed: (name: EntityName) => void;
  readonly #jobs = new Map<EntityName, Job>();

  /** @param changed is called when an entity may have expired */
  constructor(runtime: Runtime, changed: (name: EntityName) => void) {
    this.#runtime = runtime;
    this.#changed = changed;
  }

  /** Returns the entity unless it has expired, and schedules a check for its expiry time. */
  show(entity: Entity | undefined): Entity | undefined {
    const at = entity?.expireAt ?? Infinity;
    if (entity === undefined || at === Infinity) return entity;
    if (entity.hasExpired(this.#runtime.expiryNow())) return undefined;
    if (this.#runtime.isHeld()) return entity;
    const { name } = entity;
    const job = this.#jobs.get(name) ?? newJob(() => this.#expired(name));
    this.#jobs.set(name, job);
    if (at < job.dueAt) this.#runtime.scheduler.at(at, job);
    return entity;
  }

  forget(name: EntityName): void {
    const job = this.#jobs.get(name);
    if (job !== undefined) this.#runtime.scheduler.cancel(job);
    this.#jobs.delete(name);
  }

  #expired(name: EntityName): void {
    this.#jobs.delete(name);
    this.#changed(name);
  }
}
