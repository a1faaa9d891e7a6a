/** The messages between `latticework start --scale` and its node processes. */
import type { Demand } from "latticework/node";
import type { Started } from "../start/announce.ts";

/**
 * The commands that `start --scale` sends to a node. The node answers `measure` with a `demand`
 * message, which reports the load.
 */
export type ToNode = "measure" | "retire" | "leave";

export type FromNode =
  | ({ readonly type: "ready" } & Started)
  | { readonly type: "demand"; readonly demand: Demand }
  /** The node has moved all its copies to other nodes. */
  | { readonly type: "retired" };
