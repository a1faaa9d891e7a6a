/** The columns of the table: every way in which a handler can begin. */
import assert from "node:assert/strict";
import type { Stage } from "./stage.ts";

/** Begins `work` on the workers with these keys, all of which start with `prefix`. */
type Beginning = (stage: Stage, keys: readonly string[], prefix: string) => Promise<unknown>;

/** How often a caller outside the cluster tries, as a user, a provider or an operator would. */
const attemptsMax = 20;

export const beginnings = {
  "a client's call": forEachKey(({ cluster, reason }, key) => {
    const worker = cluster.client.get("worker", key);
    if (reason.callersRepeat !== true) return worker.work();
    return repeat(cluster, () => worker.with({ idempotencyKey: key }).work());
  }),
  "a send": forEachKey(({ cluster }, key) => cluster.client.get("desk", key).send(key)),
  "an event": forEachKey(({ cluster }, key) => cluster.client.get("desk", key).emit(key)),
  "a timer": forEachKey(({ cluster }, key) => cluster.client.get("worker", key).schedule()),
  onExpire: forEachKey(({ cluster }, key) => cluster.client.get("worker", key).expire()),
  async whileConnected({ cluster }, keys) {
    const client = await cluster.connect({ auth: "operator" });
    await Promise.all(keys.map((key) => client.get("worker", key).attend()));
    await client.close();
  },
  "a task's call": forEachKey(({ cluster }, key) => cluster.client.get("worker", key).startCall()),
  onEnd: forEachKey(({ cluster }, key) => cluster.client.get("worker", key).startNothing()),
  /** Makes the requests of `latticework each`, and resumes the job where it fails. */
  async each(stage, keys, prefix) {
    const { cluster } = stage;
    await Promise.all(keys.map((key) => cluster.client.get("worker", key).create()));
    const job = { action: "call", functionName: "worker", handler: "work", prefix };
    const ask = async <T>(path: string, fields = {}): Promise<T> =>
      JSON.parse(await post(stage, path, JSON.stringify({ ...job, ...fields }))) as T;
    const plan = await ask<{ id: string; startedAt: number; partitions: number[] }>("admin/job");
    await ask("admin/job/list", { id: plan.id });
    const step = async (partition: number): Promise<void> => {
      const fields = { id: plan.id, since: plan.startedAt, partition, limit: 1_000 };
      const { failures, next } = await ask<Record<string, unknown>>("admin/job/step", fields);
      assert.deepEqual({ failures, next }, { failures: [], next: null });
    };
    await Promise.all(plan.partitions.map((partition) => repeat(cluster, () => step(partition))));
  },
  "a webhook": forEachKey((stage, key) =>
    repeat(stage.cluster, () => post(stage, "webhooks/hook", key)),
  ),
  async "a source"({ cluster, orders }, keys) {
    orders.messages.push(...keys);
    await cluster.client.get("source", "0").start();
  },
} satisfies Record<string, Beginning>;

export type BeginningName = keyof typeof beginnings;

function forEachKey(begin: (stage: Stage, key: string) => Promise<unknown>): Beginning {
  return (stage, keys) => Promise.all(keys.map((key) => begin(stage, key)));
}

async function repeat(cluster: Stage["cluster"], attempt: () => Promise<unknown>) {
  for (let count = 1; count < attemptsMax; count++) {
    try {
      return await attempt();
    } catch {
      await cluster.advance(1_000);
    }
  }
  return attempt();
}

/** Posts to a simulated node that stays up, and returns the body of its answer. */
async function post({ cluster, others }: Stage, path: string, body: string): Promise<string> {
  const headers = { "content-type": "application/json", authorization: "Bearer operator" };
  const request = new Request(`http://localhost/${path}`, { method: "POST", headers, body });
  // By itself, `fetch` lets time pass no faster than real time.
  const response = await cluster.time.settled(cluster.node(others[0]!).fetch(request));
  const text = await response.text();
  assert.ok(response.ok, text);
  return text;
}
