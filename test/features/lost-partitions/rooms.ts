/** Rooms that emit events, on a site that loses partitions. Ledgers are named by them, and fans follow them. */
import type { TestContext } from "node:test";
import { committedEntity } from "../../simulation/judges/committed-entity.ts";
import { crdt, defineFunction, event, internal, on } from "../../../src/entry/main.ts";
import { relayFunction, relayOperation, tables } from "../../../src/features/events/messages.ts";
import { Delivery } from "../../../src/runtime/outbox/delivery.ts";
import { Feed } from "../../../src/state/envelope/feed.ts";
import { setUp, victims } from "./site.ts";

export async function setUpRooms(hasBucket: boolean, eventWindow = 2) {
  /** The keys whose handlers wait. */
  const stuck = new Set<string>();
  /** The ledgers whose handlers throw. */
  const broken = new Set<string>();
  const room = defineFunction({
    whenSplit: "serve",
    state: { lines: crdt.counter() },
    events: {
      said: event<string>(),
      sold: event<string>(),
      offered: event<{ to: string[]; text: string }>(),
    },
    handlers: {
      say(ctx, count: number) {
        for (let at = 0; at < count; at++) ctx.emit("said", "hello");
        ctx.state.lines.add(count);
      },
      shout(ctx, sizes: number[]) {
        for (const bytes of sizes) ctx.emit("said", "x".repeat(bytes));
      },
      offer(ctx, { to, bytes }: { to: string[]; bytes: number }) {
        ctx.emit("offered", { to, text: "x".repeat(bytes) });
      },
      sell(ctx, { to, count }: { to: string; count: number }) {
        for (let at = 0; at < count; at++) ctx.emit("sold", to);
      },
    },
  });
  const ledger = defineFunction({
    deadlineMs: 300_000,
    state: { count: crdt.counter() },
    follows: [
      on(room.events.sold, (key) => key, "book"),
      on(room.events.offered, ({ to }) => to, "book"),
    ],
    handlers: {
      book: internal(async (ctx) => {
        if (broken.has(ctx.key)) throw new Error("broken");
        while (stuck.has(ctx.key)) await ctx.sleep(500);
        ctx.state.count.add(1);
      }),
    },
    queries: { count: (ctx) => ctx.state.count.value },
  });
  const fan = defineFunction({
    whenSplit: "serve",
    deadlineMs: 300_000,
    state: { count: crdt.counter() },
    follows: [on(room.events.said, "hear")],
    handlers: {
      join: (ctx, key: string) => ctx.follow(room, key),
      leave: (ctx, key: string) => ctx.unfollow(room, key),
      hear: internal(async (ctx) => {
        while (stuck.has(ctx.key)) await ctx.sleep(500);
        ctx.state.count.add(1);
      }),
    },
    queries: { count: (ctx) => ctx.state.count.value },
  });
  const functions = { room, ledger, fan };
  const site = await setUp({ hasBucket, functions, buggify: { eventWindow } });
  const { time, cluster } = site;
  return {
    ...site,
    stuck,
    broken,
    room: (key: string) => site.node("a").get<typeof room>("room", key),
    fan: (key: string) => site.node("a").get<typeof fan>("fan", key),
    /** Runs calls, and waits until their events have gone as far as they can. */
    async all(calls: readonly PromiseLike<unknown>[]): Promise<void> {
      await time.settled(Promise.all(calls));
      await time.sleep(3_000);
    },
    counts: (name: "ledger" | "fan", keys: readonly string[]) =>
      time.settled(
        Promise.all(keys.map((key) => site.node("a").get<typeof fan>(name, key).count())),
      ),
    /** Keys of a function that have no owner among the victims, and so work during the outage. */
    untouched: (name: "room" | "fan") =>
      site.keysOf(name, false).filter((key) => {
        const { routes, partitions } = site.node("a").parts;
        const owners = routes.ownersOf(partitions.partitionOf(`${name}/${key}`));
        return !owners.some((owner) => victims.includes(owner));
      }),
    failed: () => cluster.running().flatMap((node) => node.failedSends({ limit: 10_000 })),
    /** For each relay of a room, whether it is lost. */
    relayFates: (key: string): boolean[] =>
      new Feed(committedEntity(cluster.running(), `room/${key}`)!.feedIfAny)
        .keys(tables.relays("fan"))
        .map((relay) => site.isLost(relayFunction, relay)),
  };
}

/** Keeps sources from learning that their relays have passed events on, until the returned mock is restored. */
export function loseRelayAnswers(t: TestContext) {
  const { prototype } = Delivery;
  return t.mock.method(
    prototype,
    "answered",
    new Proxy(Reflect.get(prototype, "answered"), {
      apply: (original, delivery: Delivery, input: unknown[]): unknown =>
        delivery.operation === relayOperation || Reflect.apply(original, delivery, input),
    }),
  ).mock;
}
