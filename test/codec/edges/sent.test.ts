/** Whatever the API accepts reaches its reader, by every way between them. */
/* eslint-disable @typescript-eslint/no-explicit-any, @typescript-eslint/no-unsafe-argument, @typescript-eslint/no-unsafe-assignment, @typescript-eslint/no-unsafe-call, @typescript-eslint/no-unsafe-member-access, @typescript-eslint/no-unsafe-return -- these calls pass what the types forbid, as JavaScript may */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { httpClient } from "../../../src/entry/http.ts";
import { crdt, defineFunction, event, pipe, type LatticeError } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { openBank } from "../../features/bucket/bank.ts";
import { assertEach, edges, numbers, printOf, texts, valid, values } from "./edge-values.ts";
import { keeper } from "./uses.ts";
import { userNamed } from "../../support/user.ts";

let isBroken = true;
const box = defineFunction({
  watchState: true,
  eventsKept: 1,
  state: { held: crdt.register<any>(null) },
  events: { put: event<any>() },
  handlers: {
    put(ctx, edge: string) {
      ctx.state.held.set(edges[edge]);
      ctx.emit("put", edges[edge]);
    },
    edge: (_, edge: string): any => edges[edge],
    echo: (_, value: any): any => value,
    sendAsk: (ctx, key: string) => ctx.send<any>(keeper, "a").ask([key, "count"]),
    expire: (ctx) => ctx.expireIn(0),
  },
  queries: { held: (ctx) => ctx.state.held.value },
  onExpire(ctx): void {
    if (isBroken) throw new Error("a bug");
    ctx.send(box, "heir").put("deep64");
  },
});
const functions = { keeper, box };

const overHttp = (node: any, token: string): any =>
  httpClient({ nodes: ["http://localhost"], auth: () => token, fetch: node.fetch });

async function open(t: TestContext) {
  const cluster: any = await createTestCluster({
    functions,
    partitions: 8,
    auth: ({ token = "" }) => userNamed(texts[token] ?? "ann"),
  });
  t.after(() => cluster.close());
  const primaries = Array.from(
    "bcdefghijklmnopq",
    (key) => [cluster.primaryOf("keeper", key), key] as const,
  );
  /** A key for each node that leads it. */
  const keys = [...new Map(primaries).values()];
  assert.equal(keys.length, 3);
  const [node] = cluster.nodes;
  const callers = { node, client: cluster.client, http: overHttp(node, "ann") };
  return { cluster, callers, keys };
}

const validOf = (some: Record<string, unknown>): string[] => Object.keys(valid(some));
const assertIs = (found: unknown, edge: string): void =>
  assert.equal(printOf(found), printOf(edges[edge]));

test("inputs and results arrive, also in pipes and pages", async (t) => {
  const { cluster, callers, keys } = await open(t);
  await assertEach(validOf(edges), async (edge) => {
    for (const caller of Object.values(callers)) {
      assertIs(await caller.get("box", "a").echo(edges[edge]), edge);
      const items = await caller.queryMany("keeper", keys, "edge", edge);
      assert.equal(items.length, keys.length);
      for (const item of items) assertIs(item, edge);
    }
    const at = (key: string) => cluster.client.get("box", key);
    assertIs(await pipe(at("a").edge, at("b").echo, at("c").echo)(edge), edge);
  });
});

test("refusals arrive, also from a nested call and from within a transaction", async (t) => {
  const { callers, keys } = await open(t);
  await assertEach([...Object.keys(texts), ...validOf(values)], async (edge) => {
    const isRight = ({ code, reason = "", data }: LatticeError): boolean => {
      assert.equal(code, "not_found", reason);
      if (edge in texts)
        assert.equal(printOf(reason.slice(0, 999)), printOf(texts[edge]!.slice(0, 999)));
      else assertIs(data, edge);
      return true;
    };
    for (const caller of Object.values(callers)) {
      await assert.rejects(caller.get("keeper", "a").refuse(edge), isRight);
      for (const key of keys)
        await assert.rejects(caller.get("keeper", "a").transact([key, "refuse", edge]), isRight);
    }
  });
});

test("a refusal arrives whose message is no string, or which a schema has thrown", async (t) => {
  const { callers } = await open(t);
  await assertEach(["list", ...Object.keys(edges)], async (edge) => {
    for (const caller of Object.values(callers)) {
      const handle = caller.get("keeper", "a");
      if (edge === "list") await assert.rejects(handle.refuseWithList(), { reason: "a,b" });
      else
        await assert.rejects(handle.check(edge), {
          code: edge in texts ? "invalid_argument" : "not_found",
        });
    }
  });
});

test("watchers and readers of events get every value, also after a gap", async (t) => {
  const { cluster } = await open(t);
  const firstOf = async (all: AsyncIterable<any>) => {
    for await (const one of all) return one;
  };
  // The widest value is too large for a register.
  await assertEach(
    validOf(values).filter((edge) => edge !== "wide"),
    async (edge) => {
      const handle = cluster.client.get("box", edge);
      await handle.put(edge);
      assertIs((await firstOf(handle.watch())).held, edge);
      const { data, cursor } = await firstOf(handle.events());
      assertIs(data, edge);
      for (let count = 0; count < 2; count++) await handle.put(edge);
      const gap = await firstOf(handle.events({ after: cursor }));
      assertIs(gap.data.state.held, edge);
    },
  );
});

test("an onExpire that has failed on deep state is listed, and can be retried", async (t) => {
  const { cluster } = await open(t);
  const handle = cluster.client.get("box", "a");
  await handle.put("deep64");
  await handle.expire();
  await cluster.advance(5_000);
  const node = cluster.node(cluster.primaryOf("box", "a"));
  const [{ sender, id }] = node.failedSends();
  isBroken = false;
  await node.redeliver(sender, id);
  await cluster.settled();
  assertIs(await cluster.client.get("box", "heir").held(), "deep64");
});

const shortTexts = Object.keys(texts).filter((edge) => /^.{1,256}$/s.test(texts[edge]!));

for (const kind of ["idempotency key", "principal"]) {
  test(`a call with any ${kind} runs once, also after a failover`, async (t) => {
    const { cluster } = await open(t);
    const primary = cluster.node(cluster.primaryOf("keeper", "a"));
    const count = (node: any, edge: string): Promise<number> =>
      kind === "principal"
        ? overHttp(node, edge).get("keeper", "a").with({ idempotencyKey: "once" }).count()
        : node.get("keeper", "a").with({ idempotencyKey: texts[edge] }).count();
    for (const node of [primary, ...cluster.nodes.filter(({ id }: any) => id !== primary.id)]) {
      await assertEach(shortTexts, async (edge) =>
        assert.equal(await count(node, edge), shortTexts.indexOf(edge) + 1),
      );
      cluster.crash(primary.id);
    }
  });
}

test("a call with any idempotency key can make nested calls", async (t) => {
  const { cluster, keys } = await open(t);
  await assertEach(shortTexts, async (edge) => {
    for (const key of keys) {
      for (const how of ["ask", "transact"]) {
        const handle = cluster.client.get("keeper", `${how} ${key}`);
        await handle.with({ idempotencyKey: texts[edge] })[how]([key, "count"]);
      }
    }
  });
});

test("any key and any timeout is refused at once, or works", async (t) => {
  const { callers, keys } = await open(t);
  const calls = (edge: string) => async (caller: any) => {
    const handle =
      edge in texts
        ? caller.get("keeper", texts[edge])
        : caller.get("keeper", "a").with({ timeoutMs: numbers[edge] ?? 1_000.5 });
    for (const key of keys)
      for (const how of ["ask", "transact"]) await handle[how]([key, "count"]);
  };
  await assertEach([...Object.keys(texts), ...Object.keys(numbers), "half"], async (edge) => {
    for (const caller of Object.values(callers))
      await calls(edge)(caller).catch((error: unknown) =>
        assert.match((error as Error).message, /^(key .* is refused|\.with: timeoutMs)/),
      );
  });
});

test("a node with the longest id takes part in calls", async () => {
  const bank = await openBank({}, { keeper });
  await bank.start(["a"], { bucket: undefined });
  bank.cluster.start("b", { join: ["a"], nodeId: texts["wide128"]! });
  await bank.until(
    "each node leads one of the keys",
    () =>
      bank.isReady("b") &&
      bank.node("b").where("keeper", "z").primary !== bank.node("b").where("keeper", "y").primary,
  );
  for (const [key, other] of ["yz", "zy"]) {
    const handle: any = bank.node("b").get("keeper", key!);
    assert.equal(await bank.time.settled(handle.ask([other, "count"])), 1);
    assert.equal(await bank.time.settled(handle.transact([other, "count"])), 2);
  }
});

test("a send from the longest key can make nested calls", async (t) => {
  const { cluster, keys } = await open(t);
  for (const key of keys) await cluster.client.get("box", "k".repeat(512)).sendAsk(key);
  await cluster.advance(1_000);
  for (const key of keys) assert.equal(await cluster.client.get("keeper", key).count(), 2);
});
