/** What `0.2.0.ndjson` holds: the kinds and values that the exports in `../backups` lack. Never edit either. */
import { crdt, defineFunction, type Value } from "latticework";

const sheet = defineFunction({
  state: { rows: crdt.list<string>(), odd: crdt.register<Value>(null), doc: crdt.document() },
  handlers: {
    fill(ctx) {
      ctx.state.rows.push("größer");
      ctx.state.odd.set([Uint8Array.of(0, 255), { $bytes: "text" }, 1e300]);
      ctx.state.doc.set(["size"], { width: 2 });
      ctx.state.doc.text(["title"]).insert(0, "Dear reader");
    },
  },
});

export const functions = { sheet };
