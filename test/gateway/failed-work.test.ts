/** Failed work of every kind stands in one list, and is retried and discarded in one way. */
import assert from "node:assert/strict";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { defineSink } from "../../src/connectors/sink.ts";
import { defineFunction, event, on } from "../../src/entry/main.ts";
import { answerAdmin } from "../../src/gateway/admin/admin-route.ts";
import type { AdmittedRequest } from "../../src/gateway/authorization.ts";
import type { Principal } from "../../src/model/principal.ts";
import { anybody } from "../../src/runtime/clients/access.ts";
import {
  failedKinds,
  failedNotes,
  gapNotes,
  type FailedItem,
  type FailedView,
} from "../../src/views/failed-work.ts";
import type { SweepProgress } from "../../src/views/task-views.ts";
import { VirtualCluster } from "../node/support/virtual-cluster.ts";

const keys = ["a&b=/%", "z"];

/** Starts a cluster in which each of `keys` has failed once in each way. */
async function broken() {
  const world = { isDown: true, done: [] as string[] };
  const work = (kind: string): void => {
    if (world.isDown) throw new Error("down");
    world.done.push(kind);
  };
  const publish = ({ key }: { key: string }) => {
    if (key === "gone") throw Object.assign(new Error("gone"), { retryAfterMs: Infinity });
    if (!world.isDown) work("message");
    return Promise.resolve(world.isDown ? { rejected: "down" } : undefined);
  };
  const hook = defineSink({ to: { publish } });
  const order = defineFunction({
    state: {},
    events: { placed: event<string>() },
    tasks: { pay: (task) => task.step("charge", () => work("task"), { attempts: 1 }) },
    handlers: {
      run: (_, kind: string) => work(kind),
      place(ctx): void {
        // This send differs from the timer's call in nothing but how it was made.
        ctx.send(order, ctx.key).run("send");
        ctx.schedule("run", { inMs: 100 }, "timer");
        ctx.emit("placed", "event");
        ctx.start("pay", null);
        ctx.send(hook, ctx.key).put(1);
      },
    },
  });
  const ledger = defineFunction({
    state: {},
    follows: [on(order.events.placed, () => "main", "book")],
    handlers: { book: (_, kind: string) => work(kind) },
  });
  const cluster = new VirtualCluster();
  const functions = { order, ledger, hook };
  await cluster.form(["a", "b", "c"], { functions, partitionCount: 8 });
  const node = cluster.node("a");
  const place = async (some: readonly string[]): Promise<void> => {
    await cluster.settled(
      Promise.all(some.map((key) => node.get<typeof order>("order", key).place())),
    );
    await cluster.sleep(3_000);
  };
  await place(keys);
  const ask = async (method: string, path: string[], query: string, principal = anybody) => {
    const request = { http: { method }, path, query, principal } as unknown as AdmittedRequest;
    const { body } = await answerAdmin(node, request);
    return typeof body === "string" ? body : text(body as AsyncIterable<string>);
  };
  const list = async (query = "", principal?: Principal) =>
    JSON.parse(await cluster.settled(ask("GET", ["failed"], query, principal))) as FailedView;
  const act = async (action: string, query: string, target = "") => {
    const events = await cluster.settled(ask("POST", [`${action}-failed`, target], query));
    await cluster.sleep(3_000);
    return JSON.parse(events.split("data: ").at(-1)!) as SweepProgress;
  };
  return { cluster, functions, world, place, list, act };
}

const twice = [...failedKinds, ...failedKinds].sort();

test("pages of any length list each item once, and one order retries them all", async () => {
  const { cluster, world, list, act } = await broken();
  const { items, counts } = await list();
  assert.deepEqual(items.map(({ kind }) => kind).sort(), twice);
  assert.deepEqual(counts, { calls: 6, tasks: 2, messages: 2 });
  for (const limit of [1, 3, 4, 10]) {
    const paged: FailedItem[] = [];
    for (let after: string | undefined = ""; after !== undefined;) {
      const page = await list(`limit=${limit}&after=${encodeURIComponent(after)}`);
      paged.push(...page.items);
      after = page.next;
    }
    assert.deepEqual(paged, items);
  }
  assert.equal((await act("retry", "all=true")).count, 10, "what fails again is visited once");
  world.isDown = false;
  const { count, total, problems } = await act("retry", "all=true");
  assert.deepEqual([count, total, problems, (await list()).count], [10, 10, [], 0]);
  assert.deepEqual(world.done.sort(), twice);
  await cluster.end();
});

test("an item of any kind is retried or discarded by its id, once", async () => {
  const { cluster, world, list, act } = await broken();
  world.isDown = false;
  for (const { key, id } of (await list()).items) {
    const action = key.endsWith("z") ? "retry" : "discard";
    assert.equal((await act(action, `id=${id}`, key)).count, 1);
    await assert.rejects(act(action, `id=${id}`, key), { code: "not_found" });
  }
  assert.deepEqual([world.done.sort(), (await list()).count], [failedKinds.toSorted(), 0]);
  await cluster.end();
});

test("an order takes exactly what its filter lists, and a wrong filter takes nothing", async () => {
  const { cluster, place, list, act } = await broken();
  for (const wrong of ["kinds=task", "kind=", "kind=tsak", "name=", "name=pya", "id=x", "limit=1"])
    await assert.rejects(act("discard", `all=true&${wrong}`), { code: "invalid_argument" }, wrong);
  await assert.rejects(act("discard", ""), { code: "invalid_argument" });
  await assert.rejects(act("discard", "all=true", "ordre"), { code: "not_found" });
  await cluster.sleep(10_000);
  await place(["late"]);
  const filters = {
    "newerThanMs=8000": 4,
    "kind=timer": 2,
    "name=book": 2,
    "kind=task,message": 5,
  };
  for (const [filter, count] of Object.entries(filters)) {
    assert.equal((await list(filter)).count, count, filter);
    assert.equal((await act("discard", `all=true&${filter}`)).count, count, filter);
  }
  assert.deepEqual(
    (await list()).items.map(({ kind }) => kind),
    ["send", "send"],
  );
  await cluster.end();
});

test("an order takes nothing if more has failed than its operator has confirmed", async () => {
  const { cluster, place, list, act } = await broken();
  await place(["z"]);
  const tooMany = { code: "failed_precondition" };
  await assert.rejects(act("discard", "all=true&countMax=10"), tooMany);
  await assert.rejects(act("discard", "id=messages&countMax=1", "hook/z"), tooMany);
  await assert.rejects(act("discard", "all=true&countMax="), { code: "invalid_argument" });
  assert.equal((await list()).count, 15);
  assert.equal((await act("discard", "all=true&countMax=15")).count, 15);
  await cluster.end();
});

test("the list says so if a sink has stopped, or has been removed", async () => {
  const { cluster, functions, place, list } = await broken();
  const notes = async () => failedNotes(await list()).join();
  assert.doesNotMatch(await notes(), /cannot publish|No longer/);
  await place(["gone"]);
  assert.match(await notes(), /1 sink key that cannot publish/);
  const { hook: _hook, ...others } = functions;
  for (const id of ["a", "b", "c"]) await cluster.settled(cluster.node(id).reload(others));
  await cluster.sleep(15_000);
  assert.match(await notes(), /No longer defined: hook/);
  await cluster.end();
});

test("an observer sees counts, and only the keys that it may list, without messages", async () => {
  const { cluster, list } = await broken();
  const view = await list("", {
    id: "ops",
    grants: [{ may: ["observe", "list"], keys: { prefix: "z" } }],
  });
  assert.deepEqual([view.count, view.hiddenCount, view.items.length], [10, 5, 5]);
  assert.doesNotMatch(JSON.stringify(view), /a&b|down|main|charge|"message":|"input"/);
  await cluster.end();
});

test("the list is whole after a failover, and says what is missing without a majority", async () => {
  const { cluster, list, act } = await broken();
  const before = await list();
  cluster.crash("b");
  await cluster.sleep(15_000);
  assert.deepEqual(await list(), before);
  cluster.crash("c");
  await cluster.sleep(15_000);
  assert.match(gapNotes(await list()).join(), /partitions without.*the sink hook/);
  assert.notDeepEqual((await act("retry", "all=true")).problems, []);
  await cluster.end();
});

test("failed work is chosen by its kind, and retried", async () => {
  const { cluster, world, act } = await broken();
  world.isDown = false;
  await act("retry", "all=true&kind=send");
  const sendCount = world.done.length;
  assert.ok(sendCount > 0 && sendCount < 4, `${sendCount} were retried`);
  assert.deepEqual((await act("retry", "all=true")).problems, []);
  assert.equal(world.done.length, 10);
  await cluster.end();
});
