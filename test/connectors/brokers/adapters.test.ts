/** The adapters against real servers. */
import assert from "node:assert/strict";
import { describe, test, type TestContext } from "node:test";
import { jetStream, redisStream, sinkChecks, sourceChecks, webhook } from "latticework/connectors";
import type { Checks, SourceAdapter } from "latticework/connectors";
import { requires } from "../../support/requires.ts";
import { secret, startNats, startReceiver, startRedis } from "./servers.ts";

const { signal } = new AbortController();
const message = { id: "m1", key: "ann", at: 0, data: "tea", json: '"tea"' };

function conform(checksOf: (t: TestContext) => Checks): void {
  for (const name of Object.keys(checksOf(undefined as never))) {
    test(name, (t) => checksOf(t)[name]!());
  }
}

async function read<M>(adapter: SourceAdapter<M>, after?: string, limit = 10) {
  const batch = await adapter.read({ partition: "0", after, limit, waitMs: 0, signal });
  return "lost" in batch ? assert.fail(batch.lost) : batch;
}

describe("redisStream", { concurrency: true, ...requires("redis-server") }, () => {
  conform((t) =>
    sourceChecks(async () => {
      const { url, client } = await startRedis(t);
      return {
        adapter: redisStream({ url, stream: "s" }),
        append: (texts) => Promise.all(texts.map((text) => client.xAdd("s", "*", { text }))),
        textOf: ({ fields }) => fields["text"]!,
        trim: (keptCount) => client.xTrim("s", "MAXLEN", keptCount),
        recreate: () => client.del("s"),
      };
    }),
  );
  conform((t) =>
    sinkChecks(async () => {
      const { url, entriesOf, kill } = await startRedis(t);
      return {
        adapter: redisStream({ url, stream: "s" }),
        received: async () => (await entriesOf("s")).map(({ id, data }) => ({ id, json: data })),
        cutOff: kill,
      };
    }),
  );

  test("entries that are deleted one by one are no loss, read or not", async (t) => {
    const { url, client } = await startRedis(t);
    const adapter = redisStream({ url, stream: "s" });
    for (const n of "1234") await client.xAdd("s", `${n}-0`, { ["__proto__"]: n });
    const first = await read(adapter, undefined, 1);
    assert.deepEqual(Object.entries(first.entries[0]!.message.fields), [["__proto__", "1"]]);
    await client.xDel("s", "3-0");
    const rest = await read(adapter, first.position);
    assert.deepEqual([rest.entries.map(({ id }) => id), rest.lag], [["2-0", "4-0"], 0]);
    await client.xDel("s", ["1-0", "2-0", "4-0"]);
    await client.xAdd("s", "5-0", { n: "5" });
    assert.equal((await read(adapter, rest.position)).entries.length, 1);
  });

  test("says what is wrong with a key, an id or a stream", async (t) => {
    const { url, client } = await startRedis(t);
    const adapter = redisStream({ url, stream: "s" });
    await assert.rejects(adapter.locate("newest", { partition: "1", signal }), /use the key 0/);
    await assert.rejects(adapter.locate("7", { partition: "0", signal }), /are like 0-0/);
    await client.set("s", "no stream");
    await assert.rejects(read(adapter), /WRONGTYPE/);
  });
});

describe("jetStream", { concurrency: true, ...requires("nats-server") }, () => {
  const config = { name: "S", subjects: ["s.>"] };
  const open = async (t: TestContext, changes = {}) => {
    const nats = await startNats(t);
    await nats.streams.add({ ...config, ...changes });
    return { ...nats, options: { servers: nats.servers, stream: "S" } };
  };
  conform((t) =>
    sourceChecks(async () => {
      const { options, streams, client } = await open(t);
      return {
        adapter: jetStream(options),
        append: (texts) => Promise.all(texts.map((text) => client.publish("s.a", text))),
        textOf: (each) => each.text(),
        trim: (keep) => streams.purge("S", { keep }),
        recreate: () => streams.delete("S").then(() => streams.add(config)),
      };
    }),
  );
  conform((t) =>
    sinkChecks(async () => {
      const { options, kill } = await open(t);
      return {
        adapter: jetStream({ ...options, subject: (key) => `s.${key}` }),
        received: async () =>
          (await read(jetStream(options))).entries.map(({ message: each }) => ({
            id: each.headers["Nats-Msg-Id"]!,
            json: each.text(),
          })),
        cutOff: kill,
      };
    }),
  );

  test("the trimming of other subjects is no loss", async (t) => {
    const { options, streams, client } = await open(t);
    const adapter = jetStream({ ...options, subject: "s.mine" });
    await client.publish("s.mine", "1");
    let { position } = await read(adapter);
    for (const text of "234") await client.publish("s.other", text);
    for (let round = 0; round < 2; round++) ({ position } = await read(adapter, position));
    await streams.purge("S");
    await client.publish("s.mine", "5");
    const { entries } = await read(jetStream({ ...options, subject: "s.mine" }), position);
    assert.deepEqual(
      entries.map((entry) => entry.message.json()),
      [5],
    );
  });

  test("a position outlasts a change of the stream and a restart of the server", async (t) => {
    const { options, streams, client, kill, start } = await open(t);
    await client.publish("s.a", "1");
    const { position } = await read(jetStream(options));
    await streams.update("S", { max_msgs: 1_000 });
    await kill();
    await start();
    assert.deepEqual((await read(jetStream(options), position)).entries, []);
  });

  test("stores a repeat once, and rejects what can never be stored", async (t) => {
    const { options } = await open(t, { max_msg_size: 1_000 });
    const adapter = jetStream({ ...options, subject: (key) => `s.${key}` });
    const publish = async (changes: object) =>
      (await adapter.publish({ ...message, ...changes }, signal))?.rejected ?? "";
    assert.deepEqual([await publish({}), await publish({})], ["", ""]);
    assert.match(await publish({ key: "a b" }), /not a valid subject/);
    assert.match(await publish({ id: "m2", json: "1".repeat(2_000) }), /exceeds/);
    assert.match(await publish({ id: "m3", json: "1".repeat(2e6) }), /up to 1048576 bytes/);
    assert.equal((await read(jetStream(options))).entries.length, 1);
  });

  test("refuses to read a work queue", async (t) => {
    const { options } = await open(t, { retention: "workqueue" });
    await assert.rejects(read(jetStream(options)), { code: "invalid_argument" });
  });
});

describe("webhook", { concurrency: true }, () => {
  conform((t) =>
    sinkChecks(async () => {
      const { url, events, close } = await startReceiver(t);
      return {
        adapter: webhook({ url, secret }),
        received: () =>
          Promise.resolve(events.map(({ id, data }) => ({ id, json: JSON.stringify(data) }))),
        cutOff: () => Promise.resolve().then(close),
      };
    }),
  );

  test("gives up only on a status that is about the message", async (t) => {
    const { url } = await startReceiver(t, ({ subject }) => Number(subject));
    const outcomeOf = (key: string, given: string | string[] = secret) =>
      webhook({ url, secret: given })
        .publish({ ...message, key }, signal)
        .then(
          (answer) => (answer ? "rejected" : "done"),
          () => "again",
        );
    const outcomes = await Promise.all(
      ["200", "307", "404", "422", "429", "500"].map((key) => outcomeOf(key)),
    );
    assert.deepEqual(outcomes, ["done", "again", "again", "rejected", "again", "again"]);
    const other = "A".repeat(32);
    assert.deepEqual(
      [await outcomeOf("200", other), await outcomeOf("200", [other, secret])],
      ["again", "done"],
    );
  });
});
