/** An issue with its comments. Only its team reads and changes it. */
import { crdt, internal, words } from "latticework";
import { define } from "./define.ts";

export const statuses = ["open", "started", "done"] as const;
export type Status = (typeof statuses)[number];
type Head = { number: number; title: string; author: string; status: Status };

export const issue = define({
  state: {
    head: crdt.record<Head>({ number: 0, title: "", author: "", status: "open" }),
    comments: crdt.table<{ author: string; text: string; at: number }, number>(),
  },
  index: {
    number: ({ head }) => head.get("number"),
    status: ({ head }) => head.get("status"),
    title: words(({ head }) => head.get("title")),
  },
  queries: {
    summary: internal(({ state }) => ({ ...state.head.value, commentCount: state.comments.size })),
    comments: internal(({ state }, cursor: string | undefined) =>
      state.comments.page({ cursor, descending: true, limit: 10 }),
    ),
  },
});
