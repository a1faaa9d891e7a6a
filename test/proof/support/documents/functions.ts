/** For the proofs of live documents. */
import { crdt, defineFunction } from "latticework";
import { boundaryIn } from "./typing.ts";

const note = defineFunction({
  state: { body: crdt.text() },
  documents: { read: true, write: true, compactAfterMs: 1_000 },
  handlers: {
    add({ state: { body }, random }, piece: string) {
      body.insert(boundaryIn(body.toString(), random()), piece);
    },
    replace({ state: { body } }, text: string) {
      body.delete(0, body.length);
      body.insert(0, text);
    },
  },
  queries: { text: ({ state }) => state.body.toString() },
});

/** With the usual patience, for editors that are away for a while. */
const page = defineFunction({
  state: note.state,
  handlers: note.handlers,
  queries: note.queries,
  documents: { read: true, write: true },
});

const ticker = defineFunction({
  state: { text: crdt.register("") },
  handlers: { replace: ({ state }, text: string) => state.text.set(text) },
});

export const functions = { note, page, ticker };
export type Functions = typeof functions;
