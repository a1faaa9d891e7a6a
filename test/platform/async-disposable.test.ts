import assert from "node:assert/strict";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { build } from "esbuild";
import { asyncDisposable } from "../../src/platform/async-disposable.ts";

void test("leaving a block of `await using` ends what it holds", async () => {
  let ends = 0;
  {
    await using held = asyncDisposable({ name: "x" }, () => {
      ends++;
      return Promise.resolve();
    });
    assert.equal(held.name, "x");
  }
  assert.equal(ends, 1);
});

void test("it also does where JavaScript has no symbol for that yet, as in Safari", async () => {
  const source = `
    import { asyncDisposable } from "./src/platform/async-disposable.ts";
    globalThis.run = async () => {
      let ends = 0;
      const held = asyncDisposable({}, async () => { ends += 1; });
      { await using inner = held; }
      return [typeof Symbol.asyncDispose, ends, Object.keys(held)];
    };`;
  const stdin = { contents: source, resolveDir: process.cwd(), loader: "ts" } as const;
  const bundle = await build({ stdin, bundle: true, write: false, target: "safari17" });
  const realm: { run?: () => Promise<unknown[]> } = {};
  // Where the engine has the symbol, it cannot be deleted.
  const older = "Symbol = { for: Symbol.for, iterator: Symbol.iterator };";
  runInNewContext(`${older} ${bundle.outputFiles[0]!.text}`, realm);
  assert.deepEqual([...(await realm.run!())].flat(), ["undefined", 1]);
});
