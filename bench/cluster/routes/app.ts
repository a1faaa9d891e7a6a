/** The Hono application that both servers run. They differ only in how a request reaches a key. */
import { Hono } from "hono";
import { crdt, defineFunction } from "latticework";

export const counter = defineFunction({
  state: { count: crdt.counter() },
  handlers: {
    add(ctx, amount: number) {
      ctx.state.count.add(amount);
      return ctx.state.count.value;
    },
  },
  queries: { count: (ctx) => ctx.state.count.value },
});

interface Counter {
  add(amount: number): Promise<number>;
  count(): Promise<number>;
}

export interface Usage {
  readonly processorUs: number;
  readonly residentBytes: number;
}

const chunkBytes = 2 ** 16;

export function createApp<Env extends object>(counterAt: (env: Env, key: string) => Counter) {
  const app = new Hono<{ Bindings: Env }>();
  app.post("/counters/:key", async (c) => {
    const { amount } = await c.req.json<{ amount: number }>();
    return c.json({ count: await counterAt(c.env, c.req.param("key")).add(amount) });
  });
  app.get("/counters/:key", async (c) =>
    c.json({ count: await counterAt(c.env, c.req.param("key")).count() }),
  );
  app.get("/download/:bytes", (c) => c.body(streamOf(Number(c.req.param("bytes")))));
  app.get("/usage", (c) => {
    const { user, system } = process.cpuUsage();
    const usage: Usage = { processorUs: user + system, residentBytes: process.memoryUsage.rss() };
    return c.json(usage);
  });
  return app;
}

/** Every chunk is new and filled, so that it takes memory for as long as somebody keeps it. */
function streamOf(byteCount: number): ReadableStream<Uint8Array> {
  let leftCount = byteCount;
  return new ReadableStream({
    pull(controller) {
      controller.enqueue(new Uint8Array(Math.min(chunkBytes, leftCount)).fill(1));
      leftCount -= chunkBytes;
      if (leftCount <= 0) controller.close();
    },
  });
}
