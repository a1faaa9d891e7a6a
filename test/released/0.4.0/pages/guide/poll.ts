// poll.ts
import { crdt, defineFunction, handler, internal } from "latticework";
import { announce } from "./announce.ts";
import { z } from "zod";

const Text = z.string().min(1).max(200);
const NewPoll = z.object({ question: Text, choices: z.array(Text).min(2).max(10) });

export const poll = defineFunction({
  whenSplit: "refuse",
  version: 2,
  state: {
    ballots: crdt.table<string | null, string>(), // each user's choice, if known
    closed: crdt.flag(),
    author: crdt.register(""),
    question: crdt.register(""),
    choices: crdt.register<string[]>([]),
    createdAt: crdt.register(0),
    votes: crdt.map(crdt.counter()),
    comments: crdt.table<string>(),
  },
  index: { createdAt: (state) => state.createdAt.value },
  tasks: { announce },
  handlers: {
    closeIn: handler(z.int().min(0), (ctx, seconds) => {
      if (ctx.caller.principal !== ctx.state.author.value)
        ctx.fail("permission_denied", "only the author may close a poll");
      ctx.start("announce", seconds, { id: "closing" }); // one at a time
    }),
    close: internal(({ state }) => {
      state.closed.enable();
      return { question: state.question.value, votes: Object.fromEntries(state.votes.entries()) };
    }),
    comment: handler(Text, (ctx, text) => {
      if (!ctx.state.question.value) ctx.fail("not_found", "no such poll");
      ctx.state.comments.set([ctx.now(), ctx.random()], text);
    }),
    create: handler(NewPoll, (ctx, { question, choices }) => {
      if (ctx.state.question.value) ctx.fail("already_exists", "this poll exists");
      ctx.state.question.set(question);
      ctx.state.choices.set(choices);
      ctx.state.createdAt.set(ctx.now());
      ctx.state.author.set(ctx.caller.principal ?? "");
    }),
    vote(ctx, choice: string) {
      if (ctx.state.closed.value) ctx.fail("failed_precondition", "this poll is closed");
      if (!ctx.state.choices.value.includes(choice)) ctx.fail("not_found", "no such choice");
      const user = ctx.caller.principal ?? ctx.fail("unauthenticated", "sign in to vote");
      if (ctx.state.ballots.has(user)) ctx.fail("already_exists", "you have already voted");
      ctx.state.ballots.set(user, choice);
      ctx.state.votes.at(choice).add(1);
    },
  },
  queries: {
    comments: (ctx, cursor?: string) => ctx.state.comments.page({ cursor, descending: true }),
    result: ({ state }) => ({
      question: state.question.value,
      votes: state.choices.value.map((choice) => ({ choice, count: state.votes.get(choice) ?? 0 })),
    }),
  },
});
