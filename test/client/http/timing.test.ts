/** When the client over HTTP sends a call again, and when it gives up. The clock is virtual. */
import assert from "node:assert/strict";
import { mock, test, type TestContext } from "node:test";
import { setImmediate } from "node:timers/promises";
import { decodeValue, encodeValue } from "../../../src/codec/value-bytes.ts";
import { httpClient, type LatticeError } from "../../../src/entry/http.ts";
import { httpCallType, type HttpAttempt, type HttpOutcome } from "../../../src/wire/http-call.ts";
import { collect } from "../../support/collect.ts";
import { counterBehind, errorOf, never, newHost, page, type Fetch } from "./behind.ts";
import type { Shop } from "./shop.ts";
import { hosts, Link, startGrid, type Job } from "./virtual-grid.ts";
import { userNamed } from "../../support/user.ts";

const stepMs = 50;
let nowMs = 0;
mock.method(performance, "now", () => nowMs);
mock.timers.enable({ apis: ["setTimeout"] });

/**
 * Lets time pass until the work has ended.
 * @param pass lets it pass elsewhere too
 */
async function inTime<T>(work: Promise<T>, pass?: (ms: number) => Promise<void>): Promise<T> {
  const ended = Promise.allSettled([work]).then(() => true);
  while (!(await Promise.race([ended, setImmediate(false)]))) {
    nowMs += stepMs;
    mock.timers.tick(stepMs);
    await pass?.(stepMs);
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
function playNode(
  answerOf: (attempt: HttpAttempt, url: string) => object | Promise<object>,
  deadlineMs = 30_000,
) {
  return async (request: Request): Promise<Response> => {
    const attempt = decodeValue(
      new Uint8Array(await request.arrayBuffer()),
    ) as unknown as HttpAttempt;
    const answer =
      attempt.kind === "protected" ? { answer: await answerOf(attempt, request.url) } : {};
    const terms = { kind: "protected", deadlineMs };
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

test("after a repeated request has got past a stalled node, the next call repeats its request every second", async () => {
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
  await failureInTime(() => counterBehind(resting("12")).count());
  assert.equal(asked.splice(0).length, 3);
  const nodes = [`http://${newHost()}/resting`, `http://${newHost()}/down`];
  await failureInTime(() => counterBehind(resting("60"), { nodes }).count());
  assert.equal(asked.filter((name) => name === "resting").length, 1);
  assert.ok(asked.length > 3);
});

const refused = () =>
  Promise.reject(new TypeError("fetch failed", { cause: { code: "ECONNREFUSED" } }));

/** Plays a node that is back after `downMs`. */
function restarting(downMs: number, down: () => Response | Promise<Response>, deadlineMs?: number) {
  const upAt = nowMs + downMs;
  const node = playNode(() => reply, deadlineMs);
  return (request: Request) => (nowMs < upAt ? down() : node(request));
}

test("a call with a timeout or a signal waits out a restart", async () => {
  const outages = [refused, ...[429, 502, 503, 504].map((status) => () => page(status))];
  for (const options of [{ timeoutMs: 20_000 }, { signal: new AbortController().signal }])
    for (const down of outages)
      assert.equal(await inTime(counterBehind(restarting(12_000, down)).with(options).add(1)), 1);
});

test("a timeout counts in full until the function's deadline is known", async () => {
  const add = (deadlineMs: number) =>
    counterBehind(restarting(35_000, refused, deadlineMs))
      .with({ timeoutMs: 50_000 })
      .add(1);
  assert.equal(await inTime(add(60_000)), 1);
  const { error } = await failureInTime(() => add(30_000));
  assert.deepEqual([error.code, error.indeterminate], ["deadline_exceeded", false]);
});

test("a search outlasts an outage only if its caller has stated a timeout", async () => {
  const client = httpClient<Shop>({ nodes: [`http://${newHost()}`], fetch: () => page(502) });
  const searches = [
    async (options = {}) => client.total("counter", options),
    (options = {}) => client.holderOf("counter", "name", "ann", options),
  ];
  for (const search of searches) {
    assert.ok((await failureInTime(search)).ms <= 5_500);
    assert.ok((await failureInTime(() => search({ timeoutMs: 30_000 }))).ms >= 28_000);
  }
});

test("every call awaits a Retry-After that fits its deadline", async () => {
  const date = "Fri, 06 Nov 2026 08:49:07 GMT";
  for (const status of [429, 503]) {
    for (const until of ["8", "Fri, 06 Nov 2026 08:49:15 GMT"]) {
      const down = mock.fn(() => page(status, { date, "retry-after": until }));
      const counter = counterBehind(restarting(8_000, down));
      await inTime(Promise.all(Array.from({ length: 20 }, () => counter.add(1))));
      assert.equal(down.mock.callCount(), 20);
    }
  }
  const resting = restarting(8_000, () => page(503, { "retry-after": "8" }));
  const nodes = [`http://${newHost()}/resting`, `http://${newHost()}/down`];
  const fetch: Fetch = (request) => (request.url.includes("/down/") ? refused() : resting(request));
  assert.equal(await inTime(counterBehind(fetch, { nodes }).add(1)), 1);
});

test("a handler's refusal stays definite when a duplicate request gets 429", async () => {
  const node = playNode(() => after(3_000, refusal));
  let count = 0;
  const fetch: Fetch = (request) =>
    ++count > 2 ? page(429, { "retry-after": "600" }) : node(request);
  const { error } = await failureInTime(() => counterBehind(fetch).add(1));
  assert.deepEqual([error.reason, error.indeterminate], ["sold out", false]);
});

test("a copy's refusal is indeterminate while the first request is unanswered", async () => {
  const counter = counterBehind(playNode(({ retry }) => (retry ? refusal : never())));
  const { error, ms } = await failureInTime(() => counter.add(1));
  assert.deepEqual([error.reason, error.indeterminate, ms < 3_000], ["sold out", true, true]);
});

test("an answer that has begun to arrive may pause without being asked for again", async () => {
  const node = playNode(() => reply);
  let count = 0;
  const counter = counterBehind(async (request) => {
    const answer = await node(request);
    if (++count === 1) return answer;
    const bytes = new Uint8Array(await answer.arrayBuffer());
    const parts = [bytes.subarray(0, 9), bytes.subarray(9)];
    const body = new ReadableStream({
      async pull(to) {
        to.enqueue(await after(4_000, parts.shift()));
        if (parts.length === 0) to.close();
      },
    });
    return new Response(body, answer);
  });
  assert.deepEqual([await inTime(counter.add(1)), count], [1, 2]);
});

/** Starts three real nodes behind a balancer that buffers. Speeds are in kbit/s. */
async function startBalanced(t: TestContext) {
  const grid = await startGrid();
  t.after(() => grid.cluster.end());
  const clientOf = ({ upload = Infinity, download = Infinity, stalled = "" } = {}) => {
    const [up, down] = [new Link(upload), new Link(download)];
    const bodies: Uint8Array[] = [];
    // Calls begin at the nodes in turn, and each further request of a call goes to the next.
    const turns = new Map<string, number>();
    const fetch = async (request: Request): Promise<Response> => {
      const body = new Uint8Array(await request.arrayBuffer());
      const { ageId } = decodeValue(body) as unknown as HttpAttempt;
      const turn = turns.get(ageId) ?? turns.size;
      const host = hosts[turn % hosts.length]!;
      turns.set(ageId, turn + 1);
      bodies.push(body);
      await up.carry(body.length, request.signal);
      if (host === stalled) return never();
      const answer = await grid.ask(host, body);
      await down.carry(answer.body.length, request.signal);
      return new Response(answer.body, answer);
    };
    const pass = (ms: number) => {
      up.pass(ms);
      down.pass(ms);
      return grid.cluster.sleep(ms);
    };
    const client = httpClient<typeof grid.given>({ nodes: [`http://${newHost()}`], fetch });
    return { client, up, down, bodies, settled: <T>(work: Promise<T>) => inTime(work, pass) };
  };
  return { ...grid, clientOf };
}

test("copies that enter at different nodes share one run and its outcome", async (t) => {
  const { clientOf, takeRunCount } = await startBalanced(t);
  type Client = ReturnType<typeof clientOf>["client"];
  const calls = {
    handler: (client: Client, job: Job) => client.get("ledger", "k").work(job),
    query: (client: Client, job: Job) => client.get("ledger", "k").read(job),
    transaction: (client: Client, job: Job) => client.get("desk", "k").work(job),
    "idempotency key": (client: Client, job: Job) =>
      client.get("ledger", "k").with({ idempotencyKey: newHost() }).work(job),
  };
  const outcomes = [
    [{}, 1],
    [{ ends: "refusing" }, "failed_precondition false"],
    [{ ends: "throwing" }, "handler_error false"],
  ] as const;
  for (const [name, call] of Object.entries(calls)) {
    for (const [job, expected] of outcomes) {
      const { client, bodies, settled } = clientOf();
      const got = await settled(call(client, { ...job, ms: 4_500 })).catch(
        (error: unknown) =>
          `${(error as LatticeError).code} ${(error as LatticeError).indeterminate}`,
      );
      assert.deepEqual([got, takeRunCount(), bodies.length >= 4], [expected, 1, true], name);
    }
  }
});

test("what any node can answer runs at most once on each", async (t) => {
  const { clientOf, takeRunCount } = await startBalanced(t);
  const [first, second] = [clientOf(), clientOf()];
  await first.settled(first.client.get("desk", "k").read({ ms: 9_000 }));
  assert.deepEqual([first.bodies.length, takeRunCount()], [5, 3]);
  await second.settled(second.client.get("ledger", "k").add());
  await second.settled(second.client.queryMany("ledger", ["k"], "read", { ms: 9_000 }));
  assert.deepEqual([second.bodies.length - 2, takeRunCount()], [5, 3]);
});

test("a request shares no run of another call, user or input", async (t) => {
  const { clientOf, ask, takeRunCount, cluster } = await startBalanced(t);
  const { client, bodies, settled } = clientOf();
  await settled(client.get("ledger", "k").read({ ms: 300 }));
  await settled(client.queryMany("ledger", ["k"], "read", { ms: 300 }));
  const [query, search] = bodies.map((body) => decodeValue(body) as unknown as HttpAttempt);
  const runCountWith = async (attempt = query!, changes = {}, principal = userNamed("ann")) => {
    takeRunCount();
    const other = encodeValue({ ...attempt, ...changes } as never).slice();
    const first = ask("a", encodeValue(attempt as never).slice(), userNamed("ann"));
    await cluster.settled(Promise.all([first, ask("a", other, principal)]));
    return takeRunCount();
  };
  assert.deepEqual([await runCountWith(query), await runCountWith(search)], [1, 1]);
  const input = encodeValue({ ms: 301 }).slice();
  const options = { readFrom: "linearizable" };
  for (const changes of [{ ageId: "other" }, { input }, { key: "other" }, { options }])
    assert.equal(await runCountWith(query, changes), 2, Object.keys(changes)[0]);
  assert.equal(await runCountWith(query, {}, userNamed("bob")), 2);
  const limited = { id: "ann", grants: [{ may: "query", keys: "k" }] } as const;
  assert.equal(await runCountWith(search, {}, limited), 2);
});

test("a shared or slow refusal is remembered for late copies, but not under an idempotency key", async (t) => {
  const { clientOf, ask, takeRunCount, cluster } = await startBalanced(t);
  const runCountOf = async (ms: number, options = {}) => {
    const { client, bodies, settled } = clientOf();
    const ledger = client.get("ledger", "k").with(options);
    await settled(errorOf(ledger.work({ ms, ends: "refusing" })));
    await cluster.settled(ask("a", bodies[1]!));
    return takeRunCount();
  };
  const counts = [
    await runCountOf(500),
    await runCountOf(1_500),
    await runCountOf(1_500, { idempotencyKey: "shared" }),
    await runCountOf(500, { idempotencyKey: "may be tried again" }),
  ];
  assert.deepEqual(counts, [1, 1, 2, 2]);
  const { client, settled } = clientOf();
  assert.deepEqual(await settled(collect(client.keys("ledger"))), []);
});

test("a run goes on for its copy when the node of the first request crashes", async (t) => {
  const { clientOf, ask, takeRunCount, cluster } = await startBalanced(t);
  const { client, bodies, settled } = clientOf();
  await settled(client.get("ledger", cluster.keyLedBy("c")).work({ ms: 500 }));
  // As a client of 0.6.0 sends it.
  const attempt = { ...(decodeValue(bodies[1]!) as object), number: 2, ageId: "", beatMs: 9_000 };
  const body = encodeValue(attempt).slice();
  takeRunCount();
  void ask("a", body);
  await cluster.sleep(100);
  const copy = ask("b", body);
  await cluster.sleep(100);
  cluster.crash("a");
  const { answer } = decodeValue((await cluster.settled(copy)).body) as unknown as HttpOutcome;
  assert.deepEqual([answer?.type, takeRunCount()], ["reply", 1]);
});

test("uploads over a slow link are sent little more than once", async (t) => {
  const { clientOf } = await startBalanced(t);
  const table = [
    { upload: 1_000, count: 1, bytes: 900_000 },
    { upload: 300, count: 1, bytes: 900_000 },
    { upload: 16, count: 1, bytes: 30_000 },
    { upload: 1_000, count: 5, bytes: 400_000 },
    { upload: 128, count: 100, bytes: 1_500 },
  ];
  for (const { upload, count, bytes } of table) {
    const { client, up, settled } = clientOf({ upload });
    await settled(client.get("ledger", "k").work({}));
    const job = { photo: new Uint8Array(bytes) };
    const uploads = Array.from({ length: count }, (_, n) => client.get("ledger", `${n}`).work(job));
    await settled(Promise.all(uploads));
    assert.ok(up.bytes < 1.3 * count * (bytes + 400), `${up.bytes} for ${count} of ${bytes}`);
  }
});

test("a client's first call uploads its input once", async (t) => {
  const { clientOf } = await startBalanced(t);
  const { client, up, settled } = clientOf({ upload: 400 });
  await settled(client.get("ledger", "k").work({ photo: new Uint8Array(300_000) }));
  assert.ok(up.bytes < 330_000, `${up.bytes} bytes`);
});

test("a slow call succeeds although a proxy refuses its copies", async () => {
  for (const status of [401, 403, 404]) {
    let requestCount = 0;
    const node = playNode(() => after(6_000, reply));
    // The first request only learns the terms.
    const fetch = (request: Request) =>
      ++requestCount <= 2 ? node(request) : Promise.resolve(new Response("no", { status }));
    assert.equal(await inTime(counterBehind(fetch).add(1)), 1);
    assert.ok(requestCount > 2);
  }
});

test("a large answer crosses a slow link once, although nothing shows that it is arriving", async (t) => {
  const { clientOf } = await startBalanced(t);
  for (const job of [{ resultBytes: 900_000 }, { resultBytes: 600_000, ms: 4_500 }]) {
    for (const operation of ["read", "work"] as const) {
      const { client, down, settled } = clientOf({ download: 500 });
      const result = await settled(client.get("ledger", "k")[operation](job));
      assert.equal((result as Uint8Array).length, job.resultBytes);
      assert.ok(down.bytes < 1_000_000, `${down.bytes} bytes`);
    }
  }
});

test("large, slow and many calls get past a stalled node", async (t) => {
  const { clientOf } = await startBalanced(t);
  const table = [
    { job: { photo: new Uint8Array(900_000) }, count: 3, withinMs: 15_000 },
    { job: { resultBytes: 900_000 }, count: 3, withinMs: 8_000 },
    { job: {}, count: 60, withinMs: 8_000 },
    { job: { ms: 3_000 }, count: 60, withinMs: 20_000 },
  ];
  for (const { job, count, withinMs } of table) {
    const { client, settled } = clientOf({ stalled: "b" });
    const startedAt = nowMs;
    const calls = Array.from({ length: count }, (_, n) => client.get("ledger", `${n}`).read(job));
    await settled(Promise.all(calls));
    assert.ok(nowMs - startedAt < withinMs, `${nowMs - startedAt} ms of ${withinMs}`);
  }
});
