/** Parallel calls of one transaction that get in each other's way. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, transaction } from "../../../src/entry/main.ts";
import { openStage } from "../../runtime/turns/stage.ts";

type Keys = Readonly<Record<"shared" | "relay" | "slow", string>>;

const room = defineFunction({
  state: { visits: crdt.counter() },
  handlers: {
    visit: (ctx) => ctx.state.visits.add(1),
    relay: (ctx, key: string): Promise<void> => ctx.get(room, key).visit(),
    rest: (ctx, ms: number) => ctx.sleep(ms),
    readAndWrite: transaction(async (ctx, { shared, relay, slow }: Keys): Promise<void> => {
      await Promise.all([ctx.get(room, shared).visitsOf(slow), ctx.get(room, relay).relay(shared)]);
    }),
  },
  queries: {
    visits: (ctx) => ctx.state.visits.value,
    visitsOf: (ctx, key: string): Promise<number> => ctx.get(room, key).visits(),
  },
});

test("a call that has ended its attempt as it arrived does not take up a released lock", async (t) => {
  const { client, time, done, keyOn } = await openStage(t, { room });
  const root = keyOn("a", "room");
  const keys = {
    shared: keyOn("a", "room", [root]),
    relay: keyOn("b", "room"),
    slow: keyOn("c", "room"),
  };
  const resting = client.get("room", keys.slow).rest(200);
  await time.sleep(20);
  await done(Promise.all([resting, client.get("room", root).readAndWrite(keys)]));
  await done(client.get("room", keys.shared).visit());
  assert.equal(await done(client.get("room", keys.shared).visits()), 2);
});
