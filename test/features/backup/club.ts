/** A simulated cluster whose keys can have everything that hangs on a key, and its operator's requests. */
import { Omissions } from "../../../src/cli/state/omissions.ts";
import { crdt, defineFunction, event, on, transaction } from "../../../src/entry/main.ts";
import { answerExports } from "../../../src/gateway/admin/forwarded-export.ts";
import { exportPartition, importLines } from "../../../src/gateway/admin/transfer-route.ts";
import type { AdmittedRequest } from "../../../src/gateway/authorization.ts";
import { collect } from "../../support/collect.ts";
import { openBank } from "../bucket/bank.ts";

export const ttlMs = 600_000;
/** How long a key takes for a slow call or event. */
const slowMs = 20_000;

const room = defineFunction({
  state: { count: crdt.counter() },
  events: { said: event<number>() },
  handlers: {
    add: (ctx, by: number) => ctx.state.count.add(by),
    async addSlowly(ctx) {
      await ctx.sleep(slowMs);
      ctx.state.count.add(1);
    },
    say(ctx, ms: number) {
      ctx.state.count.add(1);
      ctx.emit("said", ms);
    },
    fail() {
      throw new TypeError("a bug");
    },
    close: (ctx) => ctx.delete(),
  },
  queries: { count: (ctx) => ctx.state.count.value },
});

const member = defineFunction({
  state: { count: crdt.counter(), notes: crdt.table<string, number>() },
  follows: [on(room.events.said, "hear")],
  tasks: {
    work: (task) => task.sleep("rest", ttlMs),
    break: () => Promise.reject(new TypeError("a bug")),
  },
  handlers: {
    add: (ctx) => ctx.state.count.add(1),
    note({ state }, count: number) {
      for (let at = 0; at < count; at++) state.notes.set(at, '{"omits":["x"],'.repeat(50));
    },
    repeat: (ctx) => void ctx.schedule("add", { every: 60_000, id: "tick" }),
    join: (ctx, key: string) => ctx.follow(room, key),
    async hear(ctx, ms: number) {
      await ctx.sleep(ms);
      ctx.state.count.add(1);
    },
    work: (ctx) => void ctx.start("work", undefined, { id: "w" }),
    break: (ctx) => void ctx.start("break"),
    pay: (ctx, key: string) => ctx.send(room, key).addSlowly(),
    bounce: (ctx) => ctx.send(room, "broken").fail(),
    name: (ctx, name: string | null) => ctx.claim("name", name),
    leave: (ctx) => ctx.delete(),
  },
  queries: { count: (ctx) => ctx.state.count.value },
});

const hold = defineFunction({
  ttlMs,
  state: { seats: crdt.counter(), notes: crdt.table<string, number>() },
  handlers: {
    take: (ctx) => ctx.state.seats.add(1),
    note({ state }, count: number) {
      for (let left = count; left > 0; left--) state.notes.set(state.notes.size, "x".repeat(1_000));
    },
    pay: (ctx) => ctx.expireIn(Infinity),
    drop: (ctx) => ctx.delete(),
  },
  queries: { seats: (ctx) => ctx.state.seats.value },
  async onExpire(ctx) {
    if (ctx.key === "slow") await ctx.sleep(slowMs);
    ctx.send(room, "freed").add(ctx.state.seats.value);
  },
});

const desk = defineFunction({
  state: { count: crdt.counter() },
  handlers: {
    addAll: transaction(async (ctx, keys: string[]) => {
      ctx.state.count.add(1);
      for (const key of keys) await ctx.get(member, key).add();
    }),
  },
});

export type Club = Awaited<ReturnType<typeof openClub>>;

export async function openClub(ids = ["a"]) {
  const bank = await openBank({}, { room, member, hold, desk });
  await bank.start(ids);
  const { time, node, cluster } = bank;
  for (const id of ids) answerExports(node(id));
  const request = (query: string, body = "") =>
    ({
      query,
      principal: { id: "ops", grants: [{ may: ["observe", "operate"] }] },
      http: { readBody: () => Promise.resolve(Buffer.from(body)) },
    }) as unknown as AdmittedRequest;
  async function read(query: string): Promise<string> {
    let text = "";
    for (let at = 0; at < cluster.partitionCount; at++) {
      const { body } = await exportPartition(node(), request(`forward&${query}`), String(at));
      text += (await collect(body as AsyncIterable<string>)).join("");
    }
    return text;
  }
  return {
    ...bank,
    done: <T>(call: Promise<T>) => time.settled(call),
    room: (key: string) => node().get<typeof room>("room", key),
    member: (key: string) => node().get<typeof member>("member", key),
    hold: (key: string) => node().get<typeof hold>("hold", key),
    desk: (key: string) => node().get<typeof desk>("desk", key),
    /** The lines that a reader gets who asks for no omissions. */
    lines: () => time.settled(read("")),
    /** Exports as the command does, and returns the file's text and the keys for each kind of omission. */
    async export() {
      const omissions = new Omissions();
      const text = omissions.filter(Buffer.from(await time.settled(read("omissions")))).toString();
      const kinds = Object.entries(omissions.found.omitted ?? {});
      return { text, omitted: Object.fromEntries(kinds.map(([kind, { keys }]) => [kind, keys])) };
    },
    import: (text: string, query = "") => time.settled(importLines(node(), request(query, text))),
  };
}
