/** What `client.open` returns. Types only: the code is loaded with the first document. */
/// <reference lib="esnext.disposable" preserve="true" />
import type { Awareness } from "y-protocols/awareness";
import type * as Y from "yjs";
import type { ListKind } from "../../definition/kinds.ts";
import type { LatticeError } from "../../model/error.ts";

/* eslint-disable @typescript-eslint/no-empty-object-type -- they merge with those of the DOM */
// The declarations of Yjs name these, and have to compile in programs without the DOM too.
declare global {
  interface Document {}
  interface Element {}
  interface Node {}
  interface Text {}
  // eslint-disable-next-line no-restricted-globals -- a type, which reads nothing
  var self: typeof globalThis extends { onmessage: unknown; self: infer T } ? T : unknown;
}
/* eslint-enable @typescript-eslint/no-empty-object-type -- see above */

/** The texts, lists and documents of a function, as shared types of Yjs. */
export type SharedState<F> = F extends { readonly state: infer S }
  ? {
      readonly [
        K in keyof S as S[K] extends { readonly kind: "text" | "list" | "document" } ? K : never
      ]: S[K] extends ListKind<infer T>
        ? Y.Array<T>
        : S[K] extends { readonly kind: "text" }
          ? Y.Text
          : Y.Map<unknown>;
    }
  : never;

/** The events of an open document, with the arguments of their listeners. */
export interface DocumentEvents {
  /** `isSaved` or `canWrite` has changed. */
  status: [];
  /** Emitted with the reason when one of your edits was refused and is being undone. */
  refused: [reason: string];
  /**
   * The document was reloaded because it had been compacted or deleted, and your unsaved edits were
   * merged into it. The shared types in `state` stay valid. Get nested ones again, and clear any
   * `Y.UndoManager`.
   */
  replaced: [];
  /** The document has stopped synchronizing. `error` is `undefined` if you closed it, and no edit was lost. */
  closed: [error: LatticeError | undefined];
}

/**
 * The collaborative document of one key of the function `F`. Edits apply locally at once, even
 * while offline.
 */
export interface LiveDocument<F> extends AsyncDisposable {
  readonly state: SharedState<F>;
  readonly doc: Y.Doc;
  /** The Yjs awareness: who has the document open, with details such as a name and a cursor. */
  readonly awareness: Awareness;
  /** Whether this client may edit the document. If not, its edits are refused. */
  readonly canWrite: boolean;
  /** Whether the cluster has saved or refused each of your edits, so that none is pending. */
  readonly isSaved: boolean;
  /**
   * Resolves when the cluster has saved or refused each of your edits.
   * @throws LatticeError if the document is closed first
   */
  saved(): Promise<void>;
  /** Adds a listener for an event of the document. @returns a function that removes the listener */
  on<E extends keyof DocumentEvents>(
    event: E,
    listener: (...told: DocumentEvents[E]) => void,
  ): () => void;
  /**
   * Waits up to five seconds for edits to be saved, and destroys `doc`.
   * @throws LatticeError `unavailable` if edits are neither saved nor stored offline
   */
  close(): Promise<void>;
}
