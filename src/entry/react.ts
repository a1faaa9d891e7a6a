/**
 * `latticework/react`: hooks for watches, live pages, optimistic calls and the connection.
 *
 * @module
 */
export { createHooks } from "../react/hooks.ts";
export type { CallResult, Hooks, PagesResult, WatchOptions, WatchResult } from "../react/hooks.ts";
export type { Guess } from "../stores/guess.ts";
