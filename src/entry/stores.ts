/**
 * `latticework/stores`: the logic of `latticework/react`, for any framework or none.
 *
 * @module
 */
// This lets a user's compiler name the types that come from another entry point.
export type {} from "./client.ts";

export { callStore, type CallState, type CallStore } from "../stores/call-store.ts";
export { connectionStore } from "../stores/connection-store.ts";
export type { Guess } from "../stores/guess.ts";
export type { LivePage } from "../stores/page-items.ts";
export type { Store } from "../stores/store.ts";
export { pagesStore, watchStore } from "../stores/watch-store.ts";
export type {
  PagesSource,
  PagesState,
  PagesStore,
  Skip,
  WatchSource,
  WatchState,
  WatchStore,
} from "../stores/watch-store.ts";
