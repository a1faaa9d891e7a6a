/** Reads a key's state as its watchers see it: migrated to the current version, and empty once expired. */
import type { Shape } from "../../definition/kinds.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { FailedMigrations } from "../migration/failed-migrations.ts";
import { migrationFeature } from "../migration/feature.ts";
import { plainBroughtUp } from "../migration/migration.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import { logThrown } from "../../runtime/turns/turn-failures.ts";
import type { EntityName } from "../../model/ids.ts";
import type { Value } from "../../model/value.ts";
import { plainOf } from "../../state/plain.ts";
import { Entity } from "../../state/entity.ts";
import type { WatchedExpiry } from "./watched-expiry.ts";

export class WatchedState {
  readonly #runtime: Runtime;
  readonly #expiry: WatchedExpiry;
  readonly #failedMigrations: FailedMigrations;

  constructor(runtime: Runtime, expiry: WatchedExpiry) {
    this.#runtime = runtime;
    this.#expiry = expiry;
    this.#failedMigrations = runtime.use(migrationFeature).failed;
  }

  /** Reads one field, or all if `field` is "". */
  read(name: EntityName, field: string): { value: Value; degraded: boolean } {
    const { registry, partitions, addresses } = this.#runtime;
    const { functionName, partition } = addresses.ofName(name);
    const registered = registry.find(functionName);
    const { shape } = registered;
    const { entity, degraded } = partitions.visible(partition, name);
    const shown = this.#expiry.show(entity) ?? Entity.create(name);
    const wanted: Shape = field === "" ? shape : { [field]: shape[field]! };
    const plain =
      this.#broughtUp(shown, registered) ?? (plainOf(shown, wanted) as Record<string, Value>);
    return { value: field === "" ? plain : (plain[field] ?? null), degraded };
  }

  /**
   * Returns an entity's state migrated to the current version, or `undefined` if watchers should
   * see the state as stored. If `migrate` throws, the error is only reported here, whereas a call
   * would fail.
   */
  #broughtUp(
    entity: Entity,
    registered: RegisteredFunction,
  ): Readonly<Record<string, Value>> | undefined {
    try {
      return plainBroughtUp(entity, registered);
    } catch (error) {
      const { logger } = this.#runtime.platform;
      logThrown(logger, `${entity.name} watch: migrate failed, so it shows older state`, error);
      this.#failedMigrations.add(entity, error);
      return undefined;
    }
  }
}
