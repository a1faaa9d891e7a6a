/** A handler with state takes effect together with all that it calls, or not at all. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { openStage } from "../../runtime/turns/stage.ts";
import {
  adding,
  box,
  functions,
  openScripts,
  refuse,
  relay,
  script,
  tally,
  type Script,
} from "./scripts.ts";

test("a refusal or a bug undoes the calls before it, with their own calls and sends", async () => {
  await using s = await openScripts();
  const [a, b, c] = s.keys;
  const inner = adding(0, async (ctx) => {
    await ctx.get(relay, "any").run(script((below) => below.get(box, c).add(1)));
    ctx.send(box, "sent").add(1);
  });
  const order = (end?: Script) =>
    s.at(a).run(
      adding(0, async (ctx) => {
        await ctx.get(box, b).run(inner);
        end?.(ctx);
      }),
    );
  await assert.rejects(order(refuse), { code: "failed_precondition" });
  await assert.rejects(
    order(() => assert.fail("a bug")),
    { code: "handler_error" },
  );
  await s.settled();
  assert.deepEqual(await s.counts(a, b, c, "sent"), [0, 0, 0, 0]);
  await order();
  await s.settled();
  assert.deepEqual(await s.counts(a, b, c, "sent"), [1, 1, 1, 1]);
});

test("each call of a handler without state takes effect by itself", async () => {
  await using s = await openScripts();
  const refusing = script((ctx) =>
    ctx
      .get(box, "a")
      .add(1)
      .then(() => refuse(ctx)),
  );
  await assert.rejects(s.client.get("relay", "any").run(refusing), { code: "failed_precondition" });
  assert.deepEqual(await s.counts("a"), [1]);
});

test("an uncaught refusal stays private, unless the handler is wrapped in transaction", async () => {
  await using s = await openScripts();
  const [a, b] = s.keys;
  const calling = script((ctx) => ctx.get(box, b).run(script(refuse)));
  await assert.rejects(s.at(a).run(calling), { code: "handler_error", data: undefined });
  await assert.rejects(s.at(a).wrapped(calling), {
    code: "failed_precondition",
    data: { pin: 4711 },
  });
});

test("dev says once for each handler that its refusal has undone a call", async (t) => {
  for (const exposeErrors of [true, false]) {
    const { client, warnings, done } = await openStage(t, functions, { ids: ["a"], exposeErrors });
    const refuseAfter = (name: "box" | "cart", first: Script) => {
      const refusing = script(async (ctx) => {
        await first(ctx);
        refuse(ctx);
      });
      return assert.rejects(done(client.get(name, "a").run(refusing)), { message: /no$/ });
    };
    await refuseAfter("box", (ctx) => ctx.get(box, "b").count());
    await refuseAfter("box", (ctx) => ctx.get(tally, "b").add(1));
    assert.equal(warnings.length, 0);
    for (const name of ["box", "box", "cart"] as const)
      await refuseAfter(name, (ctx) => ctx.get(box, "b").add(1));
    assert.deepEqual(
      warnings.map((line) => /^(\S+) .* undone its call of box.*autonomous: true/.exec(line)?.[1]),
      exposeErrors ? ["box.run", "cart.run"] : [],
    );
  }
});
