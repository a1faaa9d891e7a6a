/**
 * How a clone is installed in two steps: first what `npm start` needs, and the development tools when
 * something needs them. npm itself installs, from two tiny tarballs.
 */
import assert from "node:assert/strict";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { runNpm } from "../support/run-command.ts";
import { runProgram } from "../support/run-program.ts";

const folder = mkdtempSync(path.join(tmpdir(), "latticework-installing-"));
after(() => rmSync(folder, { recursive: true, force: true }));

const compiler = "node_modules/typescript-native/bin/tsc";
/** This file of the runtime dependency is in no tarball, so it is gone if npm installs that anew. */
const witness = "node_modules/runtime/witness";
const original = path.join(folder, "original");

function write(root: string, file: string, text: string): void {
  mkdirSync(path.dirname(path.join(root, file)), { recursive: true });
  writeFileSync(path.join(root, file), text);
}

/** Returns how a manifest names the new tarball. */
async function packTiny(name: string): Promise<string> {
  const cwd = path.join(folder, name);
  write(cwd, "package.json", JSON.stringify({ name, version: "1.0.0" }));
  write(cwd, "bin/tsc", "");
  await runNpm(["pack", "--pack-destination", original], { cwd });
  return `file:${name}-1.0.0.tgz`;
}

cpSync(path.join(repositoryRoot, "scripts"), path.join(original, "scripts"), { recursive: true });
const step = (name: string): string =>
  `node -e "import('./scripts/launch/prepare.mjs').then((all) => all.${name}(process.cwd()))"`;
const manifest = {
  name: "clone",
  version: "1.0.0",
  files: ["dist"],
  scripts: {
    start: step("prepareRuntime"),
    test: step("prepare"),
    lint: "node scripts/add-tools.mjs",
    prepare: "node scripts/prepare.mjs",
    build: `node ${compiler} && node -e "fs.cpSync('src', 'dist/entry', { recursive: true })"`,
  },
  dependencies: { runtime: await packTiny("runtime") },
  devDependencies: { "typescript-native": await packTiny("typescript-native") },
};
write(original, "package.json", JSON.stringify(manifest));
write(original, "src/main.js", "");
await runNpm(
  ["install", "--include=dev", "--package-lock-only", "--ignore-scripts", "--no-audit"],
  { cwd: original },
);

/** A clone after `npm start`. Its commands run with `NODE_ENV=production` by default, the harder case. */
async function startedClone(NODE_ENV = "production") {
  const cwd = mkdtempSync(path.join(folder, "clone-"));
  cpSync(original, cwd, { recursive: true });
  const env = { NODE_ENV, npm_config_audit: "false" };
  const npm = (...args: string[]) => runProgram("npm", args, { cwd, env, timeoutMs: patienceMs });
  const has = (file: string): boolean => existsSync(path.join(cwd, file));
  await npm("start");
  assert.deepEqual([has("node_modules/runtime"), has(compiler)], [true, false]);
  write(cwd, witness, "");
  return { cwd, npm, has };
}

for (const command of ["test", "run lint", "install", "pack --dry-run"]) {
  test(`after npm start, npm ${command} adds the tools and leaves the rest alone`, async () => {
    const { cwd, npm, has } = await startedClone();
    const { code, output } = await npm(...command.split(" "));
    assert.equal(code, 0, output);
    assert.deepEqual([has(compiler), has(witness)], [true, true], output);
    assert.equal(has("dist/entry/main.js"), command !== "run lint");
    const lockfileOf = (root: string) => readFileSync(path.join(root, "package-lock.json"), "utf8");
    assert.equal(lockfileOf(cwd), lockfileOf(original));
  });
}

test("npm start removes nothing from a full installation", async () => {
  const { npm, has } = await startedClone();
  await npm("run", "lint");
  assert.doesNotMatch((await npm("start")).output, /latticework: installing/);
  assert.ok(has(compiler));
});

for (const [command, mode] of [
  ["install", ""],
  ["ci", "production"],
] as const) {
  test(`npm ${command} --omit=dev installs no tools`, async () => {
    const { npm, has } = await startedClone(mode);
    assert.match((await npm(command, "--omit=dev")).output, /nothing is built/);
    assert.ok(!has(compiler));
  });
}

test("what a failed installation has left of a tool is replaced", async () => {
  const { cwd, npm, has } = await startedClone();
  // Without the tarball, and with a cache that lacks it too, the installation fails.
  const tarball = path.join(cwd, "typescript-native-1.0.0.tgz");
  renameSync(tarball, `${tarball}.away`);
  assert.notEqual((await npm("run", "lint", "--cache", path.join(cwd, "empty"))).code, 0);
  renameSync(`${tarball}.away`, tarball);
  const half = JSON.stringify({ name: "typescript-native", version: "1.0.0" });
  write(cwd, "node_modules/typescript-native/package.json", half);
  assert.doesNotMatch((await npm("start")).output, /latticework: installing/);
  assert.equal((await npm("run", "lint")).code, 0);
  assert.deepEqual([has(compiler), has(witness)], [true, true]);
});
