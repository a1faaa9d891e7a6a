/** Unique values as their keys are exported, restored, rewound and erased. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { LineWriter } from "../../../src/cli/state/write-lines.ts";
import { encodeValue } from "../../../src/codec/value-bytes.ts";
import { searcherOf } from "../../../src/client/searcher.ts";
import type { ImageEntry } from "../../../src/features/backup/state-entry.ts";
import { entryOf, lineOf } from "../../../src/features/backup/lines/state-lines.ts";
import { collect } from "../../support/collect.ts";
import { openBank } from "../bucket/bank.ts";
import { outcomeOf, taken, user } from "./site.ts";

async function started(options: Parameters<typeof openBank>[0] = {}) {
  const bank = await openBank({ partitionCount: 1, ...options }, { user });
  await bank.start(["a"]);
  const run = <T>(work: Promise<T>): Promise<T> => bank.time.settled(work);
  const get = (key: string) => bank.node().get<typeof user>("user", key);
  const warnings: string[] = [];
  const how = { replaceBefore: 4e12, warn: (text: string) => void warnings.push(text) };
  return {
    ...bank,
    run,
    get,
    warnings,
    take: (key: string, email: string) => run(get(key).take(email)),
    holder: (email: string) =>
      run(searcherOf<{ user: typeof user }>(bank.node().searches).holderOf("user", "email", email)),
    write: (line: string) => run(bank.node().writeState(entryOf(line), how)),
  };
}

test("claim keys go once their values are free, and never contain a value", async () => {
  const { run, get, take, time, node } = await started();
  for (const key of ["stays", "erased", "changed"]) await take(key, `${key}@secret`);
  await time.sleep(10_000);
  await run(get("erased").erase());
  await run(get("changed").take(null));
  await run(outcomeOf(get("failed").slowly({ claims: [["email", "x"]], ms: 1, fails: true })));
  await time.sleep(10_000);
  const replica = node().parts.partitions.replica(0)!;
  const names = [...replica.entityNames()].filter((name) => !name.startsWith("user/"));
  const claimKeys = names.map((name) => replica.glance(name)!);
  assert.equal(claimKeys.filter(({ dead }) => !dead).length, 1);
  assert.ok(claimKeys.every((entity) => !Buffer.from(entity.encode()).includes("secret")));
  assert.equal(node().status().timers, 0);
});

test("an import claims the values of an export, and refuses those that are held", async () => {
  const [source, target] = [await started(), await started()];
  await source.take("ann", "x");
  const lines = (await source.run(collect(source.node().exportState()))).map(lineOf);
  assert.equal(lines.length, 1);
  const line = lines[0]!;
  assert.ok(line.includes('"claims":{"email":["x"]}'));
  assert.deepEqual([await target.write(line), await target.write(line)], ["written", "same"]);
  await assert.rejects(target.write(line.replace("ann", "bob")), taken);
  await target.write('{"function":"user","key":"ann","state":{"visits":1}}');
  assert.match(target.warnings.join(), /keeps its unique values/);
  assert.equal(await target.holder("x"), "ann");
  await target.write('{"function":"user","key":"ann","state":{"visits":1},"claims":{}}');
  await target.take("bob", "x");
});

test("an import retries lines while others free their values, and reports a swap", async () => {
  const { take, write, holder } = await started();
  for (const key of "abcxy") await take(key, key);
  const send = async (_page: string, body: string) => {
    const outcomes: string[] = [];
    for (const text of body.split("\n")) outcomes.push(await outcomeOf(write(text)));
    const failed = outcomes.flatMap((code, at) => (code === "ok" ? [] : { code, line: at + 1 }));
    return { written: outcomes.length - failed.length, same: 0, later: [], failed };
  };
  const refused: number[] = [];
  const pinned = () => ({ status: () => Promise.resolve() });
  const writer = new LineWriter({
    cluster: { next: () => ({ send, pinned }), whenSaved: () => undefined } as never,
    page: "import",
    retriesTaken: true,
    refused: ({ number }) => void refused.push(number),
  });
  const moves = Object.entries({ a: "b", b: "c", c: "d", x: "y", y: "x" });
  await writer.write(
    moves.map(([key, email], at) => ({
      number: at + 1,
      text: JSON.stringify({ function: "user", key, state: { email }, claims: { email } }),
    })),
  );
  await writer.end();
  assert.deepEqual([writer.written, refused, await holder("b")], [3, [4, 5], "a"]);
});

test("a restore claims the values of its keys, from their placeholders on", async () => {
  const [source, target] = [await started(), await started()];
  for (const key of ["ann", "bob", "cy"]) await source.take(key, key);
  await source.run(source.get("bob").expire(3_600_000));
  const { id } = await source.run(source.node().backups.takeCut());
  const options = { functions: undefined, after: "", form: "images", cut: id } as const;
  const entries = (await source.run(collect(source.node().readPartition(0, options)))).flat();
  const restore = (at: number, step: "reserve" | "fill") =>
    target.run(target.node().restoreKey(entries[at] as ImageEntry, { step, backup: id }));
  await target.take("early", "cy");
  assert.equal(await restore(0, "reserve"), "written");
  assert.equal(await restore(1, "reserve"), "reserved");
  await assert.rejects(restore(2, "reserve"), taken);
  await assert.rejects(target.take("dee", "bob"), { code: "unavailable", message: /^(?!.*bob)/ });
  await restore(1, "fill");
  assert.deepEqual([await target.holder("ann"), await target.holder("bob")], ["ann", "bob"]);
});

test("a rewind takes a value back only if it is free, and a bucket keeps it", async () => {
  const { run, take, holder, time, node, stop, start } = await started();
  await take("ann", "old");
  await time.sleep(120_000);
  const then = { functionName: "user", key: "ann", time: await run(node().bucket.now()) };
  await take("ann", "new");
  await take("bob", "old");
  await assert.rejects(run(node().bucket.rewind(then)), taken);
  assert.match((await run(node().bucket.rewind(then, "copy"))).warning!, /holds none/);
  await take("bob", "other");
  await run(node().bucket.rewind(then));
  await stop(["a"]);
  await start(["b"]);
  assert.deepEqual([await holder("old"), await holder("new")], ["ann", undefined]);
  await assert.rejects(take("bob", "old"), taken);
});

test("cold keys keep their values", async () => {
  const { take, holder, time, node, until } = await started({ hasDisks: true, coldKeys: true });
  await take("ann", "x");
  await time.sleep(10_000);
  const replica = node().parts.partitions.replica(0)!;
  await until("both keys are cold", () => {
    replica.pack(Infinity, () => false);
    replica.evict(Infinity);
    return replica.memory.coldKeys === 2;
  });
  await assert.rejects(take("bob", "x"), taken);
  assert.equal(await holder("x"), "ann");
});

test("a lookup needs the grant to list its prefix", async () => {
  const { operations } = (await started()).node().parts.hooks;
  const lookUp = (prefix: string, may: "list" | "query") => () => {
    const input = encodeValue({ name: "email", value: "x", prefix });
    const call = { functionName: "user", key: "*", operation: "(holder)", input };
    operations.authorize(call, { id: "shop", grants: [{ may, keys: "shop:" }] });
  };
  lookUp("shop:", "list")();
  assert.throws(lookUp("", "list"), { code: "permission_denied" });
  assert.throws(lookUp("shop:", "query"), { code: "permission_denied" });
});
