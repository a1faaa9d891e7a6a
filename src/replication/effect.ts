import type { EntityName, ProcessId } from "../model/ids.ts";
import type { Term } from "../model/term.ts";
import type { Owners, PartitionMessage } from "../wire/replication-messages.ts";

/** An action or notification that a partition's replica returns for the runtime to handle. */
export type ReplicationEffect =
  | { readonly type: "send"; readonly to: ProcessId; readonly message: PartitionMessage }
  /**
   * Reports on a reply that was waiting for replication, identified by `token`. Either the reply is
   * confirmed and can be sent, or its outcome will never be known.
   */
  | { readonly type: "confirmation"; readonly token: unknown; readonly outcome: Confirmation }
  /**
   * These entities have new state that watchers, replica reads and outboxes may now see. The state
   * is committed or, in degraded service, applied locally.
   */
  | { readonly type: "committed"; readonly entities: readonly EntityName[] }
  /** The partition's whole copy was replaced, so any entity may have changed or disappeared. */
  | { readonly type: "replaced" }
  | RoleChange
  | { readonly type: "owners-changed"; readonly owners: Owners }
  | Divergence
  /** This primary is finally removing `count` entities that were deleted long ago. */
  | { readonly type: "reaped"; readonly count: number }
  | ForkNews;

/** Reports what has become of changes that were made in degraded service. */
export type ForkNews =
  /**
   * Changes made to these entities in degraded service were dropped, because the entities have
   * since been deleted and permanently removed.
   */
  | {
      readonly type: "fork-refused";
      readonly from: ProcessId;
      readonly entities: readonly EntityName[];
    }
  /** Merging a commit of `from` has overridden one write in each of `fields`. */
  | {
      readonly type: "fork-conflict";
      readonly from: ProcessId;
      readonly entity: EntityName;
      readonly fields: readonly string[];
    }
  /**
   * Degraded calls on these entities saw uncommitted changes, which a takeover has since left out.
   */
  | { readonly type: "fork-rebased"; readonly entities: readonly EntityName[] }
  /**
   * The primary has merged and committed changes that this process made in degraded service.
   * `commits` says how many.
   */
  | { readonly type: "fork-merged"; readonly commits: number };

/**
 * Reports a defect: this copy differs from the primary's, or cannot apply a commit. It is being
 * replaced.
 */
export interface Divergence {
  readonly type: "diverged";
  readonly primary: ProcessId;
  readonly position: number;
  /** The error from applying a commit, if that caused the divergence. */
  readonly error?: unknown;
}

/** Reports a change of this replica's role, term, known primary or way of serving. */
export interface RoleChange {
  readonly type: "role-changed";
  readonly role: Role;
  readonly serving: Serving;
  readonly term: Term | undefined;
  readonly primary: ProcessId;
}

/**
 * This process's role in a partition. `absent`: it has no copy. `removed`: it has a copy but is not
 * in the owner set, as a former or future owner.
 */
export type Role = "absent" | "removed" | "follower" | "candidate" | "primary";

/**
 * How this process serves a partition's calls: as its primary, in degraded mode (with local changes
 * that are merged later), or not at all.
 */
export type Serving = "primary" | "degraded" | undefined;

export type Confirmation =
  | {
      readonly type: "ok";
      readonly copies: number;
      /** Whether the confirmed state is known to be on the disks of a majority of the owners. */
      readonly synced: boolean;
      readonly degraded: boolean;
    }
  | { readonly type: "indeterminate" };
