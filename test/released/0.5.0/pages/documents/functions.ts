// functions.ts
import { crdt, defineFunction } from "latticework";

const note = defineFunction({
  whenSplit: "refuse",
  state: { body: crdt.text(), tags: crdt.list<string>(), locked: crdt.flag() },
  documents: { read: true, write: (caller, { state }) => !state.locked.value },
  onEdit: (change, caller) => change.after.tags.length <= 5 || "A note has at most five tags.",
  handlers: {
    sign({ state }, name: string) {
      state.body.insert(state.body.length, `, ${name}`);
      state.locked.enable();
    },
  },
});

export const functions = { note };
export type Functions = typeof functions;
