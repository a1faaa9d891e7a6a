/** A call as one trace, recorded by the OpenTelemetry that the program has set up. */
import assert from "node:assert/strict";
import { after, before, beforeEach, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { context, createContextKey, trace } from "@opentelemetry/api";
import {
  InMemorySpanExporter,
  NodeTracerProvider,
  RandomIdGenerator,
  SimpleSpanProcessor,
  type ReadableSpan,
} from "@opentelemetry/sdk-trace-node";
import { connect, type Client } from "../../../src/entry/client.ts";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { startNode, type Node } from "../../../src/entry/node.ts";
import { isTraceparent } from "../../../src/model/traceparent.ts";

const stock = defineFunction({
  state: { left: crdt.counter() },
  handlers: { take: (ctx, count: number) => ctx.state.left.add(-count) },
});
const cart = defineFunction({
  state: { items: crdt.counter() },
  handlers: {
    async add(ctx) {
      await Promise.resolve();
      trace.getTracer("application").startSpan("priced").end();
      ctx.state.items.add(1);
      await ctx.get(stock, ctx.key).take(1);
      return ctx.trace;
    },
    order(ctx) {
      ctx.send(stock, ctx.key).take(1);
    },
    check: (ctx) =>
      ctx
        .get(stock, ctx.key)
        .take(1)
        .then(() => ctx.trace),
    refuse: (ctx) => ctx.fail("not_found", "no such item"),
  },
});
const functions = { cart, stock };
type Functions = typeof functions;

const exporter = new InMemorySpanExporter();
const processor = new SimpleSpanProcessor(exporter);
const idGenerator = new RandomIdGenerator();
const provider = new NodeTracerProvider({ idGenerator, spanProcessors: [processor] });
let nodes: Node<Functions>[];
let client: Client<Functions>;
/** Led by the first node, to which the client is connected, and by the second. */
let near = "";
let far = "";

before(async () => {
  provider.register();
  const options = { functions, listen: { port: 0 }, logger: "silent" } as const;
  const first = await startNode(options);
  nodes = [first, await startNode({ ...options, join: [first.address] })];
  client = await connect<Functions>({ nodes: [first.address], direct: false });
  const isWhole = (node: Node<Functions>): boolean => {
    const { copies, underReplicated } = node.status();
    return copies > 0 && underReplicated.length === 0;
  };
  while (!nodes.every(isWhole)) await sleep(10);
  for (let key = 0; near === "" || far === ""; key += 1) {
    const called = client.get("cart", `key-${key}`).with({ reply: "full" });
    if ((await called.add()).hops === 1) near = `key-${key}`;
    else far = `key-${key}`;
  }
});

after(async () => {
  await client.close();
  for (const node of nodes) await node.leave();
  await provider.shutdown();
});

beforeEach(() => {
  exporter.reset();
});

/** The spans as a tree: `client cart.add > server cart.add > …`. */
async function tree(count: number): Promise<string[]> {
  for (let waited = 0; exporter.getFinishedSpans().length < count; waited += 1) {
    if (waited > 1_000)
      assert.fail(
        exporter
          .getFinishedSpans()
          .map(({ name }) => name)
          .join(),
      );
    await sleep(5);
  }
  const spans = exporter.getFinishedSpans();
  assert.equal(new Set(spans.map((span) => span.spanContext().traceId)).size, 1);
  const kinds = ["internal", "server", "client"];
  const line = (span: ReadableSpan): string => {
    const parent = spans.find((one) => one.spanContext().spanId === span.parentSpanContext?.spanId);
    const own = `${kinds[span.kind] ?? "?"} ${span.name}`;
    return parent === undefined ? own : `${line(parent)} > ${own}`;
  };
  return spans.map(line).sort();
}

test("a call is one trace over client, route, turn, copies and what the handler does", async () => {
  const { traceId } = await client.get("cart", far).add();
  const turn = "client cart.add > client forward > server cart.add";
  assert.deepEqual(await tree(6), [
    "client cart.add",
    "client cart.add > client forward",
    turn,
    `${turn} > internal copies`,
    `${turn} > internal priced`,
    `${turn} > server stock.take`,
  ]);
  const [span] = exporter.getFinishedSpans();
  assert.equal(span!.spanContext().traceId, traceId, "what ctx.trace tells");
});

test("what a handler sends belongs to its trace, and a node's own calls to the caller's", async () => {
  await trace.getTracer("application").startActiveSpan("request", async (span) => {
    await nodes[0]!.get("cart", near).order();
    span.end();
  });
  const call = "internal request > client cart.order";
  assert.deepEqual(await tree(6), [
    "internal request",
    call,
    `${call} > server cart.order`,
    `${call} > server cart.order > internal copies`,
    `${call} > server cart.order > server stock.take`,
    `${call} > server cart.order > server stock.take > internal copies`,
  ]);
});

test("a failed call says why, and hangs below the traceparent that it was given", async () => {
  const above = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
  await assert.rejects(client.get("cart", near).with({ traceparent: above }).refuse());
  const spans = exporter.getFinishedSpans();
  assert.ok(spans.length >= 2);
  for (const span of spans) {
    assert.equal(span.spanContext().traceId, "4bf92f3577b34da6a3ce929d0e0e4736");
    assert.match(span.status.message ?? "", /no such item$/);
    assert.equal(span.attributes["error.type"], "not_found");
    if (span.name !== "copies") assert.equal(span.attributes["latticework.key"], near);
  }
});

/** Makes a call that is forwarded, asks and sends, and checks that its handler has a valid trace. */
async function assertCallsWork(): Promise<void> {
  const { traceparent } = await client.get("cart", far).check();
  assert.ok(isTraceparent(traceparent), traceparent);
  await client.get("cart", far).order();
  await assert.rejects(client.get("cart", far).refuse(), { code: "not_found" });
}

test("calls work where the program suppresses tracing", async () => {
  const key = createContextKey("OpenTelemetry SDK Context Key SUPPRESS_TRACING");
  await context.with(context.active().setValue(key, true), assertCallsWork);
});

for (const hook of ["onStart", "onEnd"] as const) {
  test(`calls work although a span processor throws in ${hook}`, async (t) => {
    t.mock.method(processor, hook, () => assert.fail("the processor is broken"));
    await assertCallsWork();
  });
}

for (const id of ["0".repeat(32), "4BF92F3577B34DA6A3CE929D0E0E4736", "a3ce929d0e0e4736", ""]) {
  test(`calls work although the program's trace ids are "${id}"`, async (t) => {
    t.mock.method(idGenerator, "generateTraceId", () => id);
    await assertCallsWork();
  });
}
