/** The adapters against real servers. */
import assert from "node:assert/strict";
import { setMaxListeners } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { describe, test, type TestContext } from "node:test";
import express from "express";
import {
  jetStream,
  redisStream,
  sinkChecks,
  sourceChecks,
  webhook,
  type Checks,
  type SourceAdapter,
} from "latticework/connectors";
import { Webhook } from "standardwebhooks";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import { makeCertificates } from "../../support/make-certificate.ts";
import { pickPorts } from "../../support/pick-ports.ts";
import { requires } from "../../support/requires.ts";
import { listen, secret, serve, startNats, startReceiver, startRedis } from "./servers.ts";

const { signal } = new AbortController();
setMaxListeners(0, signal);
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

/** Expects a loss, and follows its advice. Returns the last id before it, and the ids after it. */
async function resume<M>(adapter: SourceAdapter<M>, after: string) {
  const request = { partition: "0", signal };
  const loss = await adapter.read({ ...request, after, limit: 10, waitMs: 0 });
  assert.ok("lost" in loss);
  const { entries } = await read(adapter, await adapter.locate(loss.resumeAfter!, request));
  return [loss.lastId, entries.map(({ id }) => id)];
}

async function certify(t: TestContext) {
  const certificates = await makeCertificates();
  t.after(() => certificates.remove());
  const { folder, authority: ca } = certificates;
  return { folder, ca, ...(await certificates.make("broker", ["DNS:localhost", "IP:127.0.0.1"])) };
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

  test("resumes without repeats in a stream that is back from a snapshot", async (t) => {
    const { url, client } = await startRedis(t);
    const adapter = redisStream({ url, stream: "s" });
    await client.xAdd("s", "1-0", { n: "1" });
    await client.copy("s", "snapshot");
    for (const n of "23") await client.xAdd("s", `${n}-0`, { n });
    const { position } = await read(adapter);
    await client.rename("snapshot", "s");
    assert.deepEqual(await resume(adapter, position), ["3-0", []]);
    await client.xAdd("s", "4-0", { n: "4" });
    assert.deepEqual(await resume(adapter, position), ["3-0", ["4-0"]]);
  });

  test("gives binary fields as bytes, and never as damaged text", async (t) => {
    const { url, client } = await startRedis(t);
    const image = Buffer.from([0xff, 0, 0xfe]);
    await client.xAdd("s", "*", { image, name: "é" });
    const { fields, bytes } = (await read(redisStream({ url, stream: "s" }))).entries[0]!.message;
    assert.deepEqual([fields["name"], bytes["image"]], ["é", image]);
    assert.throws(() => fields["image"], /message.bytes/);
  });

  test(
    "connects with a client certificate, as a user with few commands",
    requires("openssl"),
    async (t) => {
      const { folder, ca, cert, key } = await certify(t);
      const [port] = await pickPorts(1);
      const files = [
        "--tls-cert-file",
        cert,
        "--tls-key-file",
        key,
        "--tls-ca-cert-file",
        path.join(folder, "ca.crt"),
      ];
      const { client } = await startRedis(t, ["--tls-port", String(port), ...files]);
      await client.aclSetUser(
        "ann",
        "on >pw ~s +xinfo|stream +xrange +xread +multi +exec +xadd".split(" "),
      );
      const options = { url: `rediss://ann:pw@localhost:${port!}`, stream: "s" };
      await assert.rejects(read(redisStream(options)), /certificate/);
      const adapter = redisStream({
        ...options,
        tls: { ca, cert: readFileSync(cert), key: readFileSync(key) },
      });
      await adapter.publish(message, signal);
      assert.equal((await read(adapter)).entries.length, 1);
    },
  );

  test("follows the redirects of Redis Cluster", async (t) => {
    const busPorts = (await pickPorts(2)).map(String);
    const startNode = (at: number) =>
      startRedis(t, ["--cluster-enabled", "yes", "--cluster-port", busPorts[at]!]);
    const [seed, owner] = [await startNode(0), await startNode(1)];
    await owner.client.clusterAddSlotsRange({ start: 0, end: 16_383 });
    await seed.client.sendCommand([
      "CLUSTER",
      "MEET",
      "127.0.0.1",
      String(owner.port),
      busPorts[1]!,
    ]);
    for (const { client } of [seed, owner]) {
      await until("the cluster is up", patienceMs, async () =>
        (await client.clusterInfo()).includes("state:ok"),
      );
    }
    const options = { url: seed.url, stream: "s" };
    await redisStream(options).publish(message, signal);
    assert.equal((await read(redisStream(options))).entries.length, 1);
  });

  test("says that a Sentinel is the wrong address", async (t) => {
    const wordsOf = (port: string, folder: string) => {
      const file = path.join(folder, "sentinel.conf");
      writeFileSync(file, `bind 127.0.0.1\nport ${port}\n`);
      return [file, "--sentinel"];
    };
    const { port } = await serve(t, "redis-server", wordsOf, "Sentinel ID");
    await assert.rejects(
      read(redisStream({ url: `redis://127.0.0.1:${port}`, stream: "s" })),
      /Sentinel/,
    );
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

  test("a position outlasts a change of the stream between restarts of the server", async (t) => {
    const { options, streams, client, stop, start } = await open(t);
    await client.publish("s.a", "1");
    const { position } = await read(jetStream(options));
    await stop().then(start);
    const change = () => streams.update("S", { max_msgs: 1_000 }).then(Boolean, () => false);
    await until("the stream is changed", patienceMs, change);
    await stop().then(start);
    assert.deepEqual((await read(jetStream(options), position)).entries, []);
  });

  test("reads on from a position of version 0.2.0", async (t) => {
    const { options, streams, client } = await open(t);
    for (const text of "12") await client.publish("s.a", text);
    const { entries } = await read(jetStream(options), `1 ${(await streams.info("S")).created}`);
    assert.deepEqual(
      entries.map(({ id }) => id),
      ["2"],
    );
  });

  for (const subject of [undefined, "s.*", "s.a"]) {
    test(`stops once for the gaps that a limit leaves in ${subject ?? "a stream"}`, async (t) => {
      const { options, client } = await open(t, { max_msgs_per_subject: 2 });
      const adapter = (allowGaps = false) => jetStream({ ...options, subject, allowGaps });
      for (const name of "qa") await client.publish(`s.${name}`);
      const { position } = await read(adapter());
      for (const name of "aa") await client.publish(`s.${name}`);
      assert.equal((await read(adapter(), position)).entries.length, 2, "only a read one is gone");
      for (const name of "aa") await client.publish(`s.${name}`);
      assert.deepEqual(await resume(adapter(), position), ["2", ["5", "6"]]);
      assert.equal((await read(adapter(true), position)).entries.length, 2);
      assert.equal(
        (await read(adapter())).entries.at(-1)!.id,
        "6",
        "a new source has lost nothing",
      );
    });
  }

  test("reads up to a deleted message, and stops there", async (t) => {
    const { options, streams, client } = await open(t);
    const adapter = jetStream(options);
    for (const text of "123456") await client.publish("s.a", text);
    const { entries } = await read(adapter);
    for (const sequence of [3, 6]) await streams.deleteMessage("S", sequence);
    const { position } = await read(adapter, entries[0]!.position);
    assert.deepEqual(await resume(adapter, position), ["2", ["4", "5"]]);
    assert.deepEqual(await resume(adapter, entries[4]!.position), ["5", []]);
  });

  test("limits a batch of large messages in bytes", async (t) => {
    const { options, client } = await open(t);
    for (let count = 0; count < 40; count++) await client.publish("s.a", Buffer.alloc(1e6));
    assert.ok((await read(jetStream(options), undefined, 256)).lag >= 8);
  });

  test("logs in as the address says, and never in the clear for tls://", async (t) => {
    const logins = [
      ["ann:1p%40s/s", ["--user", "ann", "--pass", "1p@s/s"], { user: "ann", pass: "1p@s/s" }],
      ["sesame", ["--auth", "sesame"], { token: "sesame" }],
    ] as const;
    for (const [login, flags, connection] of logins) {
      const { port, streams } = await startNats(t, flags, connection);
      await streams.add(config);
      const readBy = (start: string) =>
        read(jetStream({ servers: `${start}@127.0.0.1:${port}`, stream: "S" }));
      await readBy(`nats://${login}`);
      await assert.rejects(readBy(`tls://${login}`), { message: "server does not support 'tls'" });
      await assert.rejects(readBy("ann:wrong"), { message: "Authorization Violation" });
    }
  });

  test("connects by TLS, to a domain", requires("openssl"), async (t) => {
    const { folder, ca, cert, key } = await certify(t);
    const file = path.join(folder, "nats.conf");
    writeFileSync(
      file,
      `jetstream { domain: hub }\ntls { cert_file: "${cert}", key_file: "${key}" }`,
    );
    const connection = { tls: { ca } };
    const { port, streams } = await startNats(t, ["--config", file], connection);
    await streams.add(config);
    const options = { servers: `tls://localhost:${port}`, stream: "S", connection };
    await read(jetStream({ ...options, domain: "hub" }));
    await assert.rejects(read(jetStream({ ...options, domain: "other" })));
  });

  test("names a subject that no stream takes", async (t) => {
    const adapter = jetStream({ ...(await open(t)).options, subject: "typo" });
    await assert.rejects(adapter.publish(message, signal), /no stream takes the subject typo/);
  });

  test("stores a repeat once, and rejects what can never be stored", async (t) => {
    const { options } = await open(t, { max_msg_size: 1_000 });
    const adapter = jetStream({ ...options, subject: (key) => `s.${key}` });
    const publish = async (changes: object) =>
      (await adapter.publish({ ...message, ...changes }, signal))?.rejected ?? "";
    assert.deepEqual([await publish({}), await publish({})], ["", ""]);
    assert.match(await publish({ json: "2" }), /different message with the same id/);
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

  test("reaches Express with the content type that it parses, and an id without dots", async (t) => {
    const ids: unknown[] = [];
    const app = express().use(express.raw({ type: "application/json" }), (request, response) => {
      new Webhook(secret).verify(request.body as Buffer, request.headers as Record<string, string>);
      ids.push(request.headers["webhook-id"]);
      response.end();
    });
    const { url } = await listen(t, app);
    const headers = { "Content-Type": "application/json" };
    await webhook({ url, secret, headers }).publish({ ...message, id: "a.b" }, signal);
    assert.deepEqual(ids, ["a%2Eb"]);
  });

  test("passes on how long the receiver wants it to wait", async (t) => {
    const date = "Mon, 01 Jan 2024 00:00:00 GMT";
    const answers = [
      [429, "20", 20_000],
      [503, "Mon, 01 Jan 2024 00:01:00 GMT", 60_000],
      [503, "soon", 0],
      [410, "", Infinity],
    ] as const;
    for (const [status, after, retryAfterMs] of answers) {
      const { url } = await listen(t, (_, response) =>
        response.writeHead(status, { date, "retry-after": after }).end(),
      );
      await assert.rejects(webhook({ url, secret }).publish(message, signal), { retryAfterMs });
    }
  });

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
