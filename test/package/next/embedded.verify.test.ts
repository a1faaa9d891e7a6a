/** An embedded node, `connect` and the hooks under the real Next.js, with each of its bundlers. */
import assert from "node:assert/strict";
import path from "node:path";
import { after, before, test } from "node:test";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { CliProcess } from "../../cli/cli-process.ts";
import { visitPage } from "../../support/open-page.ts";
import { requires } from "../../support/requires.ts";
import { runNpm } from "../../support/run-command.ts";
import { Project } from "../project.ts";
import { embeddedApp } from "./embedded-app.ts";
import { keepNextLocal } from "./keep-local.ts";

const warning = /⚠(?! Slow filesystem)|warning|not found|critical dependency/i;
let project: Project;
let cwd: string;

before(async () => {
  project = await Project.create();
  // The application lies beside the usual project, so that the optional peers are missing.
  cwd = project.write("../next", { "package.json": "{}" });
  for (const [file, text] of Object.entries(embeddedApp)) {
    project.write(path.join("../next", file, ".."), { [path.basename(file)]: text });
  }
  const packages = [project.packed.tarball, "next@16", "react@19", "react-dom@19"];
  await runNpm(["install", "--ignore-scripts", "--prefer-offline", "--no-audit", ...packages], {
    cwd,
  });
  await keepNextLocal(cwd);
});

after(() => {
  project.remove();
});

for (const bundler of ["--turbopack", "--webpack"]) {
  test(`a node runs inside next dev ${bundler}`, requires("chromium"), async () => {
    await useApplication("dev", bundler);
  });

  test(`a node runs inside the output of next build ${bundler}`, requires("chromium"), async () => {
    const build = next("build", bundler);
    assert.equal((await build.ended).how, 0, build.output);
    assert.doesNotMatch(build.output, warning);
    await useApplication("start");
  });
}

function next(...words: readonly string[]): CliProcess {
  const file = "node_modules/next/dist/bin/next";
  return new CliProcess(words, { file, cwd, env: { NEXT_TELEMETRY_DISABLED: "1" } });
}

async function useApplication(...words: readonly string[]): Promise<void> {
  const server = next(...words, "--hostname", "127.0.0.1", "--port", "0");
  try {
    const [, url = ""] = await server.said(/(http:\/\/127\.0\.0\.1:\d+)[^]*Ready/);
    const tried = await fetch(`${url}/try`, { method: "POST" });
    assert.equal(tried.status, 200, server.output);
    const expected = { written: 5_000, computed: 42, piped: 4, stall: "block", console: 200 };
    assert.deepEqual(await tried.json(), expected);
    assert.match(await (await fetch(url)).text(), /<output>7</, server.output);
    await using open = await visitPage(url);
    await open.page.getByText("5000", { exact: true }).waitFor({ timeout: patienceMs });
    assert.deepEqual(open.complaints, []);
    assert.doesNotMatch(server.output, warning);
    assert.doesNotMatch(server.output, /cannot warn other nodes/);
  } finally {
    server.signal("SIGTERM");
    await server.ended;
  }
}
