/** Who holds the guard of a search, and for how long. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { box, openScripts, script, type Context, type Script } from "./scripts.ts";

const bookings: Record<string, [guest: "cart" | "box", book: Script]> = {
  "by a call": ["cart", (ctx) => ctx.get(box, `room of ${ctx.key}`).add(1)],
  "in its own key": ["box", (ctx) => ctx.state.count.add(1)],
};

for (const [how, [guest, book]] of Object.entries(bookings)) {
  test(`no room is booked twice by handlers that search, book ${how}, and then sleep`, async () => {
    await using s = await openScripts();
    const where = { count: 1 };
    const code = script(async (ctx) => {
      if ((await ctx.total(box, { where })).count === 0) await book(ctx);
      await ctx.sleep(100);
    });
    await Promise.all(s.spreadOf(guest).map((key) => s.client.get(guest, key).run(code)));
    assert.equal((await s.client.total("box", { where })).count, 1);
  });
}

test("a partial total waits for no guard", async () => {
  await using s = await openScripts();
  const booking = async (ctx: Context): Promise<void> => {
    await ctx.total(box);
    ctx.state.count.add(1);
    await s.outside(1_000);
  };
  await s.run("first", booking);
  const second = s.run("second", booking);
  await s.advance(100);
  const counting: Script = async (ctx) => (await ctx.total(box, { partial: true })).count;
  assert.ok((await s.msOf(() => s.run("reader", counting))) < 100);
  await second;
});
