/** An operator follows a refused transfer from `doctor` to its redelivery. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { startNode } from "latticework/node";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import type { FailedView } from "../../src/views/failed-work.ts";
import type { SweepProgress } from "../../src/views/task-views.ts";
import { bank } from "../support/bank.ts";
import { runCli } from "./cli-process.ts";

const node = await startNode({ functions: bank, logger: "silent", listen: { port: 0 } });
after(() => node.leave());
const ann = node.get("account", "ann's $(key)");
await ann.transfer({ to: "bob", cents: 300 });
await refusedCountIs(1);

function cli(...words: readonly string[]) {
  return runCli([...words, "--node", node.address]);
}

async function refusedCountIs(count: number): Promise<void> {
  await until(`${count} refused`, patienceMs, () => node.failedSends().length === count);
}

test("the doctor names the transfer, and each command leads to the next on the same cluster", async () => {
  const doctor = await cli("doctor");
  assert.match(doctor.stdout, /✖ 1 refused send: .* → account\/bob deposit was refused: closed/);
  assert.ok(doctor.stdout.includes(`latticework failed --node ${node.address}`));
  const status = await cli("status");
  assert.ok(status.stderr.includes(`latticework failed --node ${node.address}`), status.stderr);
  const { sender, id } = node.failedSends()[0]!;
  const retry = String.raw`latticework failed 'account/ann'\''s $(key)' --id ${id} --retry`;
  for (const { stderr } of [await cli("failed"), await cli("inspect", sender)])
    assert.ok(stderr.includes(retry), stderr);
});

test("a message stays one line of text in the terminal", async () => {
  await assert.rejects(ann.audit("refuse"));
  await assert.rejects(ann.audit("throw"));
  const { stdout } = await cli("failures");
  assert.match(stdout, /account +audit +1 +1\n/);
  assert.match(stdout, /error +handler_error +TypeError: cannot reach/);
  assert.ok(stdout.includes(String.raw`<img src=x>\u001b[2J\nsecond line`), stdout);
});

test("a key is inspected", async () => {
  await ann.plan();
  const { stdout } = await cli("inspect", "account/ann's $(key)");
  assert.match(stdout, /^Expires at .*1 timer\n.*interest +deposit .* 9000 s +7\n/s);
  assert.match(stdout, /1 pending send\n.*vault\/main +wait +42\n\n1 refused send\n/s);
});

test("a timer and a pending send are dropped by the ids that inspect shows", async () => {
  const name = "account/ann's $(key)";
  const [, id] = /(\S+) +vault\/main/.exec((await cli("inspect", name)).stdout)!;
  assert.equal((await cli("discard", name, id!, "--yes")).how, 0);
  assert.equal((await cli("cancel", name, "--timer", "interest", "--yes")).how, 0);
  assert.match((await cli("inspect", name)).stdout, /No timers.*No pending sends.*1 refused/s);
});

test("one send is retried by its id, and never all by leaving the id out", async () => {
  const { sender, id } = node.failedSends()[0]!;
  const bob = node.get("account", "bob");
  await bob.reopen();
  assert.equal((await cli("failed", sender, "--retry")).how, 2);
  assert.equal((await cli("failed", sender, "--id", id, "--retry")).how, 0);
  await until("bob has the money", patienceMs, async () => (await bob.cents()) === 300);
});

test("many sends are retried and discarded, but only with --yes", async () => {
  const count = 501;
  const senders = Array.from({ length: count }, (_, index) => node.get("account", `${index}`));
  await Promise.all(senders.map((sender) => sender.transfer({ to: "dan", cents: 1 })));
  await refusedCountIs(count);
  const again = await cli("failed", "--retry", "--all", "--json");
  assert.deepEqual([again.how, (JSON.parse(again.stdout) as SweepProgress).count], [0, count]);
  await refusedCountIs(count);
  assert.equal((await cli("failed", "", "--discard", "--all", "--yes")).how, 2);
  assert.equal((await cli("failed", "account", "--discard", "--all")).how, 2);
  const pending = ["discard", "account/0", "--to", "account"];
  assert.equal((await cli(...pending)).how, 2);
  assert.equal((await cli(...pending, "an-id", "--yes")).how, 2);
  assert.match((await cli(...pending, "--yes", "--json")).stdout, /"count": ?0/);
  assert.equal(node.failedSends().length, count);
  assert.equal((await cli("failed", "account", "--discard", "--all", "--yes")).how, 0);
  assert.deepEqual(node.failedSends(), []);
});

test("a stuck task is found, and canceled only with --yes", async () => {
  const payout = node.get("payout", "ann");
  await payout.begin();
  await until("both tasks are stuck", patienceMs, () => payout.isStuck());
  const { stdout } = await cli("inspect", "payout/ann");
  assert.match(stdout, /2 tasks\n/);
  assert.match(
    stdout,
    /-w&1 +wire .* retrying +connect +1 .* handler_error: cannot reach .*\\nsecond line/,
  );
  assert.equal((await cli("cancel", "payout/ann", "--yes")).how, 2);
  assert.equal((await cli("cancel", "payout/ann", "--task", "-w&1")).how, 2);
  const unknown = await cli("cancel", "payout/ann", "--task", "other", "--yes");
  assert.match(unknown.stderr, /payout\/ann has no task .other./);
  assert.equal((await cli("cancel", "payout/ann", "--task", "-w&1", "--yes")).how, 0);
  assert.equal((await cli("cancel", "payout/ann", "--task", "a2", "--force", "--yes")).how, 0);
  assert.match((await cli("inspect", "payout/ann")).stdout, /No tasks/);
  await until("its onEnd has run", patienceMs, async () => (await payout.ends()).length > 0);
  assert.deepEqual(await payout.ends(), ["-w&1 cancelled"]);
});

test("failed work is paged, retried by its id, and discarded only with --yes", async () => {
  await cli("failed", "--discard", "--all", "--yes");
  for (const to of ["gus", "hal"]) await ann.transfer({ to, cents: 3 });
  await refusedCountIs(2);
  const first = await cli("failed", "--limit", "1");
  assert.match(
    first.stdout,
    /^2 failed calls\n.*\n.* send .*deposit 3 +failed_precondition: closed\n$/,
  );
  const second = await cli("failed", "--after", /--after (\S+)/.exec(first.stderr)![1]!, "--json");
  const [item, ...others] = (JSON.parse(second.stdout) as FailedView).items;
  assert.deepEqual(others, []);
  await node.get("account", item!.target!.slice("account/".length)).reopen();
  const retry = () => cli("failed", item!.key, "--id", item!.id, "--retry");
  assert.equal((await retry()).stdout, "retried 1 of 1 item\n");
  assert.equal((await retry()).how, 1);
  for (const words of [["--all"], ["--yes"], ["--all", "--yes", "--kind", ""]])
    assert.equal((await cli("failed", "--discard", ...words)).how, 2);
  const { stdout } = await cli("failed", "--kind", "send", "--discard", "--all", "--yes");
  assert.equal(stdout, "discarded 1 of 1 item\n");
});
