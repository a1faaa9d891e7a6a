/** `auth` is deployed with the code, and no deploy locks a cluster for good. */
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import path from "node:path";
import { describe, test } from "node:test";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { connect } from "../../src/entry/client.ts";
import { runCli } from "../cli/cli-process.ts";
import { pickPorts } from "../support/pick-ports.ts";
import { clusterSecret } from "../support/user.ts";
import { code } from "./greeter.ts";
import { httpOf, Project, type ProjectNode } from "./project.ts";

const operator = `{ id: "ops", grants: [{ may: ["call", "query", "observe", "operate", "deploy"] }] }`;
const admitting = (tokens: string[], more = "") =>
  code(
    '"hi"',
    `${more}
    export const auth = ({ token }) => ${JSON.stringify(tokens)}.includes(token) ? { ...${operator}, expiresAt: Date.now() + 1e7 } : null;`,
  );
const files = {
  "functions.mjs": admitting(["ops", "leaked"]),
  "fixed.mjs": admitting(["ops"]),
  "slow.mjs": admitting(["ops"], "await new Promise((resolve) => setTimeout(resolve, 1_000));"),
  "other.mjs": admitting(["other"], "await new Promise((resolve) => setTimeout(resolve, 300));"),
  "blind.mjs": code(
    '"hi"',
    `export const auth = () => ({ id: "ops", grants: [{ may: "deploy" }] });`,
  ),
  "plain.mjs": code('"hi"'),
  "reading.mjs": `import { defineFunction } from "latticework";
    export const staff = defineFunction({ queries: { has: () => true } });
    export const auth = async ({ token }, ctx) => (await ctx.get(staff, token).has()) && ${operator};`,
};
const stored = ["--accept-deploys", "--data-dir", "data"];

async function statusFor(node: ProjectNode, token: string): Promise<number> {
  const headers = { authorization: `Bearer ${token}` };
  const response = await fetch(httpOf(node, "admin/functions"), { headers });
  await response.body?.cancel();
  return response.status;
}

async function greeted(node: ProjectNode): Promise<number> {
  const asked = { method: "POST", headers: { authorization: "Bearer leaked" } };
  const response = await fetch(httpOf(node, "fn/greeter/a/greet"), asked);
  await response.body?.cancel();
  return response.status;
}

function commandsOf(project: Project, { address }: ProjectNode) {
  const run = (words: string[], env = {}) =>
    runCli([...words, "--node", address], {
      cwd: project.folder,
      env: { LATTICEWORK_TOKEN: "ops", ...env },
    });
  return { run, deploy: (...words: string[]) => run(["deploy", "--trial", "0s", ...words]) };
}

describe("deployed auth", { concurrency: 2 }, () => {
  test("a deploy revokes a token on all nodes and on open connections, and what brings it back says so", async (t) => {
    const project = new Project(t, files);
    project.env = { LATTICEWORK_SECRET: clusterSecret };
    const nodes = await project.startThree("--accept-deploys");
    const { run, deploy } = commandsOf(project, nodes[0]!);
    const statuses = () => Promise.all(nodes.map((node) => statusFor(node, "leaked")));
    await using thief = await connect({
      nodes: nodes.map(({ address }) => address),
      auth: "leaked",
    });
    const fixed = await deploy("fixed.mjs");
    assert.deepEqual(
      [fixed.how, fixed.stderr.includes("brings back"), await statuses()],
      [0, false, [401, 401, 401]],
    );
    await until(
      "the open connection is refused",
      patienceMs,
      () => thief.status().refusal !== undefined,
    );
    assert.match((await deploy("plain.mjs")).stderr, /brings back the auth of the start file/);
    assert.deepEqual(await statuses(), [200, 200, 200]);
    assert.match((await run(["rollback"])).stderr, /brings back the auth of release 1/);
    assert.deepEqual(await statuses(), [401, 401, 401]);
  });

  test("a release that might lock its caller out needs --force, and the secret rolls it back", async (t) => {
    const project = new Project(t, files);
    project.env = { LATTICEWORK_SECRET: clusterSecret };
    const node = await project.start(...stored);
    const { run, deploy } = commandsOf(project, node);
    assert.match((await deploy("other.mjs", "--check")).stderr, /lock you out: it refuses/);
    assert.match((await deploy("other.mjs")).stderr, /lock you out: it refuses/);
    assert.match((await deploy("blind.mjs")).stderr, /lock you out: .* the grant observe/);
    assert.match((await deploy("reading.mjs")).stderr, /lock you out: it cannot check/);
    assert.equal(await statusFor(node, "ops"), 200);
    assert.equal((await deploy("other.mjs", "--force")).how, 0);
    assert.match((await run(["rollback"], { LATTICEWORK_TOKEN: "other" })).stderr, /lock you out/);
    assert.match((await run(["rollback"])).stderr, /set LATTICEWORK_SECRET/);
    const wrong = await run(["rollback"], { LATTICEWORK_SECRET: `${clusterSecret}!` });
    assert.match(wrong.stderr, /not the cluster's secret/);
    assert.equal(await statusFor(node, "ops"), 401);
    const rolled = await run(["rollback"], { LATTICEWORK_SECRET: clusterSecret });
    assert.deepEqual([rolled.how, await statusFor(node, "ops")], [0, 200], rolled.stderr);
  });

  test("the auth of the start file never stands in for that of a release", async (t) => {
    const needy = admitting(
      ["ops"],
      `import { readFileSync } from "node:fs"; readFileSync("needed");`,
    );
    const project = new Project(t, { ...files, "needy.mjs": needy, needed: "" });
    project.env = { LATTICEWORK_SECRET: clusterSecret };
    let node = await project.start(...stored);
    const restart = async () => {
      node.process.signal("SIGTERM");
      await node.process.ended;
      node = await project.start(...stored);
    };
    assert.equal((await commandsOf(project, node).deploy("needy.mjs")).how, 0);
    await restart();
    assert.deepEqual([await statusFor(node, "ops"), await statusFor(node, "leaked")], [200, 401]);
    rmSync(project.at("needed"));
    await restart();
    assert.equal(await statusFor(node, "leaked"), 503);
    const rolled = await commandsOf(project, node).run(["rollback"], project.env);
    assert.deepEqual([rolled.how, await statusFor(node, "ops")], [0, 200], rolled.stderr);
  });

  test("a node that has missed a deploy serves no data by its older auth after a restart", async (t) => {
    const project = new Project(t, files);
    project.env = { LATTICEWORK_SECRET: clusterSecret };
    const ports = await pickPorts(3);
    const join = ports.flatMap((port) => ["--join", `ws://127.0.0.1:${port}`]);
    const start = (port: number) =>
      project.start(
        ...["--port", `${port}`, "--min-nodes", "3", ...join],
        ...["--accept-deploys", "--data-dir", `${port}`],
      );
    const [first, , stale] = await Promise.all(ports.map(start));
    await until("the third node serves", patienceMs, async () => (await greeted(stale!)) === 200);
    stale!.process.signal("SIGKILL");
    await until("the deploy is in force", patienceMs, async () => {
      await commandsOf(project, first!).deploy("slow.mjs");
      return (await statusFor(first!, "leaked")) === 401;
    });
    const started = start(ports[2]!);
    const statuses = new Set<number>();
    await until("the token is refused", patienceMs, async () =>
      statuses.add(await greeted(stale!).catch(() => 0)).has(401),
    );
    await started;
    assert.ok(!statuses.has(200));
  });

  test("a guest keeps its connection and its id through a deploy, and a removed user does not", async (t) => {
    const welcoming = (users: string[]) =>
      code(
        '"hi"',
        `export const auth = ({ token }) => token === "ops" ? ${operator} : {
          id: ${JSON.stringify(users)}.includes(token) ? token : crypto.randomUUID(),
          grants: [{ may: ["call", "query", "watch"] }], expiresAt: Date.now() + 1e7 };
        export const me = defineFunction({ queries: { id: (ctx) => ctx.caller.principal } });`,
      );
    const project = new Project(t, {
      "functions.mjs": welcoming(["ann"]),
      "next.mjs": welcoming([]),
    });
    const node = await project.start("--accept-deploys");
    const [guest, ann] = [await project.connect([node]), await project.connect([node], "ann")];
    const idOf = (get: typeof ann) => get("me", "a")["id"]!();
    const before = await idOf(guest);
    assert.equal((await commandsOf(project, node).deploy("next.mjs")).how, 0);
    await until(
      "the user is a guest",
      patienceMs,
      async () => (await idOf(ann).catch(() => "ann")) !== "ann",
    );
    assert.equal(await idOf(guest), before);
  });

  test("a node that was started without auth refuses a release that has one", async (t) => {
    const project = new Project(t, { ...files, "functions.mjs": files["plain.mjs"] });
    const { deploy } = commandsOf(project, await project.start(...stored));
    assert.match(
      (await deploy("fixed.mjs")).stderr,
      /it exports auth, but this node was started without/,
    );
  });

  test("the stored sample of a release with auth, which admits only the token other, is put in force", async (t) => {
    const project = new Project(t, files);
    const node = await project.start("--accept-deploys");
    const sample = path.join(
      import.meta.dirname,
      "../node/data-folders/deployed/0.9.0-auth/backup",
    );
    const { how, stderr } = await commandsOf(project, node).run(["state", "restore", sample]);
    assert.equal(how, 0, stderr);
    assert.deepEqual([await statusFor(node, "ops"), await statusFor(node, "other")], [401, 200]);
  });

  test("a restore ends before the backup's auth refuses it, and says that it brings that back", async (t) => {
    const project = new Project(t, files);
    const old = await project.start("--accept-deploys");
    await commandsOf(project, old).deploy("other.mjs", "--force");
    const get = await project.connect([old], "other");
    await Promise.all(
      Array.from({ length: 3_000 }, (_, key) => get("greeter", `k${key}`)["greet"]!()),
    );
    await commandsOf(project, old).run(["state", "backup", "saved"], {
      LATTICEWORK_TOKEN: "other",
    });
    const fresh = await project.start("--accept-deploys");
    const { how, stdout, stderr } = await commandsOf(project, fresh).run([
      "state",
      "restore",
      "saved",
    ]);
    assert.equal(how, 0, stderr);
    assert.match(stdout, /3,?002 keys restored/);
    assert.match(stderr, /brings back its deployed code. If that exports auth/);
    assert.equal(await statusFor(fresh, "ops"), 401);
    project.write("functions.mjs", files["plain.mjs"]);
    const open = await project.start("--accept-deploys");
    const { run } = commandsOf(project, open);
    assert.match(
      (await run(["state", "restore", "saved"])).stderr,
      /restored, but .* exports auth/,
    );
    const asked = { method: "POST", headers: { "lattice-timeout-ms": "500" } };
    // On a busy machine, a call may time out before the node can tell it why it is refused.
    let refusal = "";
    await until("a call is told why it is refused", patienceMs, async () => {
      const response = await fetch(httpOf(open, "fn/greeter/k1/greet"), asked);
      refusal = await response.text();
      assert.equal(response.ok, false, refusal);
      return !refusal.includes("deadline_exceeded");
    });
    assert.match(refusal, /cannot load the deployed code/);
  });
});
