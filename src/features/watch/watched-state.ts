/** Reads a key's state as its watchers see it: migrated to the current version, and empty once expired. */
import type { Runtime } from "../../runtime/feature.ts";
import type { FailedMigrations } from "../migration/failed-migrations.ts";
import { migrationFeature } from "../migration/feature.ts";
import { broughtUp } from "../migration/migration.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import { logThrown } from "../../runtime/turns/turn-failures.ts";
import { DataError } from "../../model/data-error.ts";
import type { EntityName } from "../../model/ids.ts";
import type { Value } from "../../model/value.ts";
import type { Draft } from "../../state/draft.ts";
import { watchedOf } from "../../state/plain.ts";
import { Entity } from "../../state/entity.ts";
import type { WatchFailure } from "./subscriptions/watchers.ts";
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

  /**
   * Reads one field, or all if `field` is "".
   * @throws DataError `handler_error` if `migrate` fails, or a stored value does not fit the code
   */
  read(name: EntityName, field: string): { value: Value; degraded: boolean } {
    const { registry, partitions, addresses } = this.#runtime;
    const { functionName, partition } = addresses.ofName(name);
    const registered = registry.find(functionName);
    const { shape } = registered;
    const { entity, degraded } = partitions.visible(partition, name);
    const shown = this.#expiry.show(entity) ?? Entity.create(name);
    const migrated = this.#broughtUp(shown, registered);
    if (field === "")
      return { value: (migrated?.plain() ?? watchedOf(shown, shape)) as Value, degraded };
    const value = migrated ? migrated.plainOf(field) : watchedOf(shown, shape, field)[field];
    return { value: value ?? null, degraded };
  }

  /** Reports what ends a watch. Returns what its watchers are told, unless it is a defect of the node. */
  failureOf(error: unknown): WatchFailure | undefined {
    const { platform, settings, defects } = this.#runtime;
    if (!DataError.is(error)) {
      defects.note(error);
      return undefined;
    }
    logThrown(platform.logger, "a watch of state has ended", error);
    return { code: error.code, message: settings.exposeErrors ? error.message : error.problem };
  }

  /** Returns an entity's state migrated to the current version, or `undefined` if it needs no migration. */
  #broughtUp(entity: Entity, registered: RegisteredFunction): Draft | undefined {
    try {
      return broughtUp(entity, registered);
    } catch (error) {
      logThrown(this.#runtime.platform.logger, `${entity.name} watch: migrate failed`, error);
      this.#failedMigrations.add(entity, error);
      const why = DataError.is(error) ? ` (${error.problem})` : "";
      const problem = `migrate fails for this key${why}: deploy a fix, roll back, or delete the key`;
      throw new DataError("handler_error", entity.name, problem);
    }
  }
}
