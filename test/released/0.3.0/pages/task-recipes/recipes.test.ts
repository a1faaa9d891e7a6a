// recipes.test.ts
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { createTestCluster } from "latticework/testing";
import { inbox, newsletter } from "./newsletter.ts";
import { refunds } from "./payments.ts";
import { support } from "./support.ts";

test("the agent refunds only what was approved, through a crash", async (t) => {
  const calls = ['{"order":"a"}', '{"order":"b"}', "{"].map((text, index) => ({
    id: `call_${index}`,
    type: "function",
    function: { name: "refund", arguments: text },
  }));
  const server = createServer(async (request, response) => {
    const { messages } = (await json(request)) as { messages: { content: string }[] };
    const content = messages
      .slice(2)
      .map((each) => each.content)
      .join();
    const message = { role: "assistant", content, tool_calls: content ? [] : calls };
    const choices = [{ message, finish_reason: content ? "stop" : "tool_calls" }];
    response.setHeader("content-type", "application/json").end(JSON.stringify({ choices }));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  process.env["MODEL_URL"] = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  process.env["MODEL_API_KEY"] = "test";

  await using cluster = await createTestCluster({ functions: { support } });
  const desk = cluster.client.get("support", "ann");
  const id = await desk.ask("Refund my orders");
  for (const isApproved of [true, false]) {
    let proposal;
    while (!(proposal = (await desk.proposals())[0])) await setTimeout(5);
    if (!isApproved) cluster.crash(cluster.primaryOf("support", "ann"));
    assert.ok(await desk.decide({ ...proposal, isApproved }));
  }
  const end = await cluster.taskEnd<string>("support", "ann", id);
  assert.match(end.result!, /^refunded,not approved,SyntaxError/);
  assert.deepEqual(refunds, ["a"]);
});

test("each of 3,000 readers gets the newsletter once, through a crash", async () => {
  await using cluster = await createTestCluster({ functions: { inbox, newsletter } });
  const readers = Array.from({ length: 3_000 }, (_, index) => `reader-${index}`);
  const weekly = cluster.client.get("newsletter", "weekly");
  const id = await weekly.publish({ readers, text: "News" });
  let sentCount = 0;
  while (sentCount === 0) sentCount = await weekly.sentCount();
  assert.ok(sentCount < readers.length);
  cluster.crash(cluster.primaryOf("newsletter", "weekly"));
  assert.equal((await cluster.taskEnd("newsletter", "weekly", id)).status, "done");
  await cluster.settled();
  const inboxes = readers.map((reader) => cluster.client.get("inbox", reader).texts());
  for (const texts of await Promise.all(inboxes)) assert.deepEqual(texts, ["News"]);
});
