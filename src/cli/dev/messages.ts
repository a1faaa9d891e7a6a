/** What `dev` and its nodes, which are processes of their own, say to each other by IPC. */
import type { NodeStatus, Stall } from "latticework/node";

export type ToNode =
  { readonly type: "reload" | "status"; readonly id: number } | { readonly type: "leave" };

export type FromNode =
  | Ready
  | News
  | { readonly type: "answer"; readonly id: number; readonly answer: Reloaded | NodeStatus }
  /** It has stopped because an operator told it to. */
  | { readonly type: "drained" };

export interface Ready {
  readonly type: "ready";
  readonly address: string;
  /** Words of a command that works with its functions. */
  readonly example: readonly string[];
  readonly functions: readonly string[];
}

export type News =
  /** The user's files from which the functions came. */
  | { readonly type: "sources"; readonly files: readonly string[] }
  /** What the last reload could not find exists by now. */
  | { readonly type: "found" }
  /** A call blocks the node, or has stopped doing so. */
  | { readonly type: "stall"; readonly stall: Stall };

export interface Reloaded {
  /** Why the node keeps its present functions; left out if it has taken the new ones. */
  readonly problem?: string;
  /** What has not carried over. */
  readonly warnings: readonly string[];
}
