/**
 * One entity as calls name it: function and key, checked, with everything derived from them. Cached
 * and shared by all calls of the entity, so that they need not check, hash or join the names again.
 */
import type { EntityName, PartitionId, WriterId } from "../../model/ids.ts";
import type { StateCommit } from "../../state/commit.ts";
import type { Entity } from "../../state/entity.ts";

export class EntityAddress {
  readonly functionName: string;
  readonly key: string;
  readonly name: EntityName;
  readonly partition: PartitionId;
  /** Where the store found it last. */
  opened: ServedEntity | undefined = undefined;
  /** Generation of the metering in which `meterPlace` is valid; 0: none. */
  meterGeneration = 0;
  meterPlace = 0;

  /** @param key one that `checkKey` has passed */
  constructor(functionName: string, key: string, partition: PartitionId) {
    this.functionName = functionName;
    this.key = key;
    // `entityName` in one piece: what `+` or a template makes keeps its parts as long as it lives.
    this.name = [functionName, key].join("/");
    this.partition = partition;
  }
}

/** An entity as the store serves it. */
export interface OpenEntity {
  /** The newest state, uncommitted changes included. */
  readonly entity: Entity;
  /** Numbers the commits of this term. */
  readonly writer: WriterId;
  /** The highest number of `writer` that may have been used on a reaped entity of the same name. */
  readonly usedUp: number;
  readonly degraded: boolean;
  /** Protected calls that end before it do not run: in milliseconds of the cluster's time. */
  readonly watermark: number;
  /** For a copy that can only be read: the owners that hold it. */
  readonly heldBy?: number;
  /** How many copies a change can get at most: the size of the owner set; 1 when degraded. */
  readonly copiesMax: number;
  /** Changes with every term: what began in one term must not commit in another. */
  readonly leadership: object;
}

/** An entity that can be used again without asking the store. */
export interface ServedEntity extends OpenEntity {
  /** False once this can no longer be used, and the entity has to be opened anew. */
  readonly isServed: boolean;
  /** Takes no more commits for now. */
  readonly isFull: boolean;
  /** An answer that shows it has nothing to wait for, and no disk holds it. */
  readonly isAlone: boolean;
  /** Commits at once if there is nothing to wait for; otherwise does nothing and returns false. */
  commitAlone(commit: StateCommit): boolean;
  /** See `Entity.prefetch`: what a commit needs of its partition. */
  prefetch(): number;
}
