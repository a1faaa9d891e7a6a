/** `migrate`, `each` and `state delete` against real nodes. */
import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";
import { crdt, defineFunction } from "latticework";
import { startNode, tokenAuth } from "latticework/node";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { CliProcess, runCli } from "./cli-process.ts";

const first = defineFunction({
  state: { euros: crdt.counter() },
  handlers: { add: (ctx, euros: number) => ctx.state.euros.add(euros) },
  queries: { euros: (ctx) => ctx.state.euros.value },
});
const second = defineFunction({
  version: 2,
  state: { euros: crdt.counter(), cents: crdt.register(0) },
  migrate({ euros, cents }) {
    if (euros.value < 0) throw new Error("in \u001B[31mdebt");
    cents.set(euros.value * 100);
  },
  handlers: {},
});
const keys = Array.from({ length: 20 }, (_, n) => `k${n}`);
const options = {
  functions: { account: first },
  logger: "silent",
  listen: { port: 0 },
  partitions: 16,
} as const;

async function start(t: TestContext, more: { auth?: ReturnType<typeof tokenAuth> } = {}) {
  const node = await startNode({ ...options, ...more });
  t.after(() => node.leave());
  for (const key of keys) await node.get("account", key).add(1);
  const words = (command: string) => [...command.split(" "), "--node", node.address];
  const run = async (command: string, token = ""): Promise<string> => {
    const { how, stdout, stderr } = await runCli(words(command), {
      env: { LATTICEWORK_TOKEN: token },
    });
    return `${how}: ${stdout}${stderr}`;
  };
  const euros = () => Promise.all(keys.map((key) => node.get("account", key).euros()));
  return { node, words, run, euros };
}

test("old fields must stay while a key fails or a node runs older code", async (t) => {
  const { node, run } = await start(t);
  await node.get("account", "k1").add(-5);
  await node.reload({ account: second as never });
  assert.match(
    await run("migrate account --dry-run"),
    /^1: 19 keys .* would be.*\n +version 1: 20 /,
  );
  assert.match(
    await run("migrate account"),
    /^1: 19 keys .*version 1: 1 key.*version 2: 19 keys.*k1: Error: in \\u001b\[31mdebt\nKeep the old/s,
  );
  assert.match(await run("state delete account/k1 --yes"), /^0: 1 key of account \(k1\) deleted/);
  assert.match(await run("migrate account --prefix k2"), /^0: .*Keep the old/s);
  const older = await startNode({ ...options, join: [node.address] });
  t.after(() => older.leave());
  assert.match(await run("migrate account"), /^5: .*Keep the old.*ran older code/s);
  await older.reload({ account: second as never });
  assert.match(await run("migrate account"), /^0: 0 keys .*version 2: 19 keys\nAll keys are up/s);
});

test("old fields must stay if the code was rolled back while the job ran", async (t) => {
  const { node, words, run } = await start(t);
  let migrationCount = 0;
  const { state } = second;
  const migrate = () => void (migrationCount += 1);
  const counted = defineFunction({ version: 2, state, migrate, handlers: {} });
  await node.reload({ account: counted as never });
  const job = new CliProcess(words("migrate account --rate 10"));
  await until("the job has begun", patienceMs, () => migrationCount > 0);
  job.signal("SIGSTOP");
  await node.reload({ account: first });
  await node.reload({ account: counted as never });
  job.signal("SIGCONT");
  const { how, stdout } = await job.ended;
  assert.match(`${how}: ${stdout}`, /^5: .*Keep the old.*rolled back meanwhile/s);
  assert.match(await run("migrate account"), /^0: .*All keys are up/s);
});

test("an interrupted job is resumed, but only with its own id, input and keys", async (t) => {
  const { node, words, run, euros } = await start(t);
  const slow = new CliProcess(words("each account add 10 --rate 0.001"));
  const [resume] = await slow.said(/--resume \S+/);
  await until("a key is done", patienceMs, async () => (await euros()).includes(11));
  slow.signal("SIGINT");
  assert.equal((await slow.ended).how, 1);
  assert.match(slow.output, /not finished: interrupted/);
  for (const key of keys) await node.get("account", `new-${key}`).add(1);
  assert.match(await run("each account add 10"), new RegExp(`^1: .*not finished.*${resume};`));
  assert.match(await run(`each account add 20 ${resume}`), /^1: .*another job/);
  assert.match(await run(`each account add 10 ${resume}`), /^0: .*has run on 20 keys/s);
  assert.deepEqual(new Set(await euros()), new Set([11]));
  assert.match(await run("each account add 10"), /^0: .*has run on 40 keys/s);
});

test("a job is not resumed in a restored cluster, which cannot tell its keys from later ones", async (t) => {
  const { node, run } = await start(t);
  const [resume] = /--resume \S+/.exec(await run("each account add 10"))!;
  await node.get("account", "later").add(1);
  const folder = mkdtempSync(path.join(tmpdir(), "jobs-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const backup = path.join(folder, "backup");
  await runCli(["state", "backup", backup, "--node", node.address]);
  await using restored = await startNode(options);
  const there = (...words: string[]) => runCli([...words, "--node", restored.address]);
  await there("state", "restore", backup);
  const { how, stderr } = await there("each", "account", "add", "10", ...resume.split(" "));
  assert.match(`${how}: ${stderr}`, /^1: .*not part of a backup.*start a new job/);
  const asJson = await there("each", "account", "add", "10", ...resume.split(" "), "--json");
  const { error } = JSON.parse(asJson.stderr) as { error: unknown };
  assert.deepEqual(
    [asJson.how, asJson.stdout, error],
    [1, "", { code: "failed", message: stderr.trimEnd() }],
  );
  assert.deepEqual(await restored.queryMany("account", ["k0", "later"], "euros"), [11, 1]);
});

test("mistakes are refused, and change nothing", async (t) => {
  const { run, euros } = await start(t);
  assert.match(await run("migrate acount"), /^1: .*did you mean 'account'/);
  assert.match(await run("each account euros"), /^1: .*not a handler/);
  assert.match(await run("state delete account --prefix= --yes"), /^2: .*empty/);
  assert.match(await run("state delete acount --prefix k --yes"), /^1: .*no function/);
  assert.match(await run("state delete account --prefix k1"), /^2: .*deletes 11 keys.*--yes/);
  assert.deepEqual(new Set(await euros()), new Set([1]));
});

test("a job deletes all keys only of a removed function", async (t) => {
  const { node, run, euros } = await start(t);
  const post = async (page: string, input: object): Promise<string> => {
    const url = `${node.address.replace("ws", "http")}/admin/${page}`;
    const body = JSON.stringify(input);
    const headers = { "content-type": "application/json" };
    return (await fetch(url, { method: "POST", headers, body })).text();
  };
  const plan = (functionName: string) => post("job", { action: "delete", functionName });
  assert.match(await plan("account"), /still defined/);
  assert.match(await plan("latticework.claim"), /the cluster's own keys/);
  await node.reload({ accounts: first } as never);
  const other = node.get("accounts" as "account", "k1");
  await other.add(1);
  // The commands of earlier releases delete key by key.
  assert.match(await post("import?delete", { function: "account", key: "k0" }), /"written": ?1/);
  const output = await run("state delete account --yes --json");
  assert.deepEqual(JSON.parse(output.replace("0: ", "")), { function: "account", deleted: 19 });
  assert.equal(await other.euros(), 1);
  await node.reload({ account: first });
  assert.deepEqual(new Set(await euros()), new Set([0]));
});

test("a job needs the grant operate, and a handler also call for its prefix", async (t) => {
  const [user, operator] = ["u".repeat(32), "o".repeat(32)];
  const auth = tokenAuth([
    { sha256: hash("sha256", user), id: "ann", grants: [{ may: ["observe", "call"] }] },
    {
      sha256: hash("sha256", operator),
      id: "bob",
      grants: [{ may: ["observe", "operate", "call"], keys: { prefix: "k1" } }],
    },
  ]);
  const { run } = await start(t, { auth });
  assert.match(await run("state delete account/k1 --yes", user), /^4: .*may not operate/);
  assert.match(await run("each account add 1", operator), /^4: .*may not call/);
  assert.match(await run("each account add 1 --prefix k1", operator), /^0: .*on 11 keys/s);
});
