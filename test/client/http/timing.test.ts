/** When the client over HTTP sends a call again, and when it gives up. The clock is virtual. */
import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { decodeValue, encodeValue } from "../../../src/codec/value-bytes.ts";
import { httpCallType, type HttpAttempt } from "../../../src/wire/http-call.ts";
import { counterBehind, errorOf, never, newHost, page } from "./behind.ts";

const stepMs = 50;
let nowMs = 0;
mock.method(performance, "now", () => nowMs);
mock.timers.enable({ apis: ["setTimeout"] });

/** Lets time pass until the work has ended. */
async function inTime<T>(work: Promise<T>): Promise<T> {
  const ended = Promise.allSettled([work]).then(() => true);
  while (!(await Promise.race([ended, setImmediate(false)]))) {
    nowMs += stepMs;
    mock.timers.tick(stepMs);
  }
  return work;
}

async function failureInTime(call: () => Promise<unknown>) {
  const startedAt = nowMs;
  return { error: await inTime(errorOf(call())), ms: nowMs - startedAt };
}

const after = <T>(ms: number, value: T) => new Promise<T>((done) => setTimeout(done, ms, value));
const reply = { type: "reply", value: encodeValue(1) };
const refusal = {
  type: "failure",
  code: "failed_precondition",
  message: "sold out",
  data: new Uint8Array(),
  indeterminate: false,
};

/** Plays a node that gives no signs of life, and has one protected handler. */
function playNode(answerOf: (attempt: HttpAttempt, url: string) => object | Promise<object>) {
  return async (request: Request): Promise<Response> => {
    const attempt = decodeValue(
      new Uint8Array(await request.arrayBuffer()),
    ) as unknown as HttpAttempt;
    const answer =
      attempt.kind === "protected" ? { answer: await answerOf(attempt, request.url) } : {};
    const terms = { kind: "protected", deadlineMs: 30_000 };
    const outcome = { terms, whenSplit: "refuse", time: 0, principal: "", ...answer };
    const headers = { "content-type": httpCallType };
    return new Response(encodeValue(outcome as never).slice(), { headers });
  };
}

test("calls take turns among the nodes, and new clients avoid one that was silent", async () => {
  const [good, bad] = [`http://${newHost()}`, `http://${newHost()}`];
  let isSilent = false;
  const asked: string[] = [];
  const fetch = playNode((_, url) => {
    asked.push(url.startsWith(bad) ? "bad" : "good");
    return isSilent && url.startsWith(bad) ? never() : reply;
  });
  const askedByCalls = async (count: number) => {
    for (let made = 0; made < count; made++)
      await inTime(counterBehind(fetch, { nodes: [good, bad] }).add(1));
    return asked.splice(0).sort();
  };
  assert.deepEqual(await askedByCalls(4), ["bad", "bad", "good", "good"]);
  isSilent = true;
  assert.deepEqual(await askedByCalls(4), ["bad", "good", "good", "good", "good"]);
});

test("once a copy has got past a stalled node, further copies follow every second", async () => {
  let stallCount = 1;
  const counter = counterBehind(playNode(() => (stallCount-- > 0 ? never() : reply)));
  await inTime(counter.add(1));
  stallCount = 5;
  const startedAt = nowMs;
  await inTime(counter.add(1));
  assert.ok(nowMs - startedAt < 7_000, `${nowMs - startedAt} ms`);
});

test("after a needless copy, calls wait longer before they send one", async () => {
  let requestCount = 0;
  const counter = counterBehind(playNode(() => (requestCount++, after(3_000, reply))));
  await inTime(counter.add(1));
  requestCount = 0;
  await inTime(Promise.all([counter.add(1), counter.add(1)]));
  assert.equal(requestCount, 2);
});

test("after a first attempt has failed late, the outcome is that of its copy", async () => {
  const counterWhoseCopyGets = (answer: object) =>
    counterBehind(playNode(({ retry }) => (retry ? after(900, answer) : after(1_500, refusal))));
  assert.equal(await inTime(counterWhoseCopyGets(reply).add(1)), 1);
  const { error } = await failureInTime(() => counterWhoseCopyGets(refusal).add(1));
  assert.deepEqual([error.reason, error.indeterminate], ["sold out", false]);
});

test("a handler that outlasts a proxy's timeout is asked for until it answers", async () => {
  const doneAt = nowMs + 12_000;
  const node = playNode(() => reply);
  const counter = counterBehind((request) =>
    nowMs < doneAt ? after(800, page(504)) : node(request),
  );
  assert.equal(await inTime(counter.add(1)), 1);
});

test("no two requests are equal, so a framework that forces a cache has no answer", async () => {
  const bodies = new Set<string>();
  const counter = counterBehind(async (request) => {
    bodies.add(await request.text());
    return page(403);
  });
  for (let count = 0; count < 3; count++) await errorOf(counter.count());
  assert.equal(bodies.size, 3);
});

test("an address that stays silent gets few requests", async (t) => {
  const fetch = t.mock.fn(never);
  const { error } = await failureInTime(() => counterBehind(fetch).count());
  assert.deepEqual([error.code, fetch.mock.callCount()], ["deadline_exceeded", 6]);
});

test("a call is not sent again while its node gives signs of life", async (t) => {
  const fetch = t.mock.fn(() => {
    const beat = () => new Promise((resolve) => setTimeout(resolve, 300));
    const body = new ReadableStream({
      pull: (to) => beat().then(() => to.enqueue(Uint8Array.of(32))),
    });
    return new Response(body, {
      headers: { "content-type": "application/vnd.latticework.slow-answer" },
    });
  });
  const { error } = await failureInTime(() => counterBehind(fetch).count());
  assert.deepEqual([error.code, fetch.mock.callCount()], ["deadline_exceeded", 1]);
});

test("an outage behind a proxy ends a call as soon as one without a proxy", async () => {
  const reset = () =>
    Promise.reject(new TypeError("fetch failed", { cause: { code: "ECONNRESET" } }));
  for (const fetch of [reset, ...[200, 500, 502, 503, 504].map((status) => () => page(status))]) {
    const { error, ms } = await failureInTime(() => counterBehind(fetch).count());
    assert.deepEqual([error.code, error.indeterminate], ["unavailable", false]);
    assert.ok(ms >= 4_000 && ms <= 5_500, `${ms} ms`);
  }
});

test("an outage that begins once the client has learned the call's terms ends it as soon", async () => {
  const node = playNode(() => reply);
  let count = 0;
  const fetch = (request: Request) => (count++ === 0 ? node(request) : page(502));
  const { ms } = await failureInTime(() => counterBehind(fetch).add(1));
  assert.ok(ms >= 4_000 && ms <= 5_500, `${ms} ms`);
});

test("an address is left alone for as long as its Retry-After says", async () => {
  const asked: string[] = [];
  const resting = (seconds: string) => (request: Request) => {
    asked.push(new URL(request.url).pathname.split("/")[1]!);
    return request.url.includes("/down/") ? page(502) : page(503, { "retry-after": seconds });
  };
  const long = await failureInTime(() => counterBehind(resting("60")).count());
  assert.deepEqual([long.error.retryAfterMs, asked.splice(0).length], [60_000, 1]);
  await failureInTime(() => counterBehind(resting("2")).count());
  assert.equal(asked.splice(0).length, 3);
  const nodes = [`http://${newHost()}/resting`, `http://${newHost()}/down`];
  await failureInTime(() => counterBehind(resting("60"), { nodes }).count());
  assert.equal(asked.filter((name) => name === "resting").length, 1);
  assert.ok(asked.length > 3);
});
