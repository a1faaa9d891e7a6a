/** Where the programs that start nodes find the secret of the cluster. */
import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { secretFromEnvironment } from "../../src/cli/start/secret-from-environment.ts";
import { refuses } from "../support/refuses.ts";
import { savedForms, utf16le } from "../support/saved-texts.ts";

const [one, two] = ["1".repeat(43), "2".repeat(43)];

test("the environment has the secret, or names a file that holds it", async () => {
  const folder = await mkdtemp(path.join(tmpdir(), "secret-"));
  const file = path.join(folder, "secret");
  await writeFile(file, `${one}\n${two}\n`);
  assert.equal(secretFromEnvironment({}), undefined);
  assert.equal(secretFromEnvironment({ LATTICEWORK_SECRET: `${one}\n` }), one);
  assert.deepEqual(secretFromEnvironment({ LATTICEWORK_SECRET_FILE: file }), [one, two]);
  refuses(
    () => secretFromEnvironment({ LATTICEWORK_SECRET_FILE: path.join(folder, "none") }),
    "invalid_argument",
    /LATTICEWORK_SECRET_FILE .*none cannot be read/,
  );
  await writeFile(file, "\n");
  refuses(
    () => secretFromEnvironment({ LATTICEWORK_SECRET_FILE: file }),
    "invalid_argument",
    /must hold one secret/,
  );
  await rm(folder, { recursive: true });
});

test("a secret's file may have a byte-order mark, and bytes that are no text are refused", async (t) => {
  const folder = await mkdtemp(path.join(tmpdir(), "secret-"));
  t.after(() => rm(folder, { recursive: true }));
  const file = path.join(folder, "secret");
  const read = () => secretFromEnvironment({ LATTICEWORK_SECRET_FILE: file });
  for (const bytes of savedForms(`é$${one}\r\n`)) {
    await writeFile(file, bytes);
    assert.equal(read(), `é$${one}`);
  }
  for (const bytes of [Buffer.from(`é${one}`, "latin1"), utf16le(one)]) {
    await writeFile(file, bytes);
    refuses(read, "invalid_argument", /secret cannot be read: .*save it as UTF-8/);
  }
});
