/** A sleep releases the guard of a search, unless the handler has changed the searched function. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { box, openScripts, script, type Script } from "./scripts.ts";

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
