/** What `start --scale` and its nodes tell each other. */
import type { Demand } from "latticework/node";
import type { Started } from "../start/announce.ts";

/** `measure` is answered with `demand`. */
export type ToNode = "measure" | "retire" | "leave";

export type FromNode =
  | ({ readonly type: "ready" } & Started)
  | { readonly type: "demand"; readonly demand: Demand }
  /** Its copies are on other nodes. */
  | { readonly type: "retired" };
