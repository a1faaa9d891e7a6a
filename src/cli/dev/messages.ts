/** What `dev` and its nodes, which are processes of their own, say to each other by IPC. */
import type { NodeStatus, Stall } from "latticework/node";

export type ToNode =
  { readonly type: "reload" | "status"; readonly id: number } | { readonly type: "leave" };

export type FromNode =
  | Ready
  | News
  | { readonly type: "answer"; readonly id: number; readonly answer: Reloaded | NodeStatus }
  /** The node has stopped because an operator drained it. */
  | { readonly type: "drained" };

export interface Ready {
  readonly type: "ready";
  readonly address: string;
  /** The arguments of an example command that works with the node's functions. */
  readonly example: readonly string[];
  readonly functions: readonly string[];
}

export type News =
  /** The user's files from which the functions came. */
  | { readonly type: "sources"; readonly files: readonly string[] }
  /** An import that the last reload could not find now exists. */
  | { readonly type: "found" }
  /** A call blocks the node, or has stopped doing so. */
  | { readonly type: "stall"; readonly stall: Stall };

export interface Reloaded {
  /** Why the node keeps its present functions; left out if it has taken the new ones. */
  readonly problem?: string;
  /** Warnings about state or settings that the reload did not carry over. */
  readonly warnings: readonly string[];
}
