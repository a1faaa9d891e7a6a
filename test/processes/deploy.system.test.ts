/** Deploys to real nodes, with real bundles. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, readFileSync, rmSync } from "node:fs";
import { request, type IncomingMessage } from "node:http";
import path from "node:path";
import { describe, test } from "node:test";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { startNode } from "../../src/entry/node.ts";
import type { Overview } from "../../src/views/views.ts";
import { pickPorts } from "../support/pick-ports.ts";
import { requires } from "../support/requires.ts";
import { code } from "./greeter.ts";
import { httpOf, Project, type ProjectNode } from "./project.ts";

const files = { "functions.mjs": code('"one"'), "two.ts": code('"two"') };
/** The token is the list of what its bearer may do. */
const auth = `export const auth = ({ token }) => ({ id: token, grants: [{ may: token.split(",") }] });`;

async function wordOf(project: Project, node: ProjectNode, token = ""): Promise<unknown> {
  const { stdout, stderr } = await project.run(
    ["call", "greeter/a", "greet", "--node", node.address],
    token,
  );
  return stdout === "" ? stderr : (JSON.parse(stdout) as unknown[])[0];
}

describe("deploys", { concurrency: 2 }, () => {
  test("under load, a node that is killed while it loads the code costs no call, and gets the code later", async (t) => {
    const project = new Project(t, files);
    const nodes = await project.startThree("--accept-deploys");
    const [first, , victim] = nodes as [ProjectNode, ProjectNode, ProjectNode];
    const { port } = new URL(victim.address);
    const dies = `import { existsSync } from "node:fs";
      if (process.argv[process.argv.lastIndexOf("--port") + 1] === "${port}" && !existsSync("again"))
        process.kill(process.pid, "SIGKILL");`;
    project.write("three.ts", code('"three"', dies));
    const get = await project.connect(nodes);
    let isOver = false;
    const load = Array.from({ length: 32 }, async (_, key) => {
      for (let count = 1; ; count++) {
        const isLast = isOver;
        const [word, calls] = (await get("greeter", `k${key}`)["greet"]!()) as [string, number];
        assert.equal(calls, count);
        if (isLast) return { word, count };
      }
    });
    assert.match(
      (await project.run(["deploy", "two.ts", "--trial", "0s", "--node", first.address])).stdout,
      /runs on 3 nodes/,
    );
    const deployed = await project.run([
      "deploy",
      "three.ts",
      "--trial",
      "0s",
      "--node",
      first.address,
    ]);
    assert.equal((await victim.process.ended).how, "SIGKILL");
    assert.match(
      deployed.stdout,
      /^release 2 \(three.ts, \w{8}\) runs on 2 nodes/,
      deployed.stderr,
    );
    assert.deepEqual(
      [deployed.stderr.includes(`not on 127.0.0.1:${port}`), deployed.how],
      [true, 5],
    );
    project.write("again", "");
    await project.start("--port", port, "--accept-deploys", "--join", first.address);
    isOver = true;
    const ends = await Promise.all(load);
    assert.deepEqual(new Set(ends.map(({ word }) => word)), new Set(["three"]));
    t.diagnostic(`${ends.reduce((sum, { count }) => sum + count, 0)} calls`);
    const { stdout } = await project.run(["status", "--node", first.address]);
    assert.equal(stdout.match(/alive .* 2\n/g)?.length, 3, stdout);
    assert.match(stdout, /2 {2}\d{4}-.* deploy +three.ts +\w{8}\n +1 .* two.ts/);
  });

  test("code that ends its process costs one node, and changes nothing", async (t) => {
    const project = new Project(t, {
      ...files,
      "exit.ts": code('"never"', 'setTimeout(() => process.kill(process.pid, "SIGKILL"), 500);'),
    });
    const [first, ...others] = (await project.startThree("--accept-deploys")) as [
      ProjectNode,
      ProjectNode,
    ];
    const { stderr, how } = await project.run(["deploy", "exit.ts", "--node", first.address]);
    assert.deepEqual(
      [stderr.includes("was interrupted, and no node that answers has it"), how],
      [true, 3],
    );
    for (const node of others) assert.equal(await wordOf(project, node), "one");
  });

  test("bundles take packages, top-level await and Yjs, and mistakes are named", async (t) => {
    const imports = `import os from "node:os"; import * as Y from "yjs"; import inner from "inner";
      import outer from "outer"; import { tokenAuth } from "latticework/node";
      const path = await import("node:path");`;
    const project = new Project(t, {
      ...files,
      "node_modules/inner/index.js": 'module.exports = typeof require("fs").stat;',
      "node_modules/outer/index.js": 'module.exports = "installed";',
      "node_modules/addon/index.js": 'require("./it.node");',
      "node_modules/addon/it.node": "",
      "rich.ts": code(
        "[typeof os.EOL, typeof Y.Doc, inner, outer, typeof path.sep, typeof tokenAuth].join()",
        imports,
      ),
      "native.ts": code('""', 'import "addon";'),
      "meta.ts": code("import.meta.url"),
      "throws.ts": code('""', 'throw new Error("no postgres://ann:secret@db");'),
      "kind.ts": code('""').replace("crdt.counter()", "crdt.set()"),
      "empty.ts": "export const a = 1;",
    });
    const node = await project.start("--accept-deploys");
    const deploy = (...words: string[]) =>
      project.run(["deploy", ...words, "--node", node.address]);
    const mistakes = {
      "native.ts":
        /cannot use a native addon: install addon on the nodes, and add --external addon/,
      "meta.ts": /meta.ts:7: .* cannot use import.meta/,
      "throws.ts": /nothing was changed: .* no postgres:\/\/\[redacted\]@db, at deployed-/,
      "kind.ts": /nothing was changed: .* has become a set/,
      "empty.ts": /exports no functions/,
      "missing.ts": /there is no file/,
    };
    for (const [file, message] of Object.entries(mistakes))
      assert.match((await deploy(file)).stderr, message);
    assert.equal(await wordOf(project, node), "one");
    assert.match((await deploy("rich.ts", "--external", "outer")).stdout, /^release 1 /);
    assert.equal(await wordOf(project, node), "string,function,function,installed,string,function");
  });

  test("a data folder keeps the code, and a node whose code no longer loads takes the rollback", async (t) => {
    const needs = 'import { readFileSync } from "node:fs"; readFileSync("needed");';
    const project = new Project(t, { ...files, "three.ts": code('"three"', needs), needed: "" });
    const start = () => project.start("--accept-deploys", "--data-dir", "data");
    let node = await start();
    const restart = async (): Promise<void> => {
      node.process.signal("SIGKILL");
      await node.process.ended;
      node = await start();
    };
    for (const file of ["two.ts", "three.ts"])
      await project.run(["deploy", file, "--node", node.address]);
    rmSync(project.at("data/deployed-code"));
    await restart();
    assert.equal(await wordOf(project, node), "three");
    rmSync(project.at("needed"));
    await restart();
    const status = await project.run(["status", "--node", node.address]);
    assert.match(status.stderr, /release 2 cannot be run: ENOENT.*\n.*latticework rollback/);
    assert.equal((await project.run(["rollback", "--node", node.address])).how, 0);
    assert.equal(await wordOf(project, node), "two");
  });

  test("without the grant or the flag, no road brings code in", async (t) => {
    const project = new Project(t, { ...files, "functions.mjs": code('"one"', auth) });
    const [source, guarded, plain] = await Promise.all([
      project.start("--accept-deploys"),
      project.start("--accept-deploys"),
      project.start(),
    ]);
    const [operator, all] = [
      "call,query,watch,list,observe,operate",
      "call,observe,operate,deploy",
    ];
    const run = (node: ProjectNode, token: string, ...words: string[]) =>
      project.run([...words, "--node", node.address], token);
    assert.equal((await run(source, "observe,deploy", "deploy", "two.ts")).how, 0);
    assert.match((await run(source, all, "status")).stdout, / observe,deploy +deploy +two.ts/);
    assert.equal((await run(source, all, "state", "export")).stdout, "");
    await run(source, operator, "state", "backup", "backup");
    const roads = [
      ["deploy", "two.ts"],
      ["rollback", "0"],
      ["state", "restore", "backup"],
      ["state", "import", "backup/state.ndjson"],
    ];
    for (const words of roads) {
      assert.match(
        (await run(guarded, operator, ...words)).stderr,
        /may not deploy to the cluster/,
      );
      assert.match((await run(plain, all, ...words)).stderr, /does not accept deploys/);
    }
    const post = async (page: string, body: string): Promise<string> => {
      const headers = { authorization: `Bearer ${operator}` };
      return (await fetch(httpOf(source, page), { method: "POST", headers, body })).text();
    };
    const key = '{"function":"latticework.code","key":"{code}history"}';
    assert.match(await post("admin/import?delete", key), /may not deploy/);
    assert.match(
      await post("fn/latticework.code/{code}history/(code-history)", "null"),
      /not_found|invalid_arg/,
    );
    for (const words of [
      ["keys", "latticework.code"],
      ["state", "get", "latticework.code/{code}history"],
    ]) {
      assert.match((await run(source, operator, ...words)).stderr, /not_found/);
    }
    assert.equal((await run(plain, all, "state", "restore", "backup", "--no-code")).how, 0);
    assert.equal((await run(guarded, all, "state", "restore", "backup")).how, 0);
    await until(
      "the restored code runs",
      patienceMs,
      async () => (await wordOf(project, guarded, all)) === "two",
    );
    assert.equal(await wordOf(project, plain, all), "one");

    const node = await startNode({
      functions: {},
      listen: { port: 0 },
      logger: "silent",
      acceptDeploys: true,
    });
    t.after(() => node.leave());
    const line = JSON.parse(
      readFileSync(project.at("backup/state.ndjson"), "utf8").split("\n")[0]!,
    ) as never;
    await assert.rejects(node.importState(line), { code: "permission_denied" });
    await assert.rejects(node.reload({}), /use latticework deploy/);
    const passedOn = await node.fetch(
      new Request("http://localhost/admin/deploy", { method: "POST" }),
    );
    assert.equal(passedOn.status, 403);
  });

  test("without auth, neither a page, a proxy nor --insecure can deploy", async (t) => {
    const project = new Project(t, files);
    const node = await project.start("--accept-deploys");
    const foreign = [{ origin: "http://localhost:3000" }, { "x-forwarded-for": "192.0.2.1" }];
    for (const headers of [...foreign, {}]) {
      const { status } = await fetch(httpOf(node, "admin/rollback?to=0"), {
        method: "POST",
        headers,
      });
      assert.equal(status, foreign.includes(headers as never) ? 403 : 200);
    }
    const insecure = await project.run([
      "start",
      "functions.mjs",
      "--port",
      "0",
      "--accept-deploys",
      "--insecure",
    ]);
    assert.match(insecure.stderr, /anybody on the network could run code/);
  });

  test(
    "without auth, nginx cannot deploy although it adds no header",
    requires("nginx"),
    async (t) => {
      const project = new Project(t, files);
      const [[port], node] = await Promise.all([pickPorts(1), project.start("--accept-deploys")]);
      const sites = {
        plain: "",
        newer: "proxy_http_version 1.1;",
        sockets: "proxy_http_version 1.1; proxy_set_header Connection upgrade;",
      };
      const locations = Object.entries(sites).map(
        ([name, rules]) => `location /${name}/ { proxy_pass ${httpOf(node, "")}; ${rules} }`,
      );
      const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(
        (kind) => `${kind}_temp_path ${kind};`,
      );
      project.write(
        "nginx.conf",
        `daemon off; master_process off; pid nginx.pid; events {}
      http { access_log off; ${paths.join(" ")} server { listen 127.0.0.1:${port!}; ${locations.join(" ")} } }`,
      );
      const nginx = spawn("nginx", ["-p", project.folder, "-c", "nginx.conf", "-e", "stderr"]);
      const ended = once(nginx, "close");
      project.atEnd(() => (nginx.kill(), ended));
      const base = `http://127.0.0.1:${port!}`;
      await until("nginx listens", patienceMs, () => fetch(base).then(Boolean, () => false));
      for (const name of Object.keys(sites)) {
        const answer = await fetch(`${base}/${name}/admin/rollback?to=0`, { method: "POST" });
        assert.match(await answer.text(), /not through a proxy/, name);
      }
      const bare = request(`${base}/plain/admin/rollback?to=0`, { method: "POST" }).end();
      const [answer] = (await once(bare, "response")) as [IncomingMessage];
      assert.equal(answer.resume().statusCode, 403);
    },
  );

  test("a data folder with deployed code, as first written, runs that code", async (t) => {
    const project = new Project(t, files);
    cpSync(path.join(repositoryRoot, "test/node/data-folders/deployed/first"), project.at("data"), {
      recursive: true,
    });
    const node = await project.start(
      "--accept-deploys",
      "--data-dir",
      "data",
      "--partitions",
      "16",
    );
    assert.doesNotMatch(node.process.output, /is ignored/);
    assert.equal(await wordOf(project, node), "three");
    await project.run(["rollback", "--node", node.address]);
    assert.equal(await wordOf(project, node), "two");
    const { releases } = (await (await fetch(httpOf(node, "admin/overview"))).json()) as Overview;
    assert.deepEqual(
      releases?.map(({ bundle }) => bundle?.file),
      ["two.ts", "three.ts", "two.ts"],
    );
  });
});
