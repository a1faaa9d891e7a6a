/** What a function says about the editors of its texts, lists and documents. */
import type { Caller } from "./contexts.ts";
import type { Plain, Shape, View } from "./kinds.ts";
import { checkOptions, invalid, milliseconds } from "./checks/options.ts";
import { hasDocument } from "./checks/shape.ts";
import { timerDelayMsMax } from "./timers.ts";

/** Everybody, nobody, or those for whom it returns `true`, at once. Grants apply besides. */
export type DocumentRule<S> =
  | boolean
  | ((caller: Caller, entity: { readonly key: string; readonly state: View<S> }) => boolean);

export interface DocumentOptions<S> {
  /** Who may open the document of a key. Asked before anything is sent. */
  readonly read: DocumentRule<S>;
  /** Who of these may edit it. Asked before each edit. @default false */
  readonly write?: DocumentRule<S> | undefined;
  /**
   * A document with much history is compacted when it has had no editor for so many milliseconds.
   * `y-websocket` clients that were away then have to load it anew.
   * @default 300,000
   */
  readonly compactAfterMs?: number | undefined;
}

/** One Yjs transaction of an editor, or all that a `y-websocket` client did while it was away. */
export interface Edit<S> {
  readonly key: string;
  /** The fields that it changes. */
  readonly fields: readonly (keyof S & string)[];
  /** The state without it, and with it. A field is only read when it is asked for. */
  readonly before: Plain<S>;
  readonly after: Plain<S>;
}

/** Refuses an edit by returning `false` or the reason, at once, or by throwing. */
export type OnEdit<S> = (change: Edit<S>, caller: Caller) => unknown;

/** Both, checked. */
export interface DocumentSettings {
  readonly read: DocumentRule<Shape>;
  readonly write: DocumentRule<Shape>;
  readonly compactAfterMs: number;
  readonly onEdit: OnEdit<Shape> | undefined;
}

const example = "{ read: true, write: true }";
const rule = {
  wanted: "true, false or a function of the caller",
  accepts: (value: unknown): value is DocumentRule<Shape> =>
    typeof value === "boolean" || typeof value === "function",
  default: false,
};

/** @throws LatticeError `invalid_argument` */
export function checkDocuments(
  shape: Shape,
  { documents, onEdit }: { readonly documents?: unknown; readonly onEdit?: unknown },
): DocumentSettings | undefined {
  if (documents === undefined && onEdit === undefined) return undefined;
  if (!hasDocument(shape)) {
    throw invalid(
      "defineFunction",
      "editors need a field of crdt.text(), crdt.list() or crdt.document()",
    );
  }
  if (typeof documents !== "object" || documents === null || !("read" in documents)) {
    throw invalid("defineFunction", `say who may open its documents, as in documents: ${example}`);
  }
  if (onEdit !== undefined && typeof onEdit !== "function") {
    throw invalid("defineFunction", "onEdit must be a function of the change and the caller");
  }
  const rules = {
    read: rule,
    write: rule,
    compactAfterMs: { ...milliseconds(timerDelayMsMax), default: 300_000 },
  };
  const checked = checkOptions("defineFunction: documents", documents, rules, example);
  return Object.freeze({ ...checked, onEdit: onEdit as OnEdit<Shape> | undefined });
}
