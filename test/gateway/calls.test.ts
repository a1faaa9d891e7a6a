/** Calls by HTTP, on the port of a real node. */
import assert from "node:assert/strict";
import { connect as connectSocket } from "node:net";
import { after, test } from "node:test";
import { errorCodes } from "../../src/model/error.ts";
import { limits } from "../../src/model/limits.ts";
import { statusOf } from "../../src/gateway/problem.ts";
import { startCartNode } from "./support/cart-node.ts";

const { node, origin } = await startCartNode();
after(() => node.leave());

function post(path: string, input?: unknown, headers: Record<string, string> = {}) {
  const body = input === undefined ? null : JSON.stringify(input);
  return fetch(`${origin}${path}`, { method: "POST", headers, body });
}

interface Problem {
  readonly status: number;
  readonly code: string;
  readonly detail: string;
  readonly indeterminate: boolean;
  readonly data?: unknown;
}

async function problem(answering: Promise<Response>): Promise<Problem> {
  const answer = await answering;
  assert.equal(answer.headers.get("content-type"), "application/problem+json");
  const said = (await answer.json()) as Problem;
  assert.equal(said.status, answer.status);
  return said;
}

test("a handler is called by POST, a query by GET too", async () => {
  assert.equal(await (await post("/fn/cart/ann/add", { sku: "tea", count: 2 })).json(), 2);
  const input = encodeURIComponent('{"sku":"tea"}');
  const counted = await fetch(`${origin}/fn/cart/ann/count?input=${input}`);
  assert.equal(counted.headers.get("content-type"), "application/json");
  assert.equal(await counted.json(), 2);
  assert.equal(await (await post("/fn/cart/ann/count", { sku: "tea" })).json(), 2);
  const head = await fetch(`${origin}/fn/cart/ann/count?input=${input}`, { method: "HEAD" });
  assert.deepEqual([head.status, await head.text()], [200, ""]);
});

test("internal operations do not exist here", async () => {
  const { status, detail } = await problem(post("/fn/cart/ann/empty"));
  assert.equal(status, 404);
  assert.match(detail, /no handler or query 'empty' for clients/);
});

test("any key can be called, and bytes travel as base64", async () => {
  const key = "a/b ?#%é";
  const path = `/fn/cart/${encodeURIComponent(key)}`;
  const sealed = await post(`${path}/seal`, { $bytes: "AQID" });
  assert.deepEqual([sealed.status, await sealed.text()], [204, ""]);
  assert.deepEqual(await node.get("cart", key).stamp(), new Uint8Array([1, 2, 3]));
  assert.deepEqual(await (await fetch(`${origin}${path}/stamp`)).json(), { $bytes: "AQID" });
});

test("calls with the same idempotency key take effect once, however it is quoted", async () => {
  for (const key of ["order-1", "order-1", '"order-1"']) {
    const added = await post("/fn/cart/bob/add", { sku: "tea" }, { "idempotency-key": key });
    assert.equal(await added.json(), 1);
  }
});

test("a call belongs to the trace of its traceparent", async () => {
  const traceId = "4bf92f3577b34da6a3ce929d0e0e4736";
  const traceparent = `00-${traceId}-00f067aa0ba902b7-01`;
  assert.equal(
    await (await post("/fn/cart/ann/trace", undefined, { traceparent })).json(),
    traceId,
  );
});

test("a handler's refusal and failure are problems", async () => {
  const refused = await problem(post("/fn/cart/ann/refuse"));
  assert.deepEqual([refused.status, refused.code], [409, "failed_precondition"]);
  assert.deepEqual(refused.data, { since: 3 });
  const failed = await problem(post("/fn/cart/ann/breakDown"));
  assert.deepEqual([failed.status, failed.code], [500, "handler_error"]);
  assert.doesNotMatch(JSON.stringify(failed), /secret/);
});

test("a call ends when its time is up, and says that its outcome is unknown", async () => {
  const call = () =>
    problem(post("/fn/cart/late/dawdle", undefined, { "lattice-timeout-ms": "50" }));
  let late = await call();
  // On a busy machine, the time may be up before the call begins.
  while (late.code === "overloaded") late = await call();
  assert.deepEqual([late.status, late.code], [504, "deadline_exceeded"]);
  assert.equal(typeof late.indeterminate, "boolean");
});

test("wrong requests are refused with what would be right", async () => {
  const cases: readonly [Promise<Response>, number, RegExp][] = [
    [post("/fn/cart/ann/ad"), 404, /did you mean 'add'/],
    [post("/fn/card/ann/add"), 404, /did you mean 'cart'/],
    [fetch(`${origin}/fn/cart/ann/add`), 405, /use POST/],
    [fetch(`${origin}/fn/cart/ann/count`, { method: "DELETE" }), 405, /use GET, POST/],
    [fetch(`${origin}/fn/cart/ann/count?sku=tea`), 400, /no parameter sku/],
    [fetch(`${origin}/fn/cart/ann/count?input={`), 400, /not JSON/],
    [fetch(`${origin}/fn/cart/%ff/count`), 400, /UTF-8/],
    [post(`/fn/cart/${"k".repeat(513)}/add`), 400, /key/],
    [post("/fn/cart/ann/seal", { $bytes: "?" }), 400, /base64/],
    [post("/fn/cart/ann/add", {}, { "lattice-timeoutms": "5" }), 400, /lattice-timeout-ms/],
    [post("/fn/cart/ann/add", {}, { "lattice-acks": "most" }), 400, /acks/],
    [post("/fn/cart/ann/add", {}, { "lattice-timeout-ms": "2s" }), 400, /timeoutMs/],
    [fetch(`${origin}/fn/cart/ann/seal`, { method: "POST", body: Buffer.of(0xff) }), 400, /UTF-8/],
  ];
  for (const [answering, status, detail] of cases) {
    const said = await problem(answering);
    assert.equal(said.status, status, said.detail);
    assert.match(said.detail, detail);
  }
});

test("a body may be as large as an input of a client, and not larger", async () => {
  const text = "x".repeat(limits.clientPayloadBytesMax - 2);
  assert.equal(await (await post("/fn/cart/ann/size", text)).json(), text.length);
  const larger = await problem(post("/fn/cart/ann/size", `${text}x`));
  assert.deepEqual([larger.status, larger.code], [413, "too_large"]);
  const pieces = new ReadableStream({
    pull(controller) {
      controller.enqueue(Buffer.alloc(64 * 1024, " "));
    },
  });
  const endless = await problem(
    fetch(`${origin}/fn/cart/ann/size`, { method: "POST", body: pieces, duplex: "half" }),
  );
  assert.equal(endless.status, 413);
});

test("a request that breaks off harms nobody", async () => {
  const { port } = new URL(origin);
  const socket = connectSocket(Number(port), "127.0.0.1");
  const head = ["POST /fn/cart/ann/size HTTP/1.1", "host: localhost", "content-length: 99"];
  socket.write(`${head.join("\r\n")}\r\n\r\n"`);
  await new Promise((resolve) => setTimeout(resolve, 20));
  socket.destroy();
  assert.equal(await (await post("/fn/cart/ann/size", "abc")).json(), 3);
});

test("every error code has a status", () => {
  for (const code of errorCodes) assert.ok(statusOf[code] >= 400, code);
});
