/** What `dev` and its nodes, which are processes of their own, say to each other by IPC. */
import type { NodeStatus } from "latticework/node";

export interface ToNode {
  readonly type: "reload" | "status" | "leave";
}

export type FromNode = Ready | Reloaded | Status;

export interface Ready {
  readonly type: "ready";
  readonly address: string;
  /** Words of a command that works with its functions. */
  readonly example: readonly string[];
  readonly functions: readonly string[];
  /** The user's files from which they came. */
  readonly sources: readonly string[];
}

export interface Reloaded {
  readonly type: "reloaded";
  /** Why the node keeps its present functions; left out if it has taken the new ones. */
  readonly problem?: string;
  readonly sources: readonly string[];
}

export interface Status {
  readonly type: "status";
  readonly status: NodeStatus;
}
