/**
 * What npm does with a checkout: it runs `prepare`, on the way from a git address into a project (of which
 * `npm pack` is the second half) and after an installation. The sources are three small files.
 */
import assert from "node:assert/strict";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { runNode, runNpm } from "../support/run-command.ts";

const root = mkdtempSync(path.join(tmpdir(), "latticework-prepare-"));
after(() => rmSync(root, { recursive: true, force: true }));

for (const name of [
  "package.json",
  "tsconfig.json",
  "src/tsconfig.json",
  "scripts",
  "docs/README.md",
  ".gitignore",
]) {
  cpSync(path.join(repositoryRoot, name), path.join(root, name), { recursive: true });
}
mkdirSync(path.join(root, "src/entry"));
writeFileSync(path.join(root, "src/entry/main.ts"), "export const answer: number = 42;\n");
writeFileSync(path.join(root, "src/entry/cli.ts"), "export {};\n");
mkdirSync(path.join(root, "src/console"));
writeFileSync(path.join(root, "src/console/main.tsx"), "document.title = 'built';\n");
const typedocFile = path.join(root, "scripts/config/typedoc.json");
const typedoc = JSON.parse(readFileSync(typedocFile, "utf8")) as object;
writeFileSync(
  typedocFile,
  JSON.stringify({
    ...typedoc,
    entryPoints: ["../../src/entry/main.ts"],
    intentionallyNotExported: [],
  }),
);

test("a checkout without the compiler is installed as it is", async () => {
  assert.equal(await runNpm(["run", "prepare", "--silent"], { cwd: root }), "");
});

test("an installation in the checkout builds it, but generates no API reference", async () => {
  symlinkSync(path.join(repositoryRoot, "node_modules"), path.join(root, "node_modules"));
  await runNpm(["run", "prepare", "--silent"], { cwd: root });
  const made = ["dist/entry/main.js", "docs/api"].map((name) => existsSync(path.join(root, name)));
  assert.deepEqual(made, [true, false]);
  rmSync(path.join(root, "dist"), { recursive: true });
});

test("npm pack builds what it packs", async () => {
  const packed = await runNpm(["pack", "--silent"], { cwd: root });
  // npx does not make it so again in a second clone at the same path.
  const { mode } = statSync(path.join(root, "dist/entry/cli.js"));
  assert.ok(process.platform === "win32" || (mode & 0o100) !== 0, "the command is executable");
  const user = path.join(root, "user");
  mkdirSync(user);
  writeFileSync(path.join(user, "package.json"), `{ "type": "module" }`);
  const tarball = path.join(root, packed.trim().split("\n").at(-1) ?? "");
  const args = ["install", "--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund"];
  await runNpm([...args, "--omit=peer", tarball], { cwd: user });
  const text = `console.log((await import("latticework")).answer)`;
  assert.equal(await runNode(["--input-type=module", "--eval", text], { cwd: user }), "42\n");
  const read = (file: string) =>
    readFileSync(path.join(user, "node_modules/latticework", file), "utf8");
  assert.match(read("dist/console/latticework-console.js"), /built/);
  assert.match(read("docs/api/README.md"), /answer/);
  assert.match(read("llms.txt"), /\(docs\/concepts\.md\)/);
});
