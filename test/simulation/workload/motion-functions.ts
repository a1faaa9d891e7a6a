/**
 * Functions with events, an index and presence. Each writes down what it got, and in which order:
 *
 *     press ──on──▶ kiosk ──on──▶ archive
 *       └──ctx.follow──▶ subscriber
 */
import { defineFunction } from "../../../src/definition/define-function.ts";
import { event, on } from "../../../src/definition/events.ts";
import { crdt, type Live, type View } from "../../../src/definition/kinds.ts";

/** `<key of the press> <call> <draw>`: a call that ran on both sides of a split has printed two. */
export type Issue = string;

export const kioskKeys = ["even", "odd"] as const;

export function kioskOf(issue: Issue): string {
  return kioskKeys[issue.charCodeAt(issue.length - 1) % 2]!;
}

const state = { log: crdt.map<readonly [place: number, entry: string]>() };

function note({ log }: Live<typeof state>, entry: string, random: () => number): void {
  log.set(random().toString(36), [log.size, entry]);
}

const queries = {
  log: ({ state: { log } }: { readonly state: View<typeof state> }) =>
    [...log.values()].sort(([a], [b]) => a - b).map(([, entry]) => entry),
};

const press = defineFunction({
  whenSplit: "serve",
  state,
  queries,
  watchState: true,
  eventsKept: 1_000,
  events: { printed: event<Issue>() },
  index: { count: ({ log }) => log.size, isEven: ({ log }) => log.size % 2 === 0 },
  handlers: {
    print(ctx, { id, count }: { readonly id: string; readonly count: number }) {
      for (let index = 0; index < count; index++) {
        const issue = `${ctx.key} ${id} ${ctx.random().toFixed(9)}`;
        note(ctx.state, issue, ctx.random);
        ctx.emit("printed", issue);
      }
    },
    /** Its last words. */
    scrap(ctx, id: string) {
      for (const index of "0123") ctx.emit("printed", `${ctx.key} ${id} ${index}`);
      ctx.schedule("remove", { inMs: 0 });
    },
    remove: (ctx) => ctx.delete(),
  },
});

const kiosk = defineFunction({
  whenSplit: "serve",
  state,
  queries,
  eventsKept: 0,
  events: { sold: event<Issue>() },
  follows: [on(press.events.printed, kioskOf, "sell")],
  handlers: {
    sell(ctx, issue: Issue) {
      note(ctx.state, issue, ctx.random);
      ctx.emit("sold", issue);
    },
  },
});

const archive = defineFunction({
  whenSplit: "serve",
  state,
  queries,
  follows: [on(kiosk.events.sold, (_, key) => [key, "all"], "keep")],
  handlers: { keep: (ctx, issue: Issue) => note(ctx.state, issue, ctx.random) },
});

/** What a subscriber notes when it unfollows. */
export const quitEntry = "quit";

const subscriber = defineFunction({
  state,
  queries,
  follows: [on(press.events.printed, "read")],
  handlers: {
    subscribe: (ctx, key: string) => ctx.follow(press, key),
    quit(ctx, key: string) {
      if (ctx.unfollow(press, key)) note(ctx.state, quitEntry, ctx.random);
    },
    read: (ctx, issue: Issue) => note(ctx.state, issue, ctx.random),
  },
});

const lobby = defineFunction({
  state,
  queries,
  handlers: {
    enter: (ctx, id: string) => ctx.whileConnected("leave", id, { graceMs: 1_000 }),
    leave: (ctx, id: string) => note(ctx.state, id, ctx.random),
  },
});

export const motionFunctions = { press, kiosk, archive, subscriber, lobby };
