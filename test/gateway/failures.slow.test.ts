/** An operator finds failed calls, refused sends and pending work, as far as the grants go. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { startNode, type Credentials, type Grant } from "latticework/node";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import type { FailedView } from "../../src/views/failed-work.ts";
import type { Views } from "../../src/views/views.ts";
import { bank, hostileText } from "../support/bank.ts";
import { userGrants } from "../support/user.ts";

const grants: Readonly<Record<string, readonly Grant[]>> = {
  ops: [{ may: ["observe", "operate"] }],
  reader: [{ may: ["observe", "list", "watch"] }],
  lister: [{ may: ["observe", "list"] }],
  ann: [{ may: "observe" }, { may: ["list", "watch"], keys: { prefix: "ann" } }],
  observer: [{ may: "observe" }],
};
const auth = ({ token = "" }: Credentials) => ({ id: token, grants: grants[token] ?? userGrants });
const node = await startNode({ functions: bank, auth, logger: "silent", listen: { port: 0 } });
after(() => node.leave());

await node.get("account", "ann").transfer({ to: "bob", cents: 300 });
await refusedCountIs(1);
await node.get("account", "eve/?").transfer({ to: "dan", cents: 5 });
await refusedCountIs(2);
await node.get("account", "ann").plan();
await node.get("vault", "ann").lock();
await assert.rejects(node.get("vault", "ann").check("pin-4711"));
for (const how of ["throw", "return", ...new Array<"refuse">(20).fill("refuse")] as const) {
  await assert.rejects(node.get("account", "ann").audit(how));
}

function ask(path: string, who: string, method = "GET"): Promise<Response> {
  const headers = { authorization: `Bearer ${who}` };
  return fetch(`${node.address.replace("ws:", "http:")}/admin/${path}`, { method, headers });
}

type Pages = Views & { failed: FailedView };

async function view<N extends keyof Pages>(name: N, rest = "", who = "ops"): Promise<Pages[N]> {
  const answer = await ask(name + rest, who);
  assert.equal(answer.status, 200);
  return (await answer.json()) as Pages[N];
}

async function refusedCountIs(count: number): Promise<void> {
  await until(`${count} refused`, patienceMs, async () => (await view("failed")).count === count);
}

test("refusals and errors are counted apart, and many refusals do not displace an error", async () => {
  const { handlers } = await view("failures", "/account");
  assert.deepEqual(
    handlers.map(({ handler, refusals, errors }) => [handler, refusals, errors]),
    [
      ["audit", 20, 2],
      ["deposit", 2, 0],
    ],
  );
  const { latest } = handlers[0]!;
  assert.deepEqual(
    latest.filter(({ kind }) => kind === "refusal").map(({ message }) => message),
    new Array(5).fill(hostileText),
  );
  assert.equal(
    latest.find(({ code }) => code === "handler_error")?.thrown,
    "TypeError: cannot reach postgres://[redacted]@db/audit",
  );
});

test("each grant reveals its part of keys, messages, exceptions and inputs, and no more", async () => {
  const secrets = {
    sender: "account/eve",
    target: "bob",
    message: "closed",
    input: '"300"',
    thrown: "postgres",
    hiddenMessage: "pin-4711 is wrong",
    hiddenInput: '\\"pin-4711\\"',
  };
  const paths = ["failures", "failures/account", "failed", "doctor", "timeline"];
  const seenBy = async (who: string): Promise<string[]> => {
    const all = [...paths, "inspect/account/ann", "inspect/vault/ann"];
    const texts = await Promise.all(all.map(async (path) => (await ask(path, who)).text()));
    const seen = Object.entries(secrets).filter(([, secret]) => texts.join().includes(secret));
    return seen.map(([name]) => name);
  };
  assert.deepEqual(await seenBy("observer"), []);
  assert.deepEqual(await seenBy("ann"), ["input"]);
  assert.deepEqual(await seenBy("lister"), ["sender", "target"]);
  assert.deepEqual(await seenBy("reader"), ["sender", "target", "message", "input"]);
  assert.deepEqual(await seenBy("ops"), ["sender", "target", "message", "thrown", "hiddenMessage"]);
  const { count, hiddenCount, items } = await view("failed", "", "ann");
  assert.deepEqual([count, hiddenCount, items.map(({ target }) => target)], [2, 1, ["account"]]);
});

test("the doctor names a refused send, and the cluster stays healthy", async () => {
  const finding = async (who: string) =>
    (await view("doctor", "", who)).findings.find(({ command }) => command?.[0] === "failed");
  const { isGood, what } = (await finding("ops"))!;
  assert.equal(isGood, false);
  assert.equal(
    what,
    "2 refused sends, such as account/ann → account/bob deposit was refused: closed",
  );
  assert.equal((await finding("observer"))?.what, "2 refused sends");
  const { healthy, troubles, refusedSendCount } = await view("overview");
  assert.deepEqual([healthy, troubles, refusedSendCount], [true, [], 2]);
});

test("a key shows its expiry, timers and sends", async () => {
  const work = (await view("inspect", "/account/ann", "reader")).work!;
  const [timer] = work.timers;
  assert.deepEqual([timer?.id, timer?.everyMs, timer?.input], ["interest", 9_000_000, "7"]);
  assert.ok(work.expireAt! > timer!.at);
  assert.deepEqual(
    [...work.sends, ...work.refused].map(({ target, input }) => `${target} ${input}`),
    ["vault/main 42", "account/bob 300"],
  );
  const nothing = {
    timerCount: 0,
    timers: [],
    sendCount: 0,
    sends: [],
    refusedCount: 0,
    refused: [],
    tasks: [],
  };
  assert.deepEqual((await view("inspect", "/account/nobody")).work, nothing);
});

test("requests without the grant, or with a wrong name, are refused", async () => {
  for (const [request, who, status] of [
    ["GET failures", "client", 403],
    ["GET failures/acount", "ops", 404],
    ["GET failed/acount", "ops", 404],
    ["GET failed/account/bob", "ann", 403],
    ["GET failed?limit=0", "ops", 400],
    ["GET failed?after=x", "ops", 400],
    ["GET inspect/account/bob", "ann", 403],
    ["GET inspect/vault/ann", "reader", 403],
    ["GET inspect/account", "ops", 400],
    ["GET retry-failed/account/ann?id=1-1", "ops", 405],
    ["POST retry-failed/account/ann?id=1-1", "reader", 403],
    ["POST discard/account/ann?id=1-1", "reader", 403],
    ["POST retry-failed/account/ann?id=1-1", "ops", 404],
    ["POST retry-failed/account/ann", "ops", 400],
    ["POST discard/account?id=1-1", "ops", 400],
    ["GET cancel/payout/ann?task=a2", "ops", 405],
    ["POST cancel/payout/ann?task=a2", "reader", 403],
    ["POST cancel/payout/nobody?task=a2", "ops", 404],
    ["POST cancel/payot/ann?task=a2", "ops", 404],
    ["POST cancel/payout/ann", "ops", 400],
    ["POST cancel/payout?task=a2", "ops", 400],
  ] as const) {
    const [method, path = ""] = request.split(" ");
    assert.equal((await ask(path, who, method)).status, status, `${who}: ${request}`);
  }
});

test("a refused send is sent again once, or dropped", async () => {
  const [ann, eve] = (await view("failed")).items;
  await node.get("account", "bob").reopen();
  for (const status of [200, 404]) {
    assert.equal(
      (await ask(`retry-failed/account/ann?id=${ann!.id}`, "ops", "POST")).status,
      status,
    );
  }
  const isPaid = async () => (await node.get("account", "bob").cents()) === 300;
  await until("bob has the money", patienceMs, isPaid);
  const dropped = await ask(`discard/account/eve/%3F?id=${eve!.id}`, "ops", "POST");
  assert.deepEqual(await dropped.json(), { discarded: eve!.id });
  await refusedCountIs(0);
});

test("a key shows its tasks, their errors only to operators, and one is canceled", async () => {
  const payout = node.get("payout", "ann");
  await payout.begin();
  await until("both tasks are stuck", patienceMs, () => payout.isStuck());
  const tasksFor = async (who: string) => (await view("inspect", "/payout/ann", who)).work!.tasks;
  const tasks = await tasksFor("ops");
  const wire = tasks.find(({ name }) => name === "wire")!;
  assert.deepEqual(
    tasks.map(({ id, status, step, attempt }) => [id, status, step, attempt]).sort(),
    [
      ["-w&1", "retrying", "connect", 1],
      ["a2", "waiting", "approval", undefined],
    ],
  );
  assert.match(wire.lastError!.message!, /cannot reach postgres:\/\/\[redacted\]@db/);
  const shown = (await tasksFor("reader")).find(({ name }) => name === "wire");
  assert.deepEqual(shown?.lastError, { code: "handler_error" });

  const cancel = () => ask(`cancel/payout/ann?task=${encodeURIComponent(wire.id)}`, "ops", "POST");
  assert.deepEqual(await (await cancel()).json(), { cancelled: wire.id });
  await until("its onEnd has run", patienceMs, async () => (await payout.ends()).length > 0);
  assert.deepEqual(await payout.ends(), ["-w&1 cancelled"]);
  assert.equal((await tasksFor("ops")).length, 1);
  assert.equal((await cancel()).status, 404);
});
