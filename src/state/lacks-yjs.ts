/**
 * Checks whether Yjs still has to be loaded for functions that use documents. It must be loaded
 * before the first turn, because turns are synchronous.
 */
import type { Functions } from "../definition/function-definition.ts";
import { hasDocument } from "../definition/checks/shape.ts";
import { loadedYjs } from "./yjs.ts";

/**
 * Whether these functions need Yjs, and it is not loaded yet. Migration needs it to check that a
 * table does not hide a stored list of the same name.
 */
export function lacksYjs(functions: Functions): boolean {
  if (loadedYjs() !== undefined) return false;
  return Object.values(functions).some(
    ({ state, migrate }) =>
      hasDocument(state) ||
      (migrate !== undefined && Object.values(state).some(({ kind }) => kind === "table")),
  );
}
