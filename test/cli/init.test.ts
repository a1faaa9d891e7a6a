/** The project that `init` makes. */
import assert from "node:assert/strict";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import { runCli } from "./cli-process.ts";

const folder = mkdtempSync(path.join(tmpdir(), "latticework-init-"));
after(() => rmSync(folder, { recursive: true }));
const read = (file: string): string => readFileSync(path.join(folder, file), "utf8");

test("a project has its own compiler, and keeps secrets and builds out of git", async () => {
  const { stderr } = await runCli(["init", "my shop", "--no-install"], { cwd: folder });
  assert.match(stderr, /Next: cd 'my shop' && npm install/);
  const { devDependencies } = JSON.parse(read("my shop/package.json")) as {
    devDependencies: object;
  };
  assert.deepEqual(Object.keys(devDependencies), ["@types/node", "jiti", "typescript"]);
  for (const version of Object.values(devDependencies)) assert.match(String(version), /^[~^]\d/);
  assert.match(read("my shop/.gitignore"), /^node_modules\/\ndist\/\n[^]*^\.env$/m);
});

test("a .gitignore that is there already is kept", async () => {
  mkdirSync(path.join(folder, "cloned"));
  writeFileSync(path.join(folder, "cloned/.gitignore"), "mine\n");
  assert.equal((await runCli(["init", "cloned", "--no-install"], { cwd: folder })).how, 0);
  assert.equal(read("cloned/.gitignore"), "mine\n");
});

test("an unknown template is refused before anything is written", async () => {
  const { how, stderr } = await runCli(["init", "other", "--template", "vue"], { cwd: folder });
  assert.equal(how, 2);
  assert.match(stderr, /--template takes react/);
  assert.ok(!existsSync(path.join(folder, "other")));
});

test("the Next.js template ignores its secrets, and keeps an .npmrc that is there", async () => {
  const shop = path.join(folder, "shop");
  mkdirSync(shop);
  writeFileSync(path.join(shop, ".npmrc"), "fund=false\n");
  const { stderr } = await runCli(["init", ".", "--template", "next", "--no-install"], {
    cwd: shop,
  });
  assert.match(stderr, /Kept your \.npmrc.*install-links=true/s);
  assert.equal(readFileSync(path.join(shop, ".npmrc"), "utf8"), "fund=false\n");
  assert.match(readFileSync(path.join(shop, ".gitignore"), "utf8"), /^\.env\.local$/m);
});
