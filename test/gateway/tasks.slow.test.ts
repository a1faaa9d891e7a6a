/** An operator lists, reads, retries and discards the tasks of a simulated cluster. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { defineFunction, type Task } from "../../src/entry/main.ts";
import { answerAdmin } from "../../src/gateway/admin/admin-route.ts";
import type { AdmittedRequest } from "../../src/gateway/authorization.ts";
import { SimulatedCluster } from "../../src/testing/simulated-cluster.ts";
import type { TaskDetailView, SweepProgress, TasksView } from "../../src/views/task-views.ts";
import type { DoctorView, Overview } from "../../src/views/views.ts";
import { slowTest } from "../support/is-thorough.ts";

async function shop() {
  const bank = { isDown: true, attemptCount: 0, paid: [] as string[] };
  async function pay(task: Task) {
    await task.step("reserve", () => "seat");
    const charge = () => {
      bank.attemptCount += 1;
      if (bank.isDown) throw new Error(`no answer for ${task.id}`);
      bank.paid.push(task.id);
    };
    await task.step("charge", charge, { attempts: 1 });
    await task.sleep("settle", 1_000);
  }
  const tasks = {
    pay,
    nap: (task: Task) => task.sleep("night", 86_400_000),
    book: (task: Task) =>
      pay(task).catch(async (error: unknown) => {
        await task.step("undo", () => null);
        throw error;
      }),
  };
  const release = (tasks: Record<string, (task: Task, input: string) => unknown>) => ({
    order: defineFunction({
      state: {},
      watchState: true,
      tasks,
      handlers: {
        start: (ctx, { name, ids }: { name: string; ids: string[] }) =>
          ids.map((id) => ctx.start(name, "card", { id })),
      },
    }),
  });
  const functions = release(tasks);
  const cluster = await SimulatedCluster.create({ functions, seed: 1 });
  const { time } = cluster;
  for (const id of ["a", "b", "c"]) {
    cluster.start(id, { join: id === "a" ? [] : ["a"] });
    await time.sleep(5_000);
  }
  const node = cluster.running()[0]!;
  async function send(method: string, url: string, may: string[]): Promise<unknown> {
    const [path = "", query = ""] = url.split("?");
    const principal = { id: "ops", grants: [{ may: ["observe", ...may] }] };
    const request = { http: { method }, path: path.split("/"), query, principal };
    const { body } = await answerAdmin(node, request as unknown as AdmittedRequest);
    if (typeof body === "string") return JSON.parse(body);
    // eslint-disable-next-line no-useless-assignment -- the stream may be empty
    let last = "";
    for await (last of body as AsyncIterable<string>);
    return JSON.parse(last.split("data: ")[1]!);
  }
  let lastId = 0;
  return {
    bank,
    cluster,
    withoutNap: release({ pay }),
    get: <T = TasksView>(url: string, may = ["operate", "watch"]) =>
      time.settled(send("GET", url, may) as Promise<T>),
    post: async (url: string) => {
      const last = await time.settled(send("POST", url, ["operate"]));
      await time.sleep(3_000);
      return last as SweepProgress;
    },
    start: async (name: string, keyCount: number, perKey = 1) => {
      for (let key = 0; key < keyCount; key++) {
        const ids = Array.from({ length: perKey }, () => `t${++lastId}`);
        await time.settled(
          node.get<typeof functions.order>("order", `k${key}`).start({ name, ids }),
        );
      }
      await time.sleep(3_000);
    },
  };
}

test("tasks are counted, filtered and paged over all nodes, also after a crash", async () => {
  const { cluster, get, post, start } = await shop();
  await start("pay", 10);
  await cluster.time.sleep(20_000);
  await start("nap", 7, 2);
  const { kinds, errors, tasks } = await get("tasks");
  assert.deepEqual(
    kinds.map(({ name, failed, waiting }) => `${name} ${failed} ${waiting}`),
    ["nap 0 14", "pay 10 0"],
  );
  assert.deepEqual(
    errors.map(({ count }) => count),
    [10],
  );
  assert.deepEqual((await get<Overview>("overview")).tasks, kinds);
  const counts = {
    "?status=failed": 10,
    "/order?name=nap": 14,
    "/order/k1": 3,
    "?olderThanMs=15000": 10,
    "?newerThanMs=15000": 14,
  };
  for (const [filter, count] of Object.entries(counts))
    assert.equal((await get(`tasks${filter}`)).tasks.length, count, filter);

  const paged: string[] = [];
  for (let after: string | undefined = ""; after !== undefined;) {
    const page: TasksView = await get(`tasks?limit=5&after=${after}`);
    paged.push(...page.tasks.map(({ id }) => id));
    after = page.next;
    await post("retry-failed?all=true");
  }
  assert.deepEqual(
    paged,
    tasks.map(({ id }) => id),
  );

  cluster.crash("c");
  const [partial, retried] = await Promise.all([get("tasks"), post("retry-failed?all=true")]);
  assert.ok(partial.missingPartitions > 0);
  assert.match(retried.problems!.join(), /not reported/i);
  await cluster.time.sleep(30_000);
  assert.deepEqual((await get("tasks")).kinds, kinds);
});

slowTest(
  "a retry of all visits each task once over several pages, and waits for room",
  async () => {
    const { bank, get, post, start } = await shop();
    await start("pay", 1, 250);
    await start("pay", 1, 100);
    await start("pay", 170, 10);
    assert.equal((await post("retry-failed?all=true")).count, 2_050);
    assert.equal(bank.attemptCount, 4_100);
    bank.isDown = false;
    assert.equal((await post("retry-failed/order/k0?all=true")).count, 360);
    assert.deepEqual([bank.paid.length, new Set(bank.paid).size], [360, 360]);
    assert.equal((await post("discard-failed?all=true")).count, 1_690);
    assert.equal((await get("tasks")).count, 0);
  },
);

test("a task that has undone its work is retried only by force", async () => {
  const { bank, post, start } = await shop();
  await start("book", 2);
  await start("pay", 1);
  bank.isDown = false;
  await assert.rejects(post("retry-failed/order/k0?id=task:t1"), /with force: the step undo/);
  const { count, needForceCount } = await post("retry-failed?all=true");
  assert.deepEqual([count, needForceCount], [1, 2]);
  await post("retry-failed/order/k0?id=task:t1&force=true");
  await post("retry-failed?all=true&force=true");
  assert.deepEqual(bank.paid, ["t3", "t1", "t2"]);
});

test("keys, ids, values and messages show only with their grants", async () => {
  const { get, start } = await shop();
  await start("pay", 1);
  const secrets = ['"k0"', '"t1"', "charge", "card", "seat", "no answer"];
  const shown = async (url: string, ...may: string[]) => {
    const text = JSON.stringify(await get(url, may));
    return secrets.filter((secret) => text.includes(secret)).join(" ");
  };
  const one = "task/order/k0?id=t1";
  assert.equal(await shown("tasks"), "");
  assert.equal(await shown("tasks", "list"), '"k0"');
  assert.equal(await shown("tasks", "list", "watch"), '"k0" "t1" charge');
  assert.equal(await shown(one, "watch"), '"k0" "t1" charge card seat');
  assert.equal(await shown(one, "operate"), '"k0" "t1" charge no answer');
  await assert.rejects(get(one, ["list"]), { code: "permission_denied" });
  await assert.rejects(get("tasks/order/k0", []), { code: "permission_denied" });
  const { steps } = await get<TaskDetailView>(one);
  assert.deepEqual(
    steps.map(({ name, state, attempts }) => `${name} ${state} ${attempts}`),
    ["reserve done 1", "charge failed 1"],
  );
});

test("a sleeping task that loses its code is listed as stuck, and the doctor names the command", async () => {
  const { cluster, withoutNap, get, start } = await shop();
  await start("nap", 3);
  await cluster.time.sleep(70_000);
  for (const node of cluster.running())
    await cluster.time.settled(Promise.resolve(node.reload(withoutNap)));
  await cluster.time.sleep(3_000);
  const { count, errors } = await get("tasks?status=stuck&name=nap");
  assert.equal(count, 3);
  assert.match(errors[0]!.message!, /order\.nap/);
  const { findings } = await get<DoctorView>("doctor");
  assert.ok(findings.some(({ command }) => command?.join(" ") === "tasks --status stuck"));
});

test("a misspelt filter is refused, instead of matching nothing or everything", async () => {
  const { get, post } = await shop();
  for (const query of ["name=pya", "status=dead", "olderThanMs=", "after=x", "limit=501"])
    await assert.rejects(get(`tasks?${query}`), { code: "invalid_argument" }, query);
  for (const query of ["", "all=true&nmae=pay", "all=true&status=stuck"])
    await assert.rejects(post(`discard-failed?${query}`), { code: "invalid_argument" }, query);
  await assert.rejects(get("tasks/odrer"), { code: "not_found" });
});
