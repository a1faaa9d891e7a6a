/** States as server-sent events, on the port of a real node. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { EventSource } from "eventsource";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { startCartNode } from "./support/cart-node.ts";

const { node, origin } = await startCartNode();
after(() => node.leave());

const stream = { accept: "text/event-stream" };

/** The text of the next events; `lastId` as a browser sends it when it comes back. */
async function* eventsOf(key: string, lastId?: string): AsyncGenerator<string> {
  const headers = lastId === undefined ? stream : { ...stream, "last-event-id": lastId };
  const answer = await fetch(`${origin}/fn/cart/${key}`, { headers });
  assert.equal(answer.headers.get("content-type"), "text/event-stream");
  for await (const text of answer.body!.pipeThrough(new TextDecoderStream())) yield text;
}

test("an EventSource gets the present state and each new one, until it closes", async () => {
  const cart = node.get("cart", "followed");
  await cart.add({ sku: "tea" });
  const source = new EventSource(`${origin}/fn/cart/followed`);
  const seen: unknown[] = [];
  source.addEventListener("message", ({ data }) => {
    seen.push((JSON.parse(String(data)) as { lines: unknown }).lines);
  });
  await until("the first state", patienceMs, () => seen.length === 1);
  await cart.add({ sku: "tea" });
  await until("the second state", patienceMs, () => seen.length === 2);
  assert.deepEqual(seen, [{ tea: 1 }, { tea: 2 }]);
  source.close();
  await until("the watch ends", patienceMs, () => node.status().watches === 0);
});

test("whoever comes back with the id of the last event gets only what is new", async () => {
  const cart = node.get("cart", "resumed");
  await cart.add({ sku: "tea" });
  let lastId = "";
  for await (const event of eventsOf("resumed")) {
    lastId = /^id: (\S+)\ndata: /.exec(event)![1]!;
    break;
  }
  const again = eventsOf("resumed", lastId);
  const next = again.next();
  await until("it is watched", patienceMs, () => node.status().watches === 1);
  await cart.add({ sku: "milk" });
  assert.match(String((await next).value), /"milk":1,"tea":1|"tea":1,"milk":1/);
  await again.return(undefined);
});

test("many followers of one key are one watch", async () => {
  const followers = Array.from({ length: 20 }, () => eventsOf("crowded"));
  const first = await Promise.all(followers.map((events) => events.next()));
  assert.equal(new Set(first.map(({ value }) => String(value))).size, 1);
  await until("they share one", patienceMs, () => node.status().watches === 1);
  await Promise.all(followers.map((events) => events.return(undefined)));
});

test("the results of a query are followed with its input", async () => {
  const cart = node.get("cart", "counted");
  const events = eventsOf(`counted/count?input=${encodeURIComponent('{"sku":"tea"}')}`);
  assert.match(String((await events.next()).value), /^data: 0$/m);
  const next = events.next();
  await cart.add({ sku: "milk" });
  await cart.add({ sku: "tea" });
  assert.match(String((await next).value), /^data: 1$/m);
  await events.return(undefined);
  const handler = await fetch(`${origin}/fn/cart/counted/add`, { headers: stream });
  assert.equal(handler.status, 400);
});

test("without an event stream the state comes once, as JSON", async () => {
  await node.get("cart", "shown").add({ sku: "tea" });
  const state = (await (await fetch(`${origin}/fn/cart/shown`)).json()) as { lines: unknown };
  assert.deepEqual(state.lines, { tea: 1 });
  await until("the watch ends", patienceMs, () => node.status().watches === 0);
});

test("what cannot be followed is a problem, not a stream", async () => {
  for (const path of ["/fn/card/ann", "/fn/cart", "/fn/cart/a/b/add"]) {
    const answer = await fetch(`${origin}${path}`, { headers: stream });
    assert.deepEqual([path, answer.status], [path, 404]);
    assert.equal(answer.headers.get("content-type"), "application/problem+json");
  }
});

test("followers with a limit on updates share a watch with that limit, and get the last state", async () => {
  const cart = node.get("cart", "paced");
  await until("earlier watches end", patienceMs, () => node.status().watches === 0);
  const followers = [
    eventsOf("paced"),
    eventsOf("paced?maxUpdatesPerSecond=2"),
    eventsOf("paced?maxUpdatesPerSecond=2"),
  ];
  await Promise.all(followers.map((events) => events.next()));
  await until("the limited ones share", patienceMs, () => node.status().watches === 2);
  const beganAt = performance.now();
  for (let count = 0; count < 30; count += 1) await cart.add({ sku: "tea" });
  let text = "";
  while (!text.includes('"tea":30')) text += String((await followers[1]!.next()).value);
  // A slow machine only raises this bound.
  const allowed = 1 + (2 * (performance.now() - beganAt)) / 1_000;
  assert.ok(text.match(/^data:/gm)!.length <= Math.ceil(allowed), text);
  await Promise.all(followers.map((events) => events.return(undefined)));
});

test("a limit on updates that makes no sense is refused, as a parameter and as a header", async () => {
  const url = `${origin}/fn/cart/paced`;
  for (const answer of [
    await fetch(`${url}?maxUpdatesPerSecond=often`, { headers: stream }),
    await fetch(url, { headers: { ...stream, "lattice-max-updates-per-second": "0" } }),
  ]) {
    assert.equal(answer.status, 400);
    assert.match(await answer.text(), /maxUpdatesPerSecond must be an integer from 1 to 1000/);
  }
});
