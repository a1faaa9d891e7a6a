/** A finished run of `migrate`, on which the rest of a turn builds. */
import { LatticeError } from "../../model/error.ts";
import type { Entity } from "../entity.ts";
import type { Past } from "../envelope/code-version.ts";
import { holds, isSuperseded, migrated, versionWith } from "../migrations.ts";
import type { MigrationOperation } from "../operation.ts";
import type { CopyPlace } from "./copies.ts";
import type { Scope } from "./scope.ts";

export class MigrationDraft {
  readonly operation: MigrationOperation;
  /** The scope in which `migrate` ran. It has the stored entity, and the sizes of the changes. */
  readonly scope: Scope;
  readonly unsaved: CopyPlace | undefined;
  /** The entity after the migration. */
  readonly result: Entity;
  /** How many bytes the migration adds to the entity's tables. */
  readonly tableGrowth: number;
  /** The fields that a second run would change again, once that has been tried. */
  unrepeatable: readonly string[] = [];
  readonly #storedDigest: number;

  constructor(operation: MigrationOperation, scope: Scope, unsaved: CopyPlace | undefined) {
    this.operation = operation;
    this.scope = scope;
    this.unsaved = unsaved;
    this.result = migrated(scope.entity, operation);
    this.tableGrowth = this.result.contents.tableBytes - scope.entity.contents.tableBytes;
    this.#storedDigest = scope.entity.digest;
  }

  /** What the state must remember of this migration. */
  get past(): Past {
    const { version } = this.operation;
    return {
      reached: version,
      unrepeatable: Object.fromEntries(this.unrepeatable.map((name) => [name, version])),
    };
  }

  /**
   * The version that committing now would give. A fork may have been merged since the run.
   * @throws LatticeError `unavailable` if that has brought another migration
   */
  get version(): number {
    const { entity } = this.scope;
    const { operation } = this;
    if (entity.digest === this.#storedDigest) return operation.version;
    if (holds(entity, operation) || !isSuperseded(entity, operation))
      return versionWith(entity, operation);
    const why = "a merge has migrated the key while this call ran";
    throw new LatticeError("unavailable", `${entity.name}: ${why}; nothing took effect`);
  }
}
