/** A chat room, and a user who is far from its cluster. */
import type { TestContext } from "node:test";
import type { Client } from "../../src/entry/client.ts";
import { crdt, defineFunction } from "../../src/entry/main.ts";
import { callStore, type Guess } from "../../src/entry/stores.ts";
import { createTestCluster } from "../../src/entry/testing.ts";
import { scopeOf } from "../../src/stores/scope.ts";

/** Its lines are unique. Saying one again moves it to the end. */
const room = defineFunction({
  state: {
    lines: crdt.table<string, number>(),
    places: crdt.table<number, string>(),
    count: crdt.counter(),
  },
  handlers: {
    say({ state }, lines: string[]) {
      for (const line of lines) {
        state.count.add(1);
        state.lines.delete(state.places.get(line) ?? 0);
        state.lines.set(state.count.value, line);
        state.places.set(line, state.count.value);
      }
    },
    async sayLater(ctx, line: string) {
      await ctx.sleep(30);
      ctx.state.count.add(1);
      ctx.state.lines.set(ctx.state.count.value, line);
    },
    remove: ({ state }, line: string) => state.lines.delete(state.places.get(line) ?? 0),
  },
  queries: {
    all({ state }) {
      const first = state.lines.page({ limit: 1_000 });
      const rest = first.cursor
        ? state.lines.page({ limit: 1_000, cursor: first.cursor }).items
        : [];
      return [...first.items, ...rest].map(({ value }) => value);
    },
    newest({ state }, cursor: string | undefined) {
      const page = state.lines.page({ descending: true, limit: 20, cursor });
      return { ...page, items: page.items.map(({ value }) => ({ key: value })) };
    },
  },
});

export type Post = { line: string; delayMs?: number; lingerMs?: number; fails?: boolean };

/** Says a line slowly. Each line has a key of its own, so that it holds up no other. */
const draft = defineFunction({
  state: { isPosted: crdt.register(false) },
  handlers: {
    async post(ctx, { line, delayMs, fails }: Post) {
      if (delayMs) await ctx.sleep(delayMs);
      if (fails) ctx.fail("invalid_argument", "refused");
      await ctx.get(room, "a").say([line]);
    },
  },
});

const relay = defineFunction({
  handlers: {
    async post(ctx, post: Post) {
      await ctx.get(draft, post.line).post(post);
      if (post.lingerMs) await ctx.sleep(post.lingerMs);
    },
  },
  queries: {
    all: (ctx) => ctx.get(room, "a").all(),
    newest: (ctx, cursor: string | undefined) => ctx.get(room, "a").newest(cursor),
  },
});

const functions = { room, draft, relay };
export type Chat = Client<typeof functions>;

export const roomOf = (client: Chat) => client.get("room", "a");
export const all = (client: Chat) => roomOf(client).watch("all");
export const newest = (client: Chat, cursor?: string) => roomOf(client).watch("newest", cursor);

/** The same as `all` and `newest`, but each of these watches is served by any node. */
export const relayed = {
  all: (client: Chat) => client.get("relay", "a").watch("all"),
  newest: (client: Chat, cursor?: string) => client.get("relay", "a").watch("newest", cursor),
};

/** Guesses a change of the lines, which `change` gets oldest first. */
const changed =
  (change: (lines: readonly string[]) => string[]) => (guess: Guess<typeof functions>) => {
    for (const sources of [{ all, newest }, relayed]) {
      guess.update(sources.all, change);
      guess.update(sources.newest, (page) => {
        const lines = change(page.items.map(({ key }) => key).reverse());
        return { ...page, items: lines.reverse().map((key) => ({ key })) };
      });
    }
  };

/** The guess of a new line ends with `?`, so that it can be told from the real one. */
export const added = (line: string) => changed((lines) => [...lines, `${line}?`]);
export const removed = (line: string) => changed((lines) => lines.filter((one) => one !== line));

/** Ann is `delayMs` away from the nodes, and Bob is beside them. Their calls do not advance time. */
export async function openChat({ seed = 1, direct = true, delayMs = (): number => 50 } = {}) {
  const cluster = await createTestCluster({ functions, partitions: 8, seed });
  const client = await cluster.connect({ direct });
  const ann = scopeOf(client).client;
  // This opens Ann's links.
  for (const key of "abcdefghijkl") await client.get("room", key).all();
  for (const { id } of cluster.nodes) {
    cluster.network.paths.setLink("client-2", id, { delayMs, bytesPerMs: 1e6 });
    cluster.network.paths.setLink(id, "client-2", { delayMs, bytesPerMs: 1e6 });
  }
  return {
    cluster,
    client,
    ann,
    bob: roomOf(scopeOf(cluster.client).client),
    call: callStore(client).call,
    truth: () => roomOf(cluster.client).all(),
    disconnect(): void {
      for (const { id } of cluster.nodes) cluster.network.reset("client-2", id);
    },
  };
}

export async function chat(t: TestContext, options?: Parameters<typeof openChat>[0]) {
  const opened = await openChat(options);
  t.after(() => opened.cluster.close());
  return opened;
}
