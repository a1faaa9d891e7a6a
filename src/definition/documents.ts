/** The options that control clients' access to a function's documents and broadcasts. */
import type { Caller } from "./contexts.ts";
import type { Plain, Shape, View } from "./kinds.ts";
import { checkOptions, invalid, milliseconds } from "./checks/options.ts";
import { hasDocument } from "./checks/shape.ts";
import { timerDelayMsMax } from "./timers.ts";

/**
 * Who may access a document, or hear broadcasts: everyone, no one, or the callers that a synchronous predicate accepts.
 * Callers also need the usual permissions (grants).
 */
export type DocumentRule<S> =
  | boolean
  | ((caller: Caller, entity: { readonly key: string; readonly state: View<S> }) => boolean);

export interface DocumentOptions<S> {
  /** Who may open a key's document. Checked before any of it is sent to the client. */
  readonly read: DocumentRule<S>;
  /** Which readers may also edit the document. Checked before each edit. @default false */
  readonly write?: DocumentRule<S> | undefined;
  /**
   * A document with much history is compacted when it has had no editor for this many milliseconds.
   * `y-websocket` clients that were offline must then reload it.
   * @default 300,000, and 30 days after a visit of such a client
   */
  readonly compactAfterMs?: number | undefined;
}

/**
 * A client's edit of a document: one Yjs transaction, or all the changes that a `y-websocket`
 * client made while it was offline.
 */
export interface Edit<S> {
  readonly key: string;
  /** The state fields that the edit changes. */
  readonly fields: readonly (keyof S & string)[];
  /**
   * The state before the edit. Its fields are computed only when accessed, as are the fields of
   * `after`.
   */
  readonly before: Plain<S>;
  readonly after: Plain<S>;
}

/**
 * A synchronous check of a client's edit. It refuses the edit by returning `false` or a reason, or
 * by throwing.
 */
export type OnEdit<S> = (change: Edit<S>, caller: Caller) => unknown;

const compactAfterMsDefault = 300_000;

/** The validated `documents` and `onEdit` options of a definition. */
export interface DocumentSettings {
  readonly read: DocumentRule<Shape>;
  readonly write: DocumentRule<Shape>;
  readonly compactAfterMs: number;
  /** Whether the definition has set `compactAfterMs` itself. */
  readonly isCompactionSet?: boolean;
  readonly onEdit: OnEdit<Shape> | undefined;
}

const example = "{ read: true, write: true }";
const rule = {
  wanted: "true, false or a function of the caller",
  accepts: (value: unknown): value is DocumentRule<Shape> =>
    typeof value === "boolean" || typeof value === "function",
  default: false,
};

/** Validates the option `mayListen`. @throws LatticeError `invalid_argument` */
export function checkMayListen(mayListen: unknown): DocumentRule<Shape> | undefined {
  if (mayListen === undefined || rule.accepts(mayListen)) return mayListen;
  throw invalid("defineFunction", `mayListen must be ${rule.wanted}`);
}

/** Validates the `documents` and `onEdit` options. @throws LatticeError `invalid_argument` */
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
    compactAfterMs: { ...milliseconds(timerDelayMsMax), default: compactAfterMsDefault },
  };
  const checked = checkOptions("defineFunction: documents", documents, rules, example);
  const isCompactionSet = "compactAfterMs" in documents && documents.compactAfterMs !== undefined;
  return Object.freeze({
    ...checked,
    isCompactionSet,
    onEdit: onEdit as OnEdit<Shape> | undefined,
  });
}
