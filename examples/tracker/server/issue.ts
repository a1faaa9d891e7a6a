/** An issue with its comments. Only its team reads and changes it. */
import { crdt, defineFunction, internal, words } from "latticework";
import { z } from "zod";

export const status = z.enum(["open", "started", "done"]);
export type Status = z.output<typeof status>;

// These schemas check what is stored. Give a new field a default, and old data is read with it.
const Head = z.object({
  number: z.int().default(0),
  title: z.string().default(""),
  author: z.string().default(""),
  status: status.default("open"),
});
const Comment = z.object({ author: z.string(), text: z.string(), at: z.number() });

export const issue = defineFunction({
  state: {
    head: crdt.record(Head),
    comments: crdt.table<z.output<typeof Comment>, number>(Comment),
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
