/** Commits as data: their form on the wire, and their decoded contents. */
import type { EntityName, WriterId } from "../model/ids.ts";
import type { HybridTime } from "../model/time.ts";
import type { Operation } from "./operation.ts";

/** A commit as sent between processes. */
export interface CommitLike {
  readonly entity: EntityName;
  readonly writer: WriterId;
  /** The commit's number among this writer's commits on this entity, usually counted from 1. */
  readonly sequence: number;
  readonly delta: Uint8Array;
}

/** The decoded contents of a delta. */
export interface CommitBody {
  /**
   * Identifies which incarnation of the entity the commit applies to, as an entity can be deleted
   * and recreated. It is the generation × 2, plus 1 if the entity is deleted.
   */
  readonly incarnation: number;
  readonly hybridTime: HybridTime;
  readonly operations: readonly Operation[];
  /**
   * Whether this is the writer's first commit on the entity although its sequence number is above
   * 1. The writer skips numbers that it may have used on an earlier, purged entity of the same
   * name.
   */
  readonly begins: boolean;
}
