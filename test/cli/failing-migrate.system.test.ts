/** A key whose `migrate` fails says so wherever it is shown, and can be exported and deleted. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../src/entry/main.ts";
import { startNode, type Authenticate } from "../../src/entry/node.ts";
import type { DoctorView, InspectionView, Overview } from "../../src/views/views.ts";
import { Project } from "../processes/project.ts";

/** Only `order` has an index. Version 3 fails for the city "Atlantis". */
function functionsOf(version: number) {
  const plain = defineFunction({
    version,
    watchState: true,
    state: { city: crdt.register("") },
    migrate({ city }) {
      if (version === 3 && city.value === "Atlantis") throw new Error("sunken city");
    },
    handlers: { move: (ctx, city: string) => ctx.state.city.set(city) },
  });
  const { state, migrate, handlers } = plain;
  const order = defineFunction({
    version,
    state,
    migrate: migrate as never,
    index: { city: ({ city }) => city.value },
    handlers,
  });
  return { plain, order };
}

async function open(auth?: Authenticate) {
  const options = { auth, listen: { port: 0 }, partitions: 16, logger: "silent" } as const;
  const node = await startNode({ functions: functionsOf(2), ...options });
  for (const name of ["plain", "order"] as const) {
    for (const key of ["ann/1", "bob/1"]) await node.get(name, key).move("Atlantis");
    await node.get(name, "good").move("Oslo");
  }
  await node.reload(functionsOf(3));
  await node.total("order", { partial: true });
  const get = (path: string, token = "root") =>
    fetch(`${node.address.replace("ws:", "http:")}/${path}`, {
      headers: { authorization: `Bearer ${token}` },
    });
  const json = async <T>(path: string, token?: string) =>
    (await (await get(path, token)).json()) as T;
  const problems = async (token?: string) =>
    (await json<DoctorView>("admin/doctor", token)).findings
      .filter(({ isGood, what }) => !isGood && what.includes("migrate"))
      .map(({ what }) => what);
  return { node, json, problems, [Symbol.asyncDispose]: () => node.leave() };
}

test("failing keys are shown as far as the grants allow, until the code is fixed", async () => {
  await using shop = await open(({ token = "" }) => ({
    id: token,
    grants:
      token === "root"
        ? [{ may: ["observe", "operate", "watch"] }]
        : [{ may: ["observe", "list", "watch"], keys: "ann/" }],
  }));
  const { node, json, problems } = shop;
  await assert.rejects(node.get("plain", "bob/1").move("Oslo"), /migrate/);
  const inspect = async (token: string) =>
    (await json<InspectionView>("admin/inspect/plain/ann/1", token)).migrationFailure;
  assert.deepEqual(await inspect("root"), { version: 3, message: "sunken city" });
  assert.deepEqual(await inspect("ann"), { version: 3 });
  assert.deepEqual(await problems(), [
    "searches of order fail on 2 keys, because migrate fails: order/ann/1, order/bob/1",
    "migrate fails for at least 2 keys of plain (sunken city): plain/bob/1, plain/ann/1",
  ]);
  assert.deepEqual(await problems("ann"), [
    "searches of order fail on 2 keys, because migrate fails: order/ann/1, …",
    "migrate fails for at least 2 keys of plain: plain/ann/1, …",
  ]);
  const { healthy, failingKeys } = await json<Overview>("admin/overview");
  assert.deepEqual([healthy, failingKeys?.length], [true, 2]);
  const { detail } = await json<{ detail: string }>("fn/order:find?prefix=ann/", "ann");
  assert.match(detail, /1 key of order may match.*"ann\/1", migrate fails/);
  assert.deepEqual(await json("fn/order:find?prefix=ann/&partial", "ann"), {
    matches: [],
    leftOut: { count: 1, examples: [{ key: "ann/1", reason: "migrate" }] },
  });
  const detailOf = async (key: string) =>
    (await json<{ detail?: string }>(`fn/plain/${key}`)).detail;
  assert.match((await detailOf("ann%2F1"))!, /migrate fails for this key: deploy a fix/);
  assert.equal(await detailOf("good"), undefined);
  await node.reload(functionsOf(4));
  assert.deepEqual([await problems(), await detailOf("ann%2F1")], [[], undefined]);
});

test("the commands warn of a failing key, export it and delete it", async (t) => {
  await using shop = await open();
  const project = new Project(t, {});
  const run = (...words: string[]) => project.run([...words, "--node", shop.node.address]);
  const { stdout, stderr } = await run("state", "get", "plain/ann/1");
  assert.deepEqual(JSON.parse(stdout), { city: "Atlantis" });
  assert.match(stderr, /migrate fails for this key/);
  assert.match((await run("inspect", "plain/ann/1")).stderr, /version 3 fails.*sunken city/);
  assert.match((await run("status")).stderr, /at least 1 key of plain/);
  assert.match((await run("state", "export", "--functions", "plain")).stdout, /ann\/1.*Atlantis/);
  await run("state", "delete", "plain/ann/1", "--yes");
  assert.doesNotMatch((await shop.problems()).join(), /plain/);
});
