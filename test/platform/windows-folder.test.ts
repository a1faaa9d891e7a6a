/** The real folder, with those answers of the file system imitated in which Windows differs. */
import assert from "node:assert/strict";
import fs from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";
import { nodeFolder } from "../../src/platform/node/node-folder.ts";

/** A new folder. What the test imitates ends with it. */
async function stage(t: TestContext, imitate: () => void): Promise<string> {
  const root = await fs.mkdtemp(path.join(tmpdir(), "latticework-windows-"));
  imitate();
  syncBuiltinESMExports();
  t.after(async () => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
    await fs.rm(root, { recursive: true });
  });
  return root;
}

test("a new data folder is made although mkdir names it in another form", async (t) => {
  const { mkdir, open } = fs;
  const root = await stage(t, () => {
    t.mock.method(fs, "mkdir", async (folder: string) => {
      return `\\\\?\\${String(await mkdir(folder, { recursive: true }))}`;
    });
    t.mock.method(fs, "open", (file: string, flags: string) => {
      assert.ok(file.startsWith(root), `it has walked up to ${file}`);
      return open(file, flags);
    });
  });
  const folder = nodeFolder(path.join(root, "new", "data"));
  await folder.hold();
  await folder.close();
  assert.deepEqual(await fs.readdir(path.join(root, "new")), ["data"]);
});

test("a rename outlasts a virus scanner that has the file open", async (t) => {
  const { rename } = fs;
  const { platform } = process;
  let refusals = 2;
  const root = await stage(t, () => {
    t.mock.method(fs, "rename", (from: string, to: string) => {
      if (refusals-- <= 0) return rename(from, to);
      return Promise.reject(Object.assign(new Error("held"), { code: "EPERM" }));
    });
  });
  await fs.writeFile(path.join(root, "old"), "");
  Object.defineProperty(process, "platform", { value: "win32" });
  try {
    await nodeFolder(root).rename("old", "new");
  } finally {
    Object.defineProperty(process, "platform", { value: platform });
  }
  assert.deepEqual(await fs.readdir(root), ["new"]);
});
