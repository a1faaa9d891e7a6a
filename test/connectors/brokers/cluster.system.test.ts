/** Connectors as users run them: nodes and brokers are processes, and some are killed. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { readFlights } from "../../../examples/flights/records.ts";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import type { SourceStatus } from "../../../src/entry/connectors.ts";
import type { Overview } from "../../../src/views/views.ts";
import { httpOf, Project } from "../../processes/project.ts";
import { isThorough, slowTest } from "../../support/is-thorough.ts";
import { requires } from "../../support/requires.ts";
import { scrapeMetrics } from "../../support/scrape-metrics.ts";
import { secret, startNats, startReceiver, startRedis } from "./servers.ts";

const imports = `
  import { crdt, defineFunction, event, on } from "latticework";
  import { defineSink, defineSource, jetStream, redisStream, webhook } from "latticework/connectors";`;
const counting = (url: string) => `${imports}
  export const meter = defineFunction({
    state: { sum: crdt.counter() },
    handlers: { add: (ctx, n) => ctx.state.sum.add(n) },
    queries: { sum: (ctx) => ctx.state.sum.value },
  });
  export const readings = defineSource({
    from: redisStream({ url: "${url}", stream: "readings" }),
    to: meter,
    handler: "add",
    route: ({ fields }) => ({ key: "all", input: JSON.parse(fields.n) }),
  });`;

const flightCount = isThorough ? 20_000 : 5_000;

slowTest(
  "flights go from JetStream to Redis and a webhook, while a node and both brokers are killed",
  requires("redis-server", "nats-server"),
  async (t) => {
    const [nats, redis, receiver] = await Promise.all([
      startNats(t),
      startRedis(t),
      startReceiver(t),
    ]);
    const project = new Project(t, {
      "functions.mjs": `${imports}
      export const airport = defineFunction({
        state: { flights: crdt.counter(), delay: crdt.counter() },
        events: { left: event() },
        handlers: {
          depart(ctx, { n, delay }) {
            ctx.state.flights.add(1);
            ctx.state.delay.add(delay);
            ctx.emit("left", { n });
          },
        },
        queries: { totals: ({ state }) => [state.flights.value, state.delay.value] },
      });
      export const flights = defineSource({
        from: jetStream({ servers: "${nats.servers}", stream: "FLIGHTS" }),
        to: airport,
        handler: "depart",
        route: (message) => ({ key: message.subject.slice(8), input: message.json() }),
      });
      const follows = [on(airport.events.left, (_, origin) => origin, "put")];
      export const log = defineSink({ to: redisStream({ url: "${redis.url}", stream: "left" }), follows });
      export const hook = defineSink({ to: webhook({ url: "${receiver.url}", secret: "${secret}" }), follows });`,
    });
    const flights = (await readFlights())
      .slice(0, flightCount)
      .map((flight, n) => ({ ...flight, n }));
    await nats.streams.add({ name: "FLIGHTS", subjects: ["flights.*"] });
    for (let at = 0; at < flights.length; at += 500) {
      const some = flights.slice(at, at + 500);
      await Promise.all(
        some.map((each) => nats.client.publish(`flights.${each.origin}`, JSON.stringify(each))),
      );
    }
    const nodes = await project.startThree();
    const get = await project.connect(nodes);
    const { node: reader } = (await get("flights", "0", { reply: "full" })["start"]!()) as {
      node: string;
    };
    const hasRead = (percent: number) =>
      until(`${percent} % of the flights are read`, patienceMs, async () => {
        const { read, state, problem } = (await get("flights", "0")["status"]!()) as SourceStatus;
        assert.equal(state, "reading", problem);
        return read >= (flightCount * percent) / 100;
      });
    await hasRead(15);
    nodes.find(({ address }) => address.endsWith(reader))!.process.signal("SIGKILL");
    await hasRead(35);
    await redis.kill();
    await hasRead(55);
    await Promise.all([redis.start(), nats.kill().then(nats.start)]);
    await hasRead(100);

    const farEnds = {
      webhook: () =>
        receiver.events.map(({ id, subject, data }) => ({
          id,
          key: subject,
          ...(data as { n: number }),
        })),
      Redis: async () =>
        (await redis.entriesOf("left")).map((each) => ({
          ...each,
          ...(JSON.parse(each.data) as { n: number }),
        })),
    };
    const origins = [...new Set(flights.map(({ origin }) => origin))];
    for (const [name, deliveries] of Object.entries(farEnds)) {
      const firsts = async () => [
        ...new Map((await deliveries()).map((each) => [each.id, each])).values(),
      ];
      await until(
        `${name} has all`,
        patienceMs,
        async () => (await firsts()).length >= flights.length,
      );
      const arrived = await firsts();
      t.diagnostic(
        `${name}: ${arrived.length} ids, ${(await deliveries()).length - arrived.length} repeats`,
      );
      for (const origin of origins) {
        assert.deepEqual(
          arrived.filter(({ key }) => key === origin).map(({ n }) => n),
          flights.filter((each) => each.origin === origin).map(({ n }) => n),
        );
      }
    }
    for (const origin of origins) {
      const own = flights.filter((each) => each.origin === origin);
      const totals = [own.length, own.reduce((sum, { delay }) => sum + delay, 0)];
      assert.deepEqual(await get("airport", origin)["totals"]!(), totals);
    }
  },
);

describe("operators of connectors", requires("redis-server"), () => {
  test("see lag, errors and rejections, and are told the way out", async (t) => {
    const redis = await startRedis(t);
    const project = new Project(t, { "functions.mjs": counting(redis.url) });
    const node = await project.start();
    const run = (...words: string[]) => project.run([...words, "--node", node.address]);
    const statusSays = (pattern: RegExp) =>
      until(`status says ${pattern.source}`, patienceMs, async () => {
        const { stdout, stderr } = await run("status");
        return pattern.test(stdout + stderr);
      });
    await statusSays(/readings +source +not started/);
    assert.match((await run("call", "readings/1", "start")).stderr, /use the key 0/);
    for (const n of ["1", "oops", "2"]) await redis.client.xAdd("readings", "*", { n });
    await run("call", "readings/0", "start");
    await statusSays(/readings +source +reading +0 +2 +1 +\d+-\d: Unexpected token/);
    const metrics = await scrapeMetrics(httpOf(node, "").slice(0, -1));
    assert.deepEqual(metrics.get("latticework_connector_rejected_total")?.metrics, [
      { value: "1", labels: { function: "readings" } },
    ]);
    await redis.kill();
    await statusSays(/1 key of readings cannot read: .*ECONNREFUSED/);
    await statusSays(/readings +source +retrying/);
    await run("call", "readings/0", "pause");
    await redis.start();
    for (const n of ["4", "8"]) await redis.client.xAdd("readings", "*", { n });
    await redis.client.xTrim("readings", "MAXLEN", 1);
    await run("call", "readings/0", "start");
    await statusSays(/has stopped: .* lost 1 unread.*\n.*call readings\/0 seek oldest/);
    await run("call", "readings/0", "seek", "oldest");
    await statusSays(/readings +source +reading +0 +3 /);
    assert.equal((await run("call", "meter/all", "sum")).stdout.trim(), "11");
  });

  test("are told how to skip a failing message, and to resend it", async (t) => {
    let status = 500;
    const { url, events } = await startReceiver(t, () => status);
    const project = new Project(t, {
      "functions.mjs": `${imports}
        export const out = defineSink({ to: webhook({ url: "${url}", secret: "${secret}" }) });
        export const shop = defineFunction({ state: {}, handlers: { tell: (ctx) => ctx.send(out, "a").put(1) } });`,
    });
    const node = await project.start();
    const run = (...words: string[]) => project.run([...words, "--node", node.address]);
    const followAdvice = async (handler: string) => {
      await until(`status suggests ${handler}`, patienceMs, async () => {
        const { stdout, stderr } = await run("status");
        return (stdout + stderr).includes(`call out/a ${handler}`);
      });
      await run("call", "out/a", handler);
    };
    await run("call", "shop/1", "tell");
    await followAdvice("skip");
    status = 204;
    await followAdvice("resend");
    await until("the message arrives", patienceMs, () => events.length > 0);
  });

  test("need the grant operate, by WebSocket and by HTTP", async (t) => {
    const redis = await startRedis(t);
    const auth = `export const auth = ({ token }) => ({ id: token, grants: [{ may: token.split("+") }] });`;
    const project = new Project(t, { "functions.mjs": counting(redis.url) + auth });
    const node = await project.start();
    const user = (await project.connect([node], "call+query"))("readings", "0");
    for (const handler of ["start", "pause", "seek"]) {
      await assert.rejects(user[handler]!(), { code: "permission_denied", message: /operate/ });
      const request = { method: "POST", headers: { authorization: "Bearer call" } };
      assert.equal((await fetch(httpOf(node, `fn/readings/0/${handler}`), request)).status, 403);
    }
    await (
      await project.connect([node], "operate")
    )("readings", "0")["start"]!();
    assert.equal(((await user["status"]!()) as SourceStatus).state, "reading");
  });

  test("deploy one, and restore a backup that goes on at its position", async (t) => {
    const redis = await startRedis(t);
    const project = new Project(t, { "functions.mjs": counting(redis.url) });
    const add = () =>
      Promise.all(
        Array.from({ length: 5_000 }, () => redis.client.xAdd("readings", "*", { n: "1" })),
      );
    const succeed = async (...words: string[]) => {
      const { how, stderr } = await project.run(words);
      assert.equal(how, 0, stderr);
    };
    const old = await project.start("--accept-deploys");
    await succeed("deploy", "functions.mjs", "--node", old.address);
    await add();
    await (
      await project.connect([old])
    )("readings", "0")["start"]!();
    await Promise.all([
      succeed("state", "backup", "backup", "--node", old.address),
      add().then(add),
    ]);
    old.process.signal("SIGKILL");
    const next = await project.start("--accept-deploys");
    await succeed("state", "restore", "backup", "--node", next.address);
    await succeed("resume", "--node", next.address);
    const get = await project.connect([next]);
    await until("all is read", patienceMs, async () => {
      const { read, sending } = (await get("readings", "0")["status"]!()) as SourceStatus;
      return read >= 15_000 && sending === 0;
    });
    assert.equal(await get("meter", "all")["sum"]!(), 15_000);
  });

  test("lose no event while a sink's broker is away, because its source is held back", async (t) => {
    const redis = await startRedis(t);
    const project = new Project(t, {
      "functions.mjs": `${imports}
        export const camera = defineFunction({
          state: {},
          events: { shot: event() },
          handlers: { shoot: (ctx) => ctx.emit("shot", "x".repeat(200000)) },
        });
        export const out = defineSink({
          to: redisStream({ url: "${redis.url}", stream: "shots" }),
          follows: [on(camera.events.shot, () => "all", "put")],
        });`,
    });
    await redis.kill();
    const node = await project.start();
    const camera = (await project.connect([node]))("camera", "a");
    const shoot = () =>
      camera["shoot"]!().then(
        () => true,
        () => false,
      );
    let shotCount = 0;
    while (shotCount < 100 && (await shoot())) shotCount += 1;
    assert.ok(shotCount > 40 && shotCount < 100, `${shotCount} were accepted`);
    await redis.start();
    await until("all are published", patienceMs, async () => {
      const { connectors } = (await (
        await fetch(httpOf(node, "admin/overview"))
      ).json()) as Overview;
      return connectors![0]!.passed >= shotCount;
    });
    assert.equal(await redis.client.xLen("shots"), shotCount);
  });
});
