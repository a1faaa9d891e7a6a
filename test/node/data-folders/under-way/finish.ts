/** Opens a sample of work under way, and lets all that work end. */
import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import type { TestContext } from "node:test";
import { pathToFileURL } from "node:url";
import { launchInspectable } from "../../../../scripts/cluster/launch-inspectable.ts";
import { patienceMs } from "../../../../scripts/cluster/patience.ts";
import { until } from "../../../../scripts/cluster/until.ts";
import type { LatticeNode } from "../../../../src/node/lattice-node.ts";
import { whyBusy, whyUnsettled } from "../../../../src/testing/why-busy.ts";
import type { FailedView } from "../../../../src/views/failed-work.ts";
import { runCli } from "../../../cli/cli-process.ts";
import { secret } from "../../../features/bucket/samples/functions.ts";
import { copySample } from "../copy-sample.ts";
import { partitionCount } from "../functions.ts";
import {
  failedWork,
  functionsOf,
  laterMs,
  transactions,
  wordsOf,
  type Known,
} from "./functions.ts";

/** The entries of each order and of its account, by their key. */
export type Effects = Record<string, { order: readonly string[]; account: readonly string[] }>;

/**
 * Starts a cluster on a copy of a sample, at a time when its timers are due and its calls are remembered.
 * @param form a folder of the sample: data folders with their bucket if any, a bucket alone, or a backup
 */
export async function open(t: TestContext, sample: string, form: string, writtenAt: number) {
  const folder = await mkdtemp(path.join(tmpdir(), "under-way-"));
  const nodes: LatticeNode[] = [];
  t.after(async () => {
    await Promise.all(nodes.map((node) => node.leave()));
    await rm(folder, { recursive: true });
  });
  await copySample(path.join(import.meta.dirname, sample, form), folder);
  const [now, shiftMs] = [Date.now.bind(Date), writtenAt + 2 * laterMs - Date.now()];
  t.mock.method(Date, "now", () => now() + shiftMs);

  const hasFolders = !/backup|bucket/.test(form);
  const urlOf = (name: string) => pathToFileURL(path.join(folder, name)).href;
  for (const id of hasFolders ? ["a", "b"] : ["c"]) {
    const options = {
      ...({ secret, listen: { port: 0 }, logger: "silent" } as const),
      functions: functionsOf(() => undefined),
      join: nodes.map(({ identity }) => identity.address),
      ...(hasFolders && { dataDir: path.join(folder, id) }),
      ...(hasFolders && sample.endsWith("-bucket") && { bucket: urlOf("bucket") }),
      ...(form.endsWith("bucket") && { from: urlOf(".") }),
    };
    nodes.push(await launchInspectable(options, { ways: new Map(), partitionCount }));
  }
  if (form === "backup") await run(nodes, "state", "restore", folder);
  if (!hasFolders) await run(nodes, "resume");
  await until("the cluster is whole", patienceMs, () => whyUnsettled(nodes) === undefined);
  return nodes;
}

/** Repeats the calls that have an idempotency key, retries failed work, and returns the effects of all work. */
export async function finish(nodes: readonly LatticeNode[]): Promise<Effects> {
  const patient = { timeoutMs: patienceMs };
  const order = (key: string) => nodes[0]!.get<Known["order"]>("order", key).with(patient);
  const account = (key: string) => nodes[0]!.get<Known["account"]>("account", key).with(patient);
  const repeating = (key: string) => order(key).with({ idempotencyKey: "first" });

  for (const key of transactions.decided) {
    assert.equal((await account(key).entries()).length, 4, key);
    await assert.rejects(account("rival").take(key), { code: "already_exists" });
  }
  for (const key of transactions.prepared) assert.deepEqual(await account(key).entries(), [], key);
  await assert.rejects(account("rival").take("held"), { code: "already_exists" });
  const answers = new Map<string, string>();
  for (const key of Object.values(transactions).flat())
    answers.set(key, await repeating(key).enroll());
  for (const key of ["answered call", "unanswered call"])
    answers.set(key, await repeating(key).place("one"));
  assert.equal(await order("waiting task").notify(), true);
  await until("the failed work is listed", patienceMs, async () => {
    const { count } = JSON.parse(await run(nodes, "failed", "--json")) as FailedView;
    return count >= failedWork.length;
  });
  assert.match(await run(nodes, "failed", "--retry", "--all"), /retried 4 of 4/);

  for (const [key, { length }] of Object.entries(wordsOf)) {
    await until(`the ${key} ends`, patienceMs, async () => {
      const [entries, tasks] = [await order(key).entries(), await order(key).tasks()];
      return entries.length >= length && tasks.length === 0;
    });
  }
  await until("nothing is left that could run again", patienceMs, () => {
    const statuses = nodes.map((node) => node.status());
    return !statuses.some((it) => it.outboxDepth + it.timers > 0) && whyBusy(nodes) === undefined;
  });
  const effects: Effects = {};
  for (const key of Object.keys(wordsOf))
    effects[key] = { order: await order(key).entries(), account: await account(key).entries() };
  for (const [key, id] of answers) assert.equal(id, effects[key]!.order[0]!.split(" ")[1], key);
  return effects;
}

async function run([node]: readonly LatticeNode[], ...words: string[]): Promise<string> {
  const { how, stdout, stderr } = await runCli([...words, "--node", node!.identity.address]);
  assert.equal(how, 0, stderr);
  return stdout;
}
