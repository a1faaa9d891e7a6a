/**
 * `latticework/react`: hooks for watches, live pages, optimistic calls and the connection.
 *
 * @module
 */
// This lets a user's compiler name the types that come from another entry point.
export type {} from "./stores.ts";

export { createHooks } from "../react/hooks.ts";
export type {
  CallResult,
  ConnectionResult,
  Hooks,
  PagesResult,
  WatchOptions,
  WatchResult,
} from "../react/hooks.ts";
export type { ClientProviderProps } from "../react/provider.ts";
export type { Guess } from "../stores/guess.ts";
