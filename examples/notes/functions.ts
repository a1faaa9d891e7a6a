/** A text that everybody may edit. */
import { crdt, defineFunction } from "latticework";

const note = defineFunction({
  whenSplit: "serve", // edits merge, so people on both sides of a split network can keep typing
  state: { body: crdt.text() },
  documents: { read: true, write: true },
  handlers: {
    append({ state: { body } }, text: string) {
      body.insert(body.length, text);
    },
  },
});

export const functions = { note };
export type Functions = typeof functions;
