/** `npm start` in a clone that has only the runtime dependencies, and the data that it replays. */
import assert from "node:assert/strict";
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { runProgram } from "../support/run-program.ts";

test("the flights are those of vega-datasets, byte for byte", () => {
  const own = readFileSync(path.join(repositoryRoot, "examples/flights/flights-20k.json.gz"));
  const source = new URL("../data/flights-20k.json", import.meta.resolve("vega-datasets"));
  assert.ok(gunzipSync(own).equals(readFileSync(source)));
});

test("npm start needs no development tool and no build", async (t) => {
  const clone = mkdtempSync(path.join(tmpdir(), "latticework-start-"));
  t.after(() => rmSync(clone, { recursive: true, force: true }));
  const copied = ["package.json", "package-lock.json", "tsconfig.json"];
  for (const name of [...copied, "src", "scripts", "examples/flights"])
    cpSync(path.join(repositoryRoot, name), path.join(clone, name), { recursive: true });
  linkRuntimeDependencies(clone);

  const args = ["scripts/start.mjs", "--flights", "600", "--partitions", "128"];
  const options = { cwd: clone, timeoutMs: patienceMs, env: { CI: "true" } };
  const { code, output } = await runProgram(process.execPath, args, options);
  assert.equal(code, 0, output);
  assert.match(output, /\nlost 0, double 0\n$/);
  assert.doesNotMatch(output, /installing|building/);
});

/** Leaves `node_modules` as `npm ci --omit=dev` does, without a download. */
function linkRuntimeDependencies(clone: string): void {
  const record = "node_modules/.package-lock.json";
  const { packages } = JSON.parse(readFileSync(path.join(repositoryRoot, record), "utf8")) as {
    packages: Record<string, { dev?: boolean }>;
  };
  const runtime = Object.entries(packages).filter(([, { dev }]) => dev !== true);
  for (const [folder] of runtime.filter(([name]) => !name.includes("/node_modules/"))) {
    mkdirSync(path.dirname(path.join(clone, folder)), { recursive: true });
    symlinkSync(path.join(repositoryRoot, folder), path.join(clone, folder));
  }
  writeFileSync(
    path.join(clone, record),
    JSON.stringify({ packages: Object.fromEntries(runtime) }),
  );
}
