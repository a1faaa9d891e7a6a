/** How `dev` reads `.env` and `.env.local`. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";
import nextEnv from "@next/env";
import * as fc from "fast-check";
import { EnvFile } from "../../src/cli/dev/env-file.ts";
import { savedForms, utf16le } from "../support/saved-texts.ts";

function projectOf(t: TestContext, environment: NodeJS.ProcessEnv = {}) {
  const folder = mkdtempSync(path.join(tmpdir(), "latticework-env-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const file = new EnvFile(path.join(folder, ".env"), environment);
  const load = (files: Record<string, string | Buffer>): NodeJS.ProcessEnv => {
    for (const [name, text] of Object.entries(files)) writeFileSync(path.join(folder, name), text);
    file.load();
    return environment;
  };
  return { file, load };
}

test(".env is read with any byte-order mark, and yields to .env.local and the environment", (t) => {
  const { file, load } = projectOf(t, { OWN: "shell" });
  const text = `KEY="süß #1"\r\n  # a comment\r\nOWN=file\r\n  \r\njunk\r\nexport LAST=2\r\n`;
  for (const bytes of savedForms(text))
    assert.deepEqual(load({ ".env": bytes }), { OWN: "shell", KEY: "süß #1", LAST: "2" });
  const local = "OWN=local\nKEY=local";
  assert.deepEqual(load({ ".env.local": local }), { OWN: "shell", KEY: "local", LAST: "2" });
  for (const each of file.paths) rmSync(each);
  assert.deepEqual(load({}), { OWN: "shell" });
});

test("a secret that contains $ stays as it is, in both files and in any quotes", (t) => {
  const { load } = projectOf(t, { OWN: "shell" });
  for (const secret of ["$2b$10$N9qo8uLO", "pa$$word", "a${OWN}$OWN", "a\\$b", "${A:-b}"])
    for (const quote of ["", "'", '"']) {
      const value = quote + secret + quote;
      const { A, B } = load({ ".env": `A=${value}`, ".env.local": `B=${value}` });
      assert.deepEqual([A, B], [secret, secret]);
    }
});

test("a file in another encoding is refused by name, without its values", (t) => {
  const { load } = projectOf(t);
  // PowerShell's `>>` appends UTF-16 to a file of any encoding.
  const appended = Buffer.concat([Buffer.from("A=1\n"), utf16le("KEY=hunter\r\n")]);
  for (const bytes of [Buffer.from("KEY=hunteré\n", "latin1"), utf16le("KEY=hunter"), appended])
    assert.throws(() => load({ ".env": bytes }), /\.env cannot be read: (?!.*hunter).*as UTF-8/);
});

test("dev names the files and variables that Next.js reads otherwise, and no value", (t) => {
  const { file, load } = projectOf(t, { SHELL_WINS: "$shell" });
  load({ ".env": "HOST=secret\nSHELL_WINS=$HOST", ".env.local": "PRICE=5$" });
  assert.deepEqual(file.differencesFromNext(), []);
  load({ ".env.local": "URL=$HOST/secret\nKEY=secret\\$", ".env.development": "ADDED=secret" });
  const told = file.differencesFromNext().join("\n");
  assert.match(told, /ignores \.env\.development, .*\n.*does not expand \$ in KEY, URL,/);
  assert.doesNotMatch(told, /secret/);
});

test("dev warns of every value that the loader of Next.js changes", async (t) => {
  const { file, load } = projectOf(t);
  const { env } = process;
  const values = fc.string({ unit: fc.constantFrom("$", "{", "}", "a", ":-", "\\", "/") });
  for (const value of await fc.sample(values, { seed: 1, numRuns: 200 })) {
    const contents = `LATTICE_KEY=${value}`;
    const ours = load({ ".env": contents })["LATTICE_KEY"];
    // The loader writes into `process.env`.
    process.env = {};
    try {
      const [theirs] = nextEnv.processEnv([{ path: ".env", contents, env: {} }]);
      if (theirs!["LATTICE_KEY"] !== ours)
        assert.equal(file.differencesFromNext().length, 1, value);
    } finally {
      process.env = env;
    }
  }
});
