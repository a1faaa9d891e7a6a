/**
 * The only access to Yjs. It is a peer dependency that only functions with documents need, so it is
 * loaded on demand; turns are synchronous, so it has to be loaded before the first one. The only
 * module-level state here is the loaded module, which the platform caches anyway.
 */
import type * as Yjs from "yjs";
import { LatticeError } from "../model/error.ts";

let loaded: typeof Yjs | undefined;

/**
 * Loads Yjs; await this before using an entity with a `crdt.text()` field.
 *
 * @throws LatticeError `failed_precondition` if the package is not installed
 */
export function loadYjs(): Promise<void> {
  return import("yjs").then(useYjs, (cause: unknown) => {
    const advice = "run `npm install yjs@13`";
    const message = `functions with crdt.text() need the package yjs: ${advice}`;
    throw new LatticeError("failed_precondition", message, { cause });
  });
}

/** Registers the Yjs module, for callers that have imported it themselves. */
export function useYjs(module: typeof Yjs): void {
  loaded = module;
}

/**
 * Starts loading Yjs in the background, for a node that has not needed it so far. Does nothing if
 * Yjs is not installed.
 */
export function preloadYjs(): void {
  loadYjs().catch(() => undefined);
}

/**
 * The Yjs module, or `undefined` if it is not loaded. Nodes that only store documents as bytes do
 * not need it.
 */
export function loadedYjs(): typeof Yjs | undefined {
  return loaded;
}

/** Returns the Yjs module. @throws LatticeError `failed_precondition` before `loadYjs` */
export function requireYjs(): typeof Yjs {
  if (loaded === undefined) {
    throw new LatticeError(
      "failed_precondition",
      "documents are used before Yjs is loaded: install yjs@13 and await loadYjs() first",
    );
  }
  return loaded;
}
