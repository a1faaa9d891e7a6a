import assert from "node:assert/strict";
import { test } from "node:test";
import * as Y from "yjs";
import { LocalCopy } from "../../src/client/documents/local-copy.ts";
import { unsavedPatches } from "../../src/client/documents/replace.ts";
import { applyPatches } from "../../src/state/documents/apply-patch.ts";
import { useYjs } from "../../src/state/yjs.ts";

useYjs(Y);

function write(doc: Y.Doc, body: string, items: string[]): Y.Doc {
  doc.getText("body").insert(0, body);
  doc.getArray("items").push(items);
  return doc;
}

for (const echo of ["none", "each edit", "the whole document"] as const) {
  test(`edits that a node has lost are merged, also if it has shown them: ${echo}`, () => {
    const editor = write(new Y.Doc(), "one two three four", ["a", "b"]);
    const base = Y.encodeStateAsUpdate(editor);
    const edits: Uint8Array[] = [];
    editor.on("update", (update) => edits.push(update));
    // Somebody else's deletion, which the node has kept, borders on the editor's own.
    editor.getText("body").delete(4, 4);
    const others = edits.splice(0);
    const vector = Y.encodeStateVector(editor);
    editor.getText("body").delete(4, 6);
    editor.getText("body").insert(0, "zero ");
    editor.getArray("items").delete(0);
    editor.getArray("items").push(["c"]);
    const echoes = {
      none: [],
      "each edit": edits,
      "the whole document": [Y.encodeStateAsUpdate(editor)],
    }[echo];
    const copy = new LocalCopy([
      { type: "received", updates: [base, ...others, ...echoes] },
      { type: "edited", updates: edits },
    ]);
    const fresh = write(new Y.Doc(), "one three four five", ["a", "b"]);
    applyPatches(fresh, unsavedPatches(copy, vector));
    assert.deepEqual(
      [fresh.getText("body").toJSON(), fresh.getArray("items").toJSON()],
      ["zero one four five", ["b", "c"]],
    );
  });
}
