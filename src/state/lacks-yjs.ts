/**
 * Checks whether Yjs still has to be loaded for functions that use documents. It must be loaded
 * before the first turn, because turns are synchronous.
 */
import type { Functions } from "../definition/function-definition.ts";
import { hasDocument } from "../definition/checks/shape.ts";
import { loadedYjs } from "./yjs.ts";

/** Whether these functions keep documents, and Yjs is not loaded yet. */
export function lacksYjs(functions: Functions): boolean {
  if (loadedYjs() !== undefined) return false;
  return Object.values(functions).some(({ state }) => hasDocument(state));
}
