/** The names and members that version 0.7.0 added to the record of 0.6.0. It passes when it compiles. */
import type * as node from "latticework/node";

export type { Collectable } from "latticework";

export const build: node.IndexBuild = { function: "item", purpose: "deploy", share: 0.5 };
export const missing: node.MissingStandby = { function: "item", buildMs: 1_000 };
