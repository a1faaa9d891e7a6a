/** The IPC messages between `latticework dev` and its node processes. */
import type { NodeStatus, Stall } from "latticework/node";
import type { LocalVariables } from "./env-file.ts";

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
  /** Lists the user's source files that the functions were loaded from. */
  | { readonly type: "sources"; readonly files: readonly string[] }
  | ({ readonly type: "local-variables" } & LocalVariables)
  /** Something about the project that the user should know, and that every node reports. */
  | { readonly type: "warning"; readonly warning: string }
  /** An import that the last reload could not find now exists. */
  | { readonly type: "found" }
  /** Reports that a call has started or stopped blocking the node. */
  | { readonly type: "stall"; readonly stall: Stall };

export interface Reloaded {
  /** Why the reload failed, leaving the old functions in place; absent on success. */
  readonly problem?: string;
  /** Warnings about state or settings that the reload did not carry over. */
  readonly warnings: readonly string[];
}
