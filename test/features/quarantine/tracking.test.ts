/** The tracking of asynchronous code is on only while it is needed. */
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { test } from "node:test";
import { defineFunction } from "../../../src/entry/main.ts";
import { startNode } from "../../../src/entry/node.ts";

test("tracking lasts as long as an asynchronous handler, and then ends", async (t) => {
  const disable = t.mock.method(AsyncLocalStorage.prototype, "disable");
  const slow = defineFunction({ handlers: { nap: async (ctx) => ctx.sleep(2_500) } });
  const node = await startNode({ functions: { slow }, listen: { port: 0 }, logger: "silent" });
  t.after(() => node.leave());
  await node.get("slow", "a").nap();
  assert.equal(disable.mock.callCount(), 0);
  await new Promise<void>((resolve) => disable.mock.mockImplementationOnce(resolve));
});
