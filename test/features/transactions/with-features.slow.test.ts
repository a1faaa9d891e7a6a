/** `transaction` together with schemas, claims, tags, sends and sessions, and at its limits. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { z } from "zod";
import { crdt, defineFunction, handler, internal, transaction } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { limits } from "../../../src/model/limits.ts";
import { slowTest } from "../../support/is-thorough.ts";
import { openWallets, outcomeOf, payment, teller, wallet } from "./wallets.ts";

const effects: string[] = [];
const user = defineFunction({
  state: { text: crdt.register("") },
  queries: {
    text: (ctx) => ctx.state.text.value,
    own: transaction((ctx): Promise<string[]> => ctx.queryMany(user, [ctx.key], "text")),
    textOf: (ctx, key: string): Promise<string> => ctx.get(user, key).text(),
    ownThrough: transaction((ctx, key: string): Promise<string> =>
      ctx.get(user, key).textOf(ctx.key),
    ),
  },
  onExpire: (ctx) => ctx.send(wallet, "expired").add(1),
  handlers: {
    write: (ctx, text: string) => ctx.state.text.set(text),
    rereadThrough: transaction((ctx, key: string): Promise<string> =>
      ctx.get(user, key).textOf(ctx.key),
    ),
    take: (ctx, name: string) => ctx.claim("name", name),
    greet: (ctx) => ctx.afterCommit(() => void effects.push(ctx.key)),
    fill: (ctx) => ctx.state.text.set("x".repeat(1_000_000)),
    tip: (ctx, key: string) => ctx.transact(wallet, key).state.balance.add(1),
    collect: transaction(async (ctx, key: string) => {
      await ctx.get(wallet, "far").add(-1);
      const { balance } = ctx.transact(wallet, "{t}jar").state;
      const before = balance.value;
      await ctx.get(wallet, key).plainly({ key, waitMs: 5 });
      balance.add(before);
    }),
    wrapped: (ctx) => transaction((_: unknown) => 1)(ctx),
    inline: async () => typeof (await Promise.resolve(transaction(() => 1))),
    reread: transaction((ctx): Promise<string[]> => ctx.queryMany(user, [ctx.key], "text")),
    plan: (ctx) => ctx.schedule("refund", { inMs: 0 }),
    refund: transaction((ctx) => ctx.get(wallet, "b").plainly({ key: "b", ends: "refusing" })),
    expire: (ctx) => ctx.expireIn(50),
    check: (ctx) => ctx.state.text.value !== "" || ctx.fail("not_found", "empty"),
    async regret(ctx, name: string) {
      await ctx.claim("name", name);
      ctx.fail("not_found", "no");
    },
    pause: (ctx) => ctx.sleep(100),
    order(ctx) {
      for (let at = 0; at < 20; at++) ctx.send(teller, "t").spread(["a", "b"]);
    },
  },
});
const steps = z.array(z.string());
const script = defineFunction({
  handlers: {
    run: transaction(
      handler(steps, async (ctx, lines) => {
        for (const [verb, key = "", input = ""] of lines.map((line) => line.split(" "))) {
          if (verb === "refuse") ctx.fail("failed_precondition", "on purpose");
          else if (verb === "try")
            await (async () => ctx.get(user, key).regret(input))().catch(() => 0);
          else if (verb === "hurry") await ctx.get(user, key).with({ timeoutMs: 20 }).pause();
          else await ctx.get(user, key)[verb as "take"](input);
        }
      }),
    ),
    hidden: internal(transaction(handler(steps, (_, lines) => lines.length))),
  },
});

async function open(nodes = 3) {
  const cluster = await createTestCluster({
    functions: { user, script, wallet, teller },
    nodes,
    partitions: 8,
  });
  return {
    cluster,
    client: cluster.client,
    run: (...lines: string[]) => cluster.client.get("script", "s").run(lines),
  };
}

test("a transaction keeps its schema, its types and `internal`", async () => {
  const { client, cluster } = await open(1);
  // @ts-expect-error -- the schema takes strings
  await assert.rejects(client.get("script", "s").run([1]), { code: "invalid_argument" });
  const hidden = Reflect.get(client.get("script", "s"), "hidden") as () => Promise<unknown>;
  await assert.rejects(async () => hidden(), { code: "not_found" });
  assert.equal((await cluster.nodes[0]!.get("script", "s").hidden([""])) satisfies number, 1);
});

test("a misplaced transaction fails instead of running unprotected, or not at all", async () => {
  const ann = (await open(1)).client.get("user", "ann");
  await assert.rejects(ann.wrapped(), /must wrap a whole handler/);
  await assert.rejects(ann.inline(), /must wrap a whole handler/);
  const tasks = { pay: transaction(() => Promise.resolve()) };
  assert.throws(
    () => defineFunction({ state: {}, handlers: {}, tasks }),
    /must wrap a whole handler/,
  );
});

test("queryMany does not show a transaction its own key without its changes", async () => {
  const ann = (await open(1)).client.get("user", "ann");
  assert.deepEqual(await ann.own(), [""]);
  await assert.rejects(ann.reread(), /wait for itself/);
});

test("a transaction that a query begins can read that query's key again, also while it is written", async () => {
  const ann = (await open()).client.get("user", "ann");
  await ann.write("Ann");
  const others = ["b", "c", "d", "e", "f"];
  const texts = others.map(
    async (key) => (await Promise.all([ann.ownThrough(key), ann.write("Ann")]))[0],
  );
  assert.deepEqual(new Set(await Promise.all(texts)), new Set(["Ann"]));
  await assert.rejects(
    ann.rereadThrough("b"),
    /pass what the call needs from that key in its input/,
  );
});

test("a timer's transaction is kept as failed if a handler that it calls refuses", async () => {
  const { client, cluster } = await open(1);
  await client.get("user", "ann").plan();
  await cluster.advance(1_000);
  assert.equal(cluster.nodes[0]!.failedSends().length, 1);
});

test("claims commit with their transaction, and two of its keys cannot hold one value", async () => {
  const { run, client } = await open();
  await assert.rejects(run("take ann x", "refuse"), /on purpose/);
  await assert.rejects(run("take ann x", "take bob x"), { code: "already_exists" });
  // The claim key still points to ann, which this transaction has locked.
  await run("take ann y", "take bob x");
  assert.equal(await client.holderOf("user", "name", "x"), "bob");
});

for (const nodes of [1, 3]) {
  test(`crossed claims have one winner, and a refused call keeps none, on ${nodes} node(s)`, async () => {
    const { run } = await open(nodes);
    const both = [run("take a v", "pause a", "take b w"), run("take c w", "pause c", "take d v")];
    assert.deepEqual((await Promise.all(both.map(outcomeOf))).sort(), ["already_exists", "ok"]);
    await run("try e x", "take f x");
  });

  test(`a caught bad key and a call's own timeout fail the transaction, on ${nodes} node(s)`, async () => {
    const { run } = await open(nodes);
    await assert.rejects(run("try"), { code: "invalid_argument" });
    for (const key of "abcd")
      await assert.rejects(run("expire e", `hurry ${key}`), {
        code: "deadline_exceeded",
        message: /pause/,
        indeterminate: false,
      });
  });

  test(`afterCommit waits for the whole transaction, on ${nodes} node(s)`, async () => {
    const { run } = await open(nodes);
    await assert.rejects(run("greet ann", "refuse"), /on purpose/);
    await run("greet bob", "greet cy");
    await run("pause a");
    assert.deepEqual(effects.splice(0).sort(), ["bob", "cy"]);
  });

  test(`ctx.transact joins a transaction, and waits for its keys, on ${nodes} node(s)`, async () => {
    const { run, client } = await open(nodes);
    const jar = client.get("wallet", "{t}jar");
    await assert.rejects(run("tip {t}ann {t}jar", "refuse"), /on purpose/);
    await Promise.all([
      jar.plainly({ key: "", add: 10, waitMs: 500 }),
      run("tip {t}ann {t}jar", "tip {t}bob {t}jar"),
      run("tip {t}bob {t}jar", "tip {t}ann {t}jar"),
    ]);
    assert.equal(await jar.balance(), 14);
  });

  test(`ctx.transact may await within a transaction, on ${nodes} node(s)`, async () => {
    const { run, client, cluster } = await open(nodes);
    await Promise.all([
      client.get("wallet", "{t}jar").plainly({ key: "", add: 1, waitMs: 500 }),
      cluster
        .advance(100)
        .then(() =>
          Promise.all(
            ["a", "b", "c"].flatMap((key) => [
              run(`collect {t}${key} ${key}`),
              client.get("user", `{t}${key}${key}`).collect(key),
            ]),
          ),
        ),
    ]);
    await assert.rejects(client.get("user", "{t}a").collect("{t}jar"), /choose one/);
    assert.deepEqual(await client.get("teller", "t").audit(["{t}jar", "far"]), [64, -6]);
    await cluster.settled();
  });

  test(`a transaction can write 8 MiB and no more, on ${nodes} node(s)`, async () => {
    const { run } = await open(nodes);
    const fill = (length: number) => run(...Array.from({ length }, (_, at) => `fill k${at}`));
    await assert.rejects(fill(9), { code: "too_large" });
    await fill(8);
  });
}

test("a key does not expire under a lock, and runs onExpire once afterwards", async () => {
  const { run, client, cluster } = await open();
  await client.get("user", "ann").expire();
  await run("fill ann", "pause ann", "check ann");
  await assert.rejects(run("check ann"), /empty/);
  await cluster.settled();
  assert.equal(await client.get("wallet", "expired").balance(), 1);
});

test("sends begin transactions without state, once each through a crash", async () => {
  const { client, cluster } = await open();
  await client.get("user", "ann").order();
  await cluster.advance(30);
  cluster.crash(cluster.primaryOf("teller", "t"));
  await cluster.settled();
  assert.deepEqual(await client.get("teller", "t").audit(["a", "b"]), [20, 20]);
});

test("a session reads the other keys of its transaction from any copy", async () => {
  const { cluster, spread } = await openWallets({ nodes: 3 });
  const [from, to] = spread as [string, string];
  const session = await cluster.connect({ session: true });
  for (let count = 1; count <= 10; count++) {
    await session.get("wallet", from).atomically(payment(from, to));
    assert.equal(await session.get("wallet", to).with({ readFrom: "any" }).balance(), count);
  }
});

slowTest("a transaction can call 10,000 keys and no more", async () => {
  const { teller: main, balances } = await openWallets();
  const keys = Array.from({ length: limits.calledKeysMax }, (_, at) => `k${at}`);
  await main.spread(keys);
  assert.deepEqual(await balances([keys[0]!, keys.at(-1)!]), [1, 1]);
  await assert.rejects(main.audit([...keys, "more"]), { code: "too_large" });
});
