/** The chat's agent with the real `openai` package, against a server that ends replies in every way. */
import assert from "node:assert/strict";
import type { ServerResponse } from "node:http";
import { test, type TestContext } from "node:test";
import { createTestCluster } from "latticework/testing";
import { functions } from "../../examples/chat/functions.ts";
import { retry } from "../../examples/chat/model.ts";
import { chunk, serveModel, type Messages } from "../../examples/chat/stand-in.ts";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";

type Script = (response: ServerResponse, messages: Messages) => unknown;

const done = "data: [DONE]\n\n";
const hello = chunk({ content: "Hello" });
const stop = chunk({}, "stop");
const fine = sends(hello, stop, done);
const mail = '{"to":"ann@example.org","text":"Hi"}';

function sends(...events: string[]): Script {
  return (response) => response.end(events.join(""));
}

function refuses(status: number, code: string, headers = {}): Script {
  const body = JSON.stringify({ error: { code, message: `it is ${code}` } });
  return (response) => response.writeHead(status, headers).end(body);
}

function call(index: number, name: string | undefined, text: string): string {
  return chunk({ tool_calls: [{ index, id: name, function: { name, arguments: text } }] });
}

function calls(...pieces: string[]): Script {
  return sends(...pieces, chunk({}, "tool_calls"), done);
}

/** Each request gets the next script, and the last script is repeated. */
async function startChat(t: TestContext, ...scripts: Script[]) {
  const requests: Messages[] = [];
  const model = await serveModel((response, messages) =>
    (scripts[requests.push(messages) - 1] ?? scripts.at(-1)!)(response, messages),
  );
  const { env } = process;
  process.env = { ...env, MODEL_URL: model.url, MODEL_API_KEY: "test" };
  const cluster = await createTestCluster({ functions });
  t.after(async () => {
    await cluster[Symbol.asyncDispose]();
    model[Symbol.dispose]();
    process.env = env;
  });
  const { mock } = t.mock.method(console, "log", () => undefined);
  const chat = cluster.client.get("chat", "ann");
  const latest = async () => {
    for await (const state of chat.watch()) return state.latest!;
    throw new Error("the watch has ended");
  };
  const end = (id: string) => cluster.taskEnd("chat", "ann", id).then(latest);
  return {
    cluster,
    chat,
    requests,
    end,
    ask: async (prompt = "Hi") => end(await chat.ask(prompt)),
    mailCount: () => mock.calls.filter((each) => each.arguments[0] === "mail").length,
    proposed: () =>
      until("all calls wait for approval", patienceMs, async () => {
        await cluster.skip(100);
        return (await latest()).replies[0]?.calls.every((each) => each.needsApproval) === true;
      }),
  };
}

const endings: [string, Script, string][] = [
  ["stop", sends('data: {"choices":[]}\n\n', hello, stop, done), "done"],
  ["no [DONE]", sends(hello, stop), "done"],
  ["a connection left open", (response) => response.write(hello + stop), "done"],
  ["length", sends(hello, call(0, "send_mail", "{"), chunk({}, "length"), done), "length"],
  ["content_filter", sends(hello, chunk({}, "content_filter"), done), "content_filter"],
  ["a refusal", sends(chunk({ content: null, refusal: "Hello" }), stop, done), "refusal"],
];
for (const [name, script, wanted] of endings) {
  test(`a reply that ends with ${name} is saved as ${wanted}`, async (t) => {
    const { ask, requests } = await startChat(t, script);
    const { status, replies } = await ask();
    assert.deepEqual([status, requests.length], [wanted, 1]);
    assert.deepEqual(replies, [{ text: "Hello", calls: [], omittedCount: 0 }]);
  });
}

const outages: Record<string, Script> = {
  "an early end": sends(hello),
  "a cut connection": (response) => response.write(hello, () => response.destroy()),
  "an error in mid-stream": sends(hello, 'data: {"error":{"message":"busy"}}\n\n', stop),
  "an unknown finish_reason": sends(hello, chunk({}, "error"), done),
  "status 503": refuses(503, "busy"),
};
for (const [name, script] of Object.entries(outages)) {
  test(`the reply starts over after ${name}`, async (t) => {
    const { ask, requests } = await startChat(t, script, fine);
    const { status, replies } = await ask();
    assert.deepEqual([status, replies[0]?.text, requests.length], ["done", "Hello", 2]);
  });
}

for (const [status, code, message] of [
  [401, "invalid_api_key", /^the server refused MODEL_API_KEY$/],
  [404, "model_not_found", /model_not_found/],
  [429, "insufficient_quota", /insufficient_quota/],
  [400, "context_length_exceeded", /the question is too long/],
] as const) {
  test(`${code} fails the answer at once, and the next question is answered`, async (t) => {
    const { ask, requests } = await startChat(t, refuses(status, code), fine);
    assert.match((await ask()).error!, message);
    assert.equal((await ask("Next")).status, "done");
    assert.deepEqual(requests[1], [{ role: "user", content: "Next" }]);
  });
}

test("a stalled stream is given up", async (t) => {
  const { ask } = await startChat(t, (response) => response.write(hello));
  process.env["MODEL_STALL_MS"] = "50";
  assert.match((await ask()).error!, /stopped responding/);
});

test("Retry-After is obeyed, in seconds or as a date", async (t) => {
  const { chat, end } = await startChat(t, refuses(429, "busy", { "retry-after": 120 }), fine);
  const id = await chat.ask("Hi");
  const times: number[] = [];
  const read = async () => {
    for await (const event of chat.events({ task: id }))
      if (event.type === "begun") times.push(event.at);
  };
  await Promise.all([read(), end(id)]);
  assert.ok(times[1]! - times[0]! > 100_000);
  const headers = new Headers({ "retry-after": new Date(Date.now() + 7_200_000).toUTCString() });
  assert.ok(Number(retry({ status: 429, headers })) > 3_600_000);
});

test("a conversation goes on past the model's context and past 1 MiB", async (t) => {
  const full = refuses(400, "context_length_exceeded");
  const { ask, chat } = await startChat(t, (response, messages) =>
    (messages.length > 3 ? full : fine)(response, messages),
  );
  for (let index = 0; index < 12; index++) {
    const { status, replies } = await ask("茶".repeat(35_000));
    assert.deepEqual([status, replies[0]?.omittedCount], ["done", Math.max(index - 1, 0)]);
  }
  const oldest = (await chat.before(2)).map(({ id, prompt }) => `${id}: ${prompt.length}`);
  assert.deepEqual(oldest, ["0: 35000", "1: 35000"]);
});

test("an exchange that is too long for the model's history is kept, and can be read", async (t) => {
  const long = sends(chunk({ content: "x".repeat(100_000) }).repeat(7), stop);
  const { ask, chat, requests } = await startChat(t, long, fine);
  const prompt = "茶".repeat(100_000);
  const first = await ask(prompt);
  assert.deepEqual([first.status, (await ask(prompt)).status], ["done", "done"]);
  assert.equal(requests[1]!.length, 1);
  assert.deepEqual([await chat.before(1), await chat.before(0)], [[first], []]);
});

test("parallel calls are pieced together, and the model is told of its mistakes", async (t) => {
  const script = calls(
    call(0, "get_time", '{"timeZo'),
    call(1, "get_time", '{"timeZone":"Atlantis"}'),
    call(0, undefined, 'ne":"UTC"}'),
    call(2, "send_mail", "{"),
    call(3, "send_mail", '{"to":"ann","text":""}'),
    call(4, "constructor", "{}"),
  );
  const { ask, requests } = await startChat(t, script, fine);
  assert.equal((await ask()).status, "done");
  const results = [/\d\d:\d\d/, /Atlantis/, /JSON/, /email/, /no tool constructor/];
  for (const [index, result] of results.entries())
    assert.match(requests[1]![2 + index]!.content, result);
});

test("a model that calls tools for ever is stopped", async (t) => {
  const { ask, requests } = await startChat(t, calls(call(0, "get_time", '{"timeZone":"UTC"}')));
  assert.deepEqual([(await ask()).status, requests.length], ["too_many_rounds", 8]);
});

test("of three mails only the approved one is sent, after a crash", async (t) => {
  const script = calls(...[0, 1, 2].map((index) => call(index, "send_mail", mail)));
  const { cluster, chat, proposed, end, requests, mailCount } = await startChat(t, script, fine);
  const id = await chat.ask("Hi");
  await proposed();
  cluster.crash(cluster.primaryOf("chat", "ann"));
  await chat.decide({ id, step: "tool 0.1", isApproved: false });
  for (const step of ["tool 0.1", "tool 1.0"])
    await assert.rejects(chat.decide({ id, step, isApproved: true }), /not waiting/);
  assert.equal(mailCount(), 0);
  await chat.decide({ id, step: "tool 0.0", isApproved: true });
  assert.deepEqual([(await end(id)).status, mailCount(), requests.length], ["done", 1, 2]);
  assert.match(JSON.stringify(requests[1]), /printed.*denied.*in time/);
});

test("a stop before the approval leaves a conversation that the model accepts", async (t) => {
  const script = calls(hello, call(0, "send_mail", mail));
  const { chat, proposed, end, ask, requests, mailCount } = await startChat(t, script, fine);
  const id = await chat.ask("Hi");
  await proposed();
  await chat.stop(id);
  assert.equal((await end(id)).status, "cancelled");
  await ask("Next");
  const contents = requests[1]!.map(({ content }) => content);
  assert.deepEqual([contents, mailCount()], [["Hi", "Hello", "Not approved.", "Next"], 0]);
});
