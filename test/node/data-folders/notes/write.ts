/**
 * Writes a data folder whose journal has open sends in notes, and compresses each of its files:
 * `node --import tsx test/node/data-folders/notes/write.ts VERSION`.
 */
import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { gzipSync } from "node:zlib";
import { startNode } from "latticework/node";
import { functionsOf, nodeOptions } from "./functions.ts";

const dataDir = path.join(import.meta.dirname, process.argv[2]!);
assert.ok(!existsSync(dataDir), "the sample exists, and is never written again");
const functions = functionsOf(false);
// Nobody listens at this address, so a node that opens the sample finds no member.
const node = await startNode({ ...nodeOptions, functions, dataDir, advertise: "ws://127.0.0.1:1" });
for (const word of ["one", "two", "three"]) await node.get("writer", "bob").say(word);
rmSync(path.join(dataDir, "lock"), { recursive: true, force: true });
for (const found of readdirSync(dataDir, { recursive: true, withFileTypes: true })) {
  if (!found.isFile()) continue;
  const file = path.join(found.parentPath, found.name);
  writeFileSync(`${file}.gz`, gzipSync(readFileSync(file)));
  rmSync(file);
}
// A node that left in order would wait for the call that hangs.
process.kill(process.pid, "SIGKILL");
