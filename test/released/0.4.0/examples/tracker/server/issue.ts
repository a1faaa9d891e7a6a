/** An issue with its comments. Only its team reads and changes it. */
import { crdt, defineFunction, internal } from "latticework";

export const statuses = ["open", "started", "done"] as const;
export type Status = (typeof statuses)[number];

export const issue = defineFunction({
  whenSplit: "refuse",
  state: {
    number: crdt.register(0),
    title: crdt.register(""),
    author: crdt.register(""),
    status: crdt.register<Status>("open"),
    comments: crdt.table<{ author: string; text: string; at: number }, number>(),
  },
  index: { number: (state) => state.number.value, status: (state) => state.status.value },
  handlers: {},
  queries: {
    summary: internal(({ state }) => ({
      number: state.number.value,
      title: state.title.value,
      author: state.author.value,
      status: state.status.value,
      commentCount: state.comments.size,
    })),
    comments: internal(({ state }, cursor: string | undefined) =>
      state.comments.page({ cursor, descending: true, limit: 10 }),
    ),
  },
});
