/** Keeps a `<textarea>` and a shared text the same, and the selection where it is while others type. */
import diff from "fast-diff";
import type * as Y from "yjs";

export function bindTextarea(area: HTMLTextAreaElement, text: Y.Text): void {
  area.value = text.toJSON();
  area.disabled = false;
  area.addEventListener("input", () => {
    const delta = diff(text.toJSON(), area.value).map(([change, part]) => {
      if (change === diff.INSERT) return { insert: part };
      return change === diff.DELETE ? { delete: part.length } : { retain: part.length };
    });
    text.doc!.transact(() => text.applyDelta(delta), area);
  });
  text.observe(({ delta }, { origin }) => {
    if (origin === area) return;
    let at = 0;
    for (const { retain = 0, insert, delete: deleted = 0 } of delta) {
      const inserted = typeof insert === "string" ? insert : "";
      area.setRangeText(inserted, at, at + deleted, "preserve");
      at += retain + inserted.length;
    }
  });
}
