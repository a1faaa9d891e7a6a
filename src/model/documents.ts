/**
 * The messages between document editors and nodes: the inputs and results of `documentOperation`.
 * Every request is safe to repeat. `features/documents/README.md` explains the protocol.
 */
import { LatticeError } from "./error.ts";

/** The Yjs type of each kind of state that is part of a key's document. */
export const sharedTypes = { text: "Text", list: "Array", document: "Map" } as const;
export type SharedKindName = keyof typeof sharedTypes;

export function isSharedKind(kind: string): kind is SharedKindName {
  return Object.hasOwn(sharedTypes, kind);
}

/**
 * The exclusive upper bound of editors' Yjs client ids. The next range of numbers is used for
 * document ids, and the one after that for the Yjs client ids of nodes.
 */
export const editorIdsEnd = 2 ** 32;

/**
 * The exclusive upper bound of the Yjs client ids that a primary uses to restore a map key's value
 * after a refused edit. The ids are low so that an editor's concurrent write wins, since Yjs
 * prefers the higher id.
 */
export const restoringIdsEnd = 2 ** 16;

export function isDocumentId(id: number): boolean {
  return id >= editorIdsEnd && id < 2 * editorIdsEnd;
}

/** An entry of Yjs's awareness protocol. The state is JSON: "null" for an editor that has left. */
export type AwarenessEntry = readonly [client: number, clock: number, state: string];

export type DocumentRequest =
  /**
   * Starts following a document. `document` is the id of the one that the editor has, or 0 for
   * none.
   */
  | {
      readonly type: "join";
      readonly document: number;
      readonly vector: Uint8Array;
      readonly writes: boolean;
      /** Set for a `y-websocket` client, which cannot carry its edits over a compaction. */
      readonly isPlain?: boolean;
    }
  /** A long poll for changes, answered when there are any or after a few seconds. */
  | { readonly type: "poll"; readonly log: string; readonly position: number }
  | { readonly type: "awareness"; readonly entry: AwarenessEntry }
  /** A piece of an update that is too large for one call. */
  | { readonly type: "part"; readonly index: number; readonly bytes: Uint8Array }
  | EditRequest;

export interface EditRequest {
  readonly type: "edit";
  readonly document: number;
  readonly updates: readonly Uint8Array[];
  /**
   * The number of preceding `part` requests that carry the update in place of `updates`; 0 for
   * none.
   */
  readonly partCount: number;
  /**
   * Whether the update includes edits that were already saved elsewhere. Refusing it would undo
   * those too, so the node instead answers `early`, which makes the editor retry later.
   */
  readonly holdsSaved?: boolean;
}

/**
 * The document changes returned by an editor's poll. If the poll returns `null` instead, the editor
 * must rejoin.
 */
export interface DocumentNews {
  readonly position: number;
  readonly updates: readonly Uint8Array[];
  readonly awareness: readonly AwarenessEntry[];
  readonly canWrite: boolean;
}

/** The answer to a join. Its single update contains everything that the editor lacks. */
export interface Joined extends DocumentNews {
  readonly log: string;
  readonly document: number;
  readonly vector: Uint8Array;
  readonly fields: Readonly<Record<string, SharedKindName>>;
}

const rejections = {
  stale: "the document has been compacted or deleted: open it anew",
  early: "the edit builds on others that are not here",
  foreign: "the edit writes under the client id of somebody else",
  reserved: "the edit uses the reserved client id 0; let a handler write templates",
};

/** The reason why a document editor's request was rejected as a whole. */
export type Rejection = keyof typeof rejections;

export function rejection(why: Rejection): LatticeError {
  return new LatticeError("failed_precondition", rejections[why], { data: why });
}

export function rejectionOf({ code, data }: LatticeError): Rejection | undefined {
  return code === "failed_precondition" ? (data as Rejection | undefined) : undefined;
}

/**
 * The limits of document editing. They are separate from `limits`, so that clients without
 * documents do not load them.
 */
export const editorLimits = {
  /**
   * The maximum size of a Yjs update. A `y-websocket` client may send this much only when it
   * connects.
   */
  updateBytesMax: 4 * 1024 * 1024,
  liveUpdateBytesMax: 256 * 1024,
  /** The maximum number of Yjs updates in one call. */
  updatesMax: 64,
  vectorBytesMax: 64 * 1024,
  /** The maximum number of Yjs client ids in one update. Each page load uses a new id. */
  newIdsMax: 1_024,
  /**
   * The maximum number of Yjs client ids in a document. Beyond it the document is replaced by a
   * fresh one, even while it is being edited.
   */
  idsMax: 2_048,
  /**
   * The maximum size of one editor's awareness state. At most `awareEditorsMax` states per document
   * are relayed.
   */
  awarenessBytesMax: 16 * 1024,
  awareEditorsMax: 1_000,
  /** The maximum number of bytes that a node holds for all its editors together. */
  heldBytesMax: 128 * 1024 * 1024,
} as const;
