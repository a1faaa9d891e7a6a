/**
 * What editors and nodes say to each other, as inputs and results of `documentOperation`. Every request
 * can be repeated without harm. `features/documents/README.md` explains the exchange.
 */
import { LatticeError } from "./error.ts";

/** The Yjs type of each kind of state that is part of a key's document. */
export const sharedTypes = { text: "Text", list: "Array", document: "Map" } as const;
export type SharedKindName = keyof typeof sharedTypes;

export function isSharedKind(kind: string): kind is SharedKindName {
  return Object.hasOwn(sharedTypes, kind);
}

/** Yjs draws client ids below this. The ids of documents follow, and then those of nodes. */
export const editorIdsEnd = 2 ** 32;

/** Primaries restore keys under ids below this, since of two writes to a key the higher id wins. */
export const restoringIdsEnd = 2 ** 16;

export function isDocumentId(id: number): boolean {
  return id >= editorIdsEnd && id < 2 * editorIdsEnd;
}

/** An entry of Yjs's awareness protocol. The state is JSON: "null" for somebody who has gone. */
export type AwarenessEntry = readonly [client: number, clock: number, state: string];

export type DocumentRequest =
  /** `document`: the id of the one that the editor has; 0 before it has got any. */
  | {
      readonly type: "join";
      readonly document: number;
      readonly vector: Uint8Array;
      readonly writes: boolean;
    }
  /** Answered when there is news, or after some seconds. */
  | { readonly type: "poll"; readonly log: string; readonly position: number }
  | { readonly type: "awareness"; readonly entry: AwarenessEntry }
  /** A piece of an update that is too large for one call. */
  | { readonly type: "part"; readonly index: number; readonly bytes: Uint8Array }
  | EditRequest;

export interface EditRequest {
  readonly type: "edit";
  readonly document: number;
  readonly updates: readonly Uint8Array[];
  /** So many pieces stand in place of `updates`. */
  readonly partCount: number;
  /** It holds edits that were saved elsewhere. A refusal would undo those too, so it is `early` instead. */
  readonly holdsSaved?: boolean;
}

/** The answer to a poll; `null` instead tells the editor to join again. */
export interface DocumentNews {
  readonly position: number;
  readonly updates: readonly Uint8Array[];
  readonly awareness: readonly AwarenessEntry[];
  readonly canWrite: boolean;
}

/** Its one update is all that the editor lacks. */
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

/** Why nothing of a request was applied. */
export type Rejection = keyof typeof rejections;

export function rejection(why: Rejection): LatticeError {
  return new LatticeError("failed_precondition", rejections[why], { data: why });
}

export function rejectionOf({ code, data }: LatticeError): Rejection | undefined {
  return code === "failed_precondition" ? (data as Rejection | undefined) : undefined;
}

/** Apart from `limits`, so that other clients do not load them. */
export const editorLimits = {
  /** One update; from a `y-websocket` client so much only when it connects. */
  updateBytesMax: 4 * 1024 * 1024,
  liveUpdateBytesMax: 256 * 1024,
  /** Updates in one call. */
  updatesMax: 64,
  vectorBytesMax: 64 * 1024,
  /** Yjs client ids under which one update writes. Each load of a page takes one. */
  newIdsMax: 1_024,
  /** The same in a document; beyond it a fresh one begins, also under its editors. */
  idsMax: 2_048,
  /** The awareness state of one editor, and the editors of a document whose state is passed on. */
  awarenessBytesMax: 16 * 1024,
  awareEditorsMax: 1_000,
  /** What a node holds for all its editors. */
  heldBytesMax: 128 * 1024 * 1024,
} as const;
