/** What operators are advised to do about an outbox that stays full. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "latticework";
import { fullOutboxesOf } from "../../src/gateway/views/full-outboxes.ts";
import { anybody } from "../../src/runtime/clients/access.ts";
import { VirtualCluster } from "../node/support/virtual-cluster.ts";

test("a cycle of sends is named, and drains once its handlers send less", async () => {
  let childCount = 3;
  const crawl = defineFunction({
    state: { visited: crdt.counter() },
    handlers: {
      visit(ctx, page: string): void {
        ctx.state.visited.add(1);
        for (let child = 0; child < childCount; child++) ctx.send(crawl, "k").visit(page);
      },
    },
  });
  const cluster = new VirtualCluster();
  await cluster.form(["a"], { functions: { crawl }, partitionCount: 16 });
  const node = cluster.node("a");
  await cluster.settled(node.get<typeof crawl>("crawl", "k").visit("x".repeat(200_000)));
  await cluster.sleep(10_000);
  assert.match((await cluster.settled(fullOutboxesOf(node, anybody)))[0]!.advice!, /form a cycle/);
  childCount = 0;
  await cluster.sleep(60_000);
  assert.deepEqual(await cluster.settled(fullOutboxesOf(node, anybody)), []);
});
