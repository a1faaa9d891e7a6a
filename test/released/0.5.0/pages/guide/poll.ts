// poll.ts
import { crdt, handler, internal, words } from "latticework";
import { announce } from "./announce.ts";
import { z } from "zod";
import { define } from "./define.ts";

const Text = z.string().min(1).max(200);
const NewPoll = z.object({ question: Text, choices: z.array(Text).min(2).max(10) });

export const poll = define({
  version: 2,
  state: {
    ballots: crdt.table<string | null, string>(), // each user's choice, if known
    closed: crdt.flag(),
    about: crdt.record({ question: "", choices: [] as string[], createdAt: 0, author: "" }),
    votes: crdt.map(crdt.counter()),
    comments: crdt.table<string>(),
  },
  index: {
    createdAt: ({ about }) => about.get("createdAt"),
    question: words(({ about }) => about.get("question")),
  },
  tasks: { announce },
  handlers: {
    closeIn: handler(z.int().min(0), (ctx, seconds) => {
      if (ctx.caller.principal !== ctx.state.about.get("author"))
        ctx.fail("permission_denied", "only the author may close a poll");
      ctx.start("announce", seconds, { id: "closing" }); // one at a time
    }),
    close: internal(({ state }) => {
      state.closed.enable();
      return { question: state.about.get("question"), votes: Object.fromEntries(state.votes.entries()) };
    }),
    comment: handler(Text, (ctx, text) => {
      if (!ctx.state.about.get("question")) ctx.fail("not_found", "no such poll");
      ctx.state.comments.set([ctx.now(), ctx.random()], text);
    }),
    create: handler(NewPoll, (ctx, input) => {
      if (ctx.state.about.get("question")) ctx.fail("already_exists", "this poll exists");
      ctx.state.about.update({ ...input, createdAt: ctx.now(), author: ctx.caller.principal });
    }),
    vote(ctx, choice: string) {
      if (ctx.state.closed.value) ctx.fail("failed_precondition", "this poll is closed");
      if (!ctx.state.about.get("choices").includes(choice)) ctx.fail("not_found", "no such choice");
      const user = ctx.caller.principal ?? ctx.fail("unauthenticated", "sign in to vote");
      if (ctx.state.ballots.has(user)) ctx.fail("already_exists", "you have already voted");
      ctx.state.ballots.set(user, choice);
      ctx.state.votes.at(choice).add(1);
    },
  },
  queries: {
    comments: (ctx, cursor?: string) => ctx.state.comments.page({ cursor, descending: true }),
    result: ({ state: { about, votes } }) => ({
      question: about.get("question"),
      votes: about.get("choices").map((choice) => ({ choice, count: votes.get(choice) ?? 0 })),
    }),
  },
});
