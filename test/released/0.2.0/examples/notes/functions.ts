/** A text that everybody may edit. */
import { crdt, defineFunction } from "latticework";

const note = defineFunction({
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
