/** Commits as data: their form on the wire, and their decoded contents. */
import type { EntityName, WriterId } from "../model/ids.ts";
import type { HybridTime } from "../model/time.ts";
import type { Operation } from "./operation.ts";

/** A commit as sent between processes. */
export interface CommitLike {
  readonly entity: EntityName;
  readonly writer: WriterId;
  /** Counts this writer's commits of this entity, usually from 1 (`CommitBody.begins`). */
  readonly sequence: number;
  readonly delta: Uint8Array;
}

/** The decoded contents of a delta. */
export interface CommitBody {
  /** Generation × 2, + 1 if deleted: the state that the operations apply to. */
  readonly incarnation: number;
  readonly hybridTime: HybridTime;
  readonly operations: readonly Operation[];
  /**
   * The first commit of its writer on this entity, with a number above 1: lower numbers may have
   * been used on a reaped entity of the same name.
   */
  readonly begins: boolean;
}
