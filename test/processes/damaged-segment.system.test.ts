/** A real node with cold keys, whose log is damaged while it runs. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { CliProcess, program } from "../cli/cli-process.ts";
import { Project } from "./project.ts";

const functions = `
  import { crdt, defineFunction } from "latticework";
  export const file = defineFunction({
    acks: "durable",
    state: { text: crdt.register("") },
    handlers: { put: (ctx) => ctx.state.text.set(("text of " + ctx.key + ".").padEnd(200_000)) },
    queries: { read: (ctx) => ctx.state.text.value.trimEnd() },
  });`;

test("a node that cannot read a cold key exits and names the file, and the key never looks empty", async (t) => {
  const project = new Project(t, { "functions.mjs": functions });
  const start = () => {
    const words = "start functions.mjs --port 0 --partitions 32 --data-dir data --cold-keys";
    const env = { NODE_OPTIONS: "--max-old-space-size=96 --max-semi-space-size=4" };
    const started = new CliProcess(words.split(" "), { file: program, cwd: project.folder, env });
    project.atEnd(() => (started.signal("SIGKILL"), started.ended));
    return started;
  };
  const node = start();
  const [, address = ""] = await node.said(/(ws:\S+) {2}cluster/);
  const get = await project.connect([{ address }]);
  for (let at = 0; at < 500; at++) await get("file", `k${at}`)["put"]!();
  assert.equal(await get("file", "k1")["read"]!(), "text of k1.");

  for (const name of readdirSync(project.at("data/log-1"))) {
    if (name.endsWith(".segment")) damage(project.at(`data/log-1/${name}`), "text of k0.");
  }
  const answer = get("file", "k0")["read"]!().catch(() => "none");
  assert.equal(await Promise.race([answer, node.ended.then(() => "none")]), "none");
  assert.equal((await node.ended).how, 1);
  assert.match(node.output, /data\/log-1\/\d+\.segment cannot be read.*damaged/);
  assert.doesNotMatch(node.output, /defect/);

  const again = start();
  await assert.rejects(again.said(/ws:\S+ {2}cluster/));
  assert.equal((await again.ended).how, 1);
  assert.match(again.output, /damaged.*backup/s);
});

/** Overwrites the first byte of each occurrence of `text`, in place. */
function damage(file: string, text: string): void {
  const bytes = readFileSync(file);
  while (bytes.includes(text)) bytes[bytes.indexOf(text)] = 0;
  writeFileSync(file, bytes, { flag: "r+" });
}
