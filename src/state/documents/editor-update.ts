/**
 * Validates Yjs updates from editing clients, which are not trusted. An editor with write access
 * can delete a whole document, but must not be able to harm the node. Nor may it write under
 * another writer's client id, since Yjs would then ignore that writer's own edits as duplicates.
 */
import type { Doc, Item } from "yjs";
import { editorLimits, editorIdsEnd, isDocumentId, rejection } from "../../model/documents.ts";
import { LatticeError } from "../../model/error.ts";
import { maxValueDepth } from "../../model/value.ts";
import { requireYjs } from "../yjs.ts";
import type { Step } from "./step.ts";
import { isOfText, nestedIn, type SharedType, type TypeName } from "./tree.ts";

const clockMax = 2 ** 31;
const unreadable = "is no update of Yjs 13 in the V1 format";

export interface Author {
  /** The id of the document, which editors store in their Yjs state as an extra client id. */
  readonly documentId: number;
  owns(client: number): boolean;
  claim(client: number): void;
  /**
   * Checks and claims the Yjs client ids that belong to the cluster's nodes rather than to editors.
   */
  readonly nodes: Pick<Author, "owns" | "claim">;
}

/**
 * Validates an editor's Yjs update before it is applied, because applying it would allocate
 * whatever sizes it declares. Registers `author` as the owner of the update's new client ids.
 * @throws LatticeError `invalid_argument`, or `failed_precondition` with a `Rejection` as the
 *   reason
 */
export function checkUpdate({ store }: Doc, update: Uint8Array, author: Author): void {
  const ends = [...readable(() => clockEndsOf(update))];
  const written = ends.filter(
    ([client, end]) => client !== author.documentId && end > requireYjs().getState(store, client),
  );
  if (written.some(([client]) => isDocumentId(client))) throw rejection("stale");
  if (written.length > editorLimits.newIdsMax) throw invalid("has too many new client ids");
  for (const [client] of written) {
    if (author.owns(client)) continue;
    // Nodes read under this id. A template under it could not be applied again after a compaction.
    if (client === 0) throw rejection("reserved");
    if (client >= editorIdsEnd || store.clients.has(client)) throw rejection("foreign");
    author.claim(client);
  }
}

function clockEndsOf(update: Uint8Array): ReadonlyMap<number, number> {
  const yjs = requireYjs();
  // As V1, an update in the V2 format would be read as an empty one.
  if (update.length > 2 && update[0] === 0 && update[1] === 0) throw invalid(unreadable);
  const { structs, ds } = yjs.decodeUpdate(update);
  const ends = new Map<number, number>();
  for (const struct of structs) {
    const { client, clock } = struct.id;
    const end = clock + struct.length;
    if (!(end > clock && end <= (isDocumentId(client) ? 1 : clockMax)))
      throw invalid("has an impossible clock");
    if (struct instanceof yjs.Item) checkContent(struct.content);
    ends.set(client, Math.max(end, ends.get(client) ?? 0));
  }
  for (const ranges of ds.clients.values()) {
    // Each overlapping range would cost another pass over the document.
    const isOrdered = ranges.every(
      ({ clock, len }, at) => len > 0 && clock + len <= (ranges[at + 1]?.clock ?? Infinity),
    );
    if (!isOrdered) throw invalid("deletes ranges that are empty or overlap");
  }
  return ends;
}

function checkContent(content: Item["content"]): void {
  const yjs = requireYjs();
  if (content instanceof yjs.ContentDoc)
    throw invalid("has a subdocument, which cannot be stored; give each document a key of its own");
  if (content instanceof yjs.ContentString || content instanceof yjs.ContentType) return;
  checkDepth(content instanceof yjs.ContentFormat ? [content.value] : content.getContent(), 0);
}

function checkDepth(value: unknown, depth: number): void {
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return;
  if (depth > maxValueDepth) throw invalid("nests values too deeply");
  // Decoding a `__proto__` key replaces the object's prototype, which is detected here.
  if (!Array.isArray(value) && Object.getPrototypeOf(Object.getPrototypeOf(value)) !== null) {
    throw invalid("has an object with the key __proto__");
  }
  for (const inner of Object.values(value)) checkDepth(inner, depth + 1);
}

/**
 * Applies a Yjs update that has passed `checkUpdate`. If this throws, the document must be
 * discarded.
 * @throws LatticeError `invalid_argument`, or `failed_precondition` with a `Rejection` as the
 *   reason
 */
export function applyChecked(step: Step, update: Uint8Array, documentId: number): void {
  const yjs = requireYjs();
  const { document } = step;
  const { store } = document;
  const { pendingStructs, pendingDs } = store;
  Object.assign(store, { pendingStructs: null, pendingDs: null });
  store.clients.set(documentId, [new yjs.GC(yjs.createID(documentId, 0), 1)]);
  readable(() => yjs.applyUpdate(document, update));
  store.clients.delete(documentId);
  // An update with missing dependencies is not buffered: the editor sends it again.
  if (store.pendingStructs !== null || store.pendingDs !== null) throw rejection("early");
  Object.assign(store, { pendingStructs, pendingDs });
  for (const item of newItemsOf(step)) checkPlace(item);
}

export function* newItemsOf({ document, past }: Step): Generator<Item> {
  const yjs = requireYjs();
  for (const [client, structs] of document.store.clients) {
    const known = past.get(client) ?? 0;
    for (let at = structs.length - 1; at >= 0; at -= 1) {
      const struct = structs[at]!;
      if (struct.id.clock + struct.length <= known) break;
      if (struct instanceof yjs.Item) yield struct;
    }
  }
}

function checkPlace({ left, right, parent, parentSub }: Item): void {
  for (const other of [left, right]) {
    if (other !== null && (other.parent !== parent || other.parentSub !== parentSub)) {
      throw invalid("joins the parts of different types");
    }
  }
  let depth = 0;
  for (
    let type = parent as SharedType;
    type._item !== null;
    type = type._item.parent as SharedType
  ) {
    if (++depth > maxValueDepth) throw invalid("nests types too deeply");
  }
}

/**
 * Whether everything that the changes in `step` inserted into the document's root `name` is valid
 * content for the given Yjs type, such as a text or an array.
 */
export function fitsRoot(step: Step, name: string, type: TypeName): boolean {
  const root = step.document.share.get(name);
  return [...newItemsOf(step)].every((item) => {
    if (item.parent !== root || item.deleted) return true;
    if (item.parentSub !== null) return type !== "Array";
    return type !== "Map" && (nestedIn(item) !== undefined || isOfText(item) === (type === "Text"));
  });
}

function readable<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw error instanceof LatticeError ? error : invalid(unreadable);
  }
}

function invalid(problem: string): LatticeError {
  return new LatticeError("invalid_argument", `the edit ${problem}`);
}
