/**
 * A step is a series of changes to a document during which Yjs collects no garbage. The earlier
 * state therefore stays readable, to validate the changes, undo them, or describe them as a patch
 * (`patch.ts`).
 */
import type { Doc, Item, Transaction } from "yjs";
import { requireYjs } from "../yjs.ts";
import {
  entryOf,
  lengthOf,
  nestedIn,
  partsOf,
  TreeWriter,
  valueOf,
  type Past,
  type SharedType,
} from "./tree.ts";

export class Step {
  readonly document: Doc;
  readonly past: Past;
  /** The names of the Yjs document's root types whose content has changed. */
  readonly roots = new Set<string>();
  readonly #deleted: Transaction["deleteSet"][] = [];

  constructor(document: Doc) {
    const { getState } = requireYjs();
    const { store } = document;
    this.document = document;
    this.past = new Map(
      [...store.clients.keys()].map((client) => [client, getState(store, client)]),
    );
    document.gc = false;
    document.on("afterTransaction", this.#note);
  }

  /**
   * Undoes the recorded changes: deletes what was inserted, and reinserts what was deleted. Yjs's
   * `UndoManager` is not used, because it would keep the restored items from ever being
   * garbage-collected.
   * @param keyClient returns the client id under which map keys are restored; called only if needed
   */
  undo(client: number, keyClient = (): number => client): void {
    const { document, past } = this;
    const undoAll = (transaction: Transaction): void => {
      const writer = new TreeWriter(transaction, client);
      let ofKeys: TreeWriter | undefined;
      const keyWriter = (): TreeWriter => (ofKeys ??= new TreeWriter(transaction, keyClient()));
      const undoing = { transaction, past, writer, keyWriter };
      for (const name of this.roots) undoIn(document.share.get(name), undoing);
    };
    // Run as a remote transaction, so that Yjs drops its cached positions.
    const { clientID } = document;
    document.clientID = 0;
    requireYjs().transact(document, undoAll, null, false);
    document.clientID = clientID;
  }

  end(): void {
    const { document } = this;
    document.off("afterTransaction", this.#note);
    document.gc = true;
    for (const deleted of this.#deleted)
      requireYjs().tryGc(deleted, document.store, document.gcFilter);
  }

  readonly #note = ({ deleteSet, changed }: Transaction): void => {
    this.#deleted.push(deleteSet);
    for (const inner of changed.keys()) {
      let type: SharedType = inner;
      while (type._item !== null) type = type._item.parent as SharedType;
      this.roots.add(requireYjs().findRootTypeKey(type));
    }
  };
}

interface Undoing {
  readonly transaction: Transaction;
  readonly past: Past;
  readonly writer: TreeWriter;
  readonly keyWriter: () => TreeWriter;
}

function undoIn(type: SharedType | undefined, undoing: Undoing): void {
  if (type === undefined) return;
  const { transaction, past, keyWriter } = undoing;
  for (let item = type._start; item !== null; item = item.right) item = undoItem(item, undoing);
  for (const key of type._map.keys()) {
    const [was, is] = [entryOf(type, key, past), entryOf(type, key)];
    if (was === is) undoIn(nestedIn(is), undoing);
    else if (was === undefined) is!.delete(transaction);
    else keyWriter().set(type, key, valueOf(was, past));
  }
}

/** Undoes the changes to one Yjs item. Returns the item after which the traversal continues. */
function undoItem(item: Item, undoing: Undoing): Item {
  const yjs = requireYjs();
  const { transaction, past, writer } = undoing;
  const [was, is] = [lengthOf(item, past), lengthOf(item)];
  if (was > is)
    return writer.insert(item.parent as SharedType, item, partsOf(item, [0, was], past))!;
  if (was < is) {
    const { client, clock } = item.id;
    yjs.getItemCleanStart(transaction, yjs.createID(client, clock + was)).delete(transaction);
  } else if (is > 0) undoIn(nestedIn(item), undoing);
  return item;
}
