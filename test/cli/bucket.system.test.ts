/** The commands for a cluster with a bucket. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { appendFileSync, renameSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { instantText } from "../../src/views/bucket-views.ts";
import { Project } from "../processes/project.ts";
import { CliProcess, program } from "./cli-process.ts";
import { startSavedShop } from "./saved-shop.ts";

test("an operator rewinds a key, starts and resumes a copy, and is told of a failed last save", async (t) => {
  const { project, bucket, node, add } = await startSavedShop(t);
  const run = (line: string, { address } = node) =>
    project.run([...line.split(" "), "--node", address]);
  const noteOf = async (words: string, at = node): Promise<string> =>
    (JSON.parse((await run(`state get ${words}`, at)).stdout) as { note: string }).note;
  await node.process.said(/bucket {3}file:/);
  await run("call cart/alice remind");
  const then = instantText(await add("tea"));
  await add("milk");
  assert.match((await run("status")).stdout, /newest instant +\d+ s old.*\n +kept +\S+Z to \S+Z/);
  assert.equal(await noteOf(`cart/alice --at ${then}`), "tea");

  const rewind = `state rewind cart/alice --to ${then}`;
  assert.match((await run(rewind.split("T")[0]!)).stderr, /--to takes a time/);
  assert.match((await run(rewind)).stderr, /replaces the state of cart\/alice.*add --yes/);
  const copied = await run(`${rewind} --as cart/copy`);
  assert.match(copied.stdout, /^cart\/copy now has the state/);
  assert.match(copied.stderr, /now lacks a timer for add every 3600000 ms/);
  assert.equal(await noteOf("cart/alice"), "milk");
  const { stderr } = await run(`${rewind} --yes`);
  assert.equal(await noteOf("cart/alice"), "tea");
  assert.doesNotMatch(stderr, /Only the state was restored/);
  await run(`${/state rewind cart\/alice --to \S+/.exec(stderr)![0]} --yes`);
  assert.equal(await noteOf("cart/alice"), "milk");

  const copy = await project.start("--from", bucket, "--at", then);
  await copy.process.said(/PAUSED: .*\n.*latticework resume/);
  assert.equal(await noteOf("cart/alice", copy), "tea");
  assert.match((await run("status", copy)).stderr, /paused copy.*\n.*latticework resume --node/);
  assert.match((await run("resume", copy)).stdout, /now runs its timers/);
  assert.match((await run("resume")).stdout, /nothing has changed/);

  renameSync(project.at("bucket"), project.at("gone"));
  project.write("bucket", "a file, where the folder was");
  await run("call cart/alice add lost");
  node.process.signal("SIGTERM");
  const ended = await node.process.ended;
  assert.notEqual(ended.how, 0);
  assert.match(ended.stderr, /✖ .*could not be saved/);
});

test("a closed terminal loses nothing, and a module may keep that signal for itself", async (t) => {
  const { project, bucket, node } = await startSavedShop(t);
  const run = (line: string, { address } = node) =>
    project.run([...line.split(" "), "--node", address]);
  await run("call cart/alice add tea");
  node.process.signal("SIGHUP");
  assert.equal((await node.process.ended).how, 0);

  appendFileSync(
    project.at("functions.mjs"),
    `process.once("SIGHUP", () => console.log("again"));`,
  );
  const next = await project.start("--bucket", bucket);
  next.process.signal("SIGHUP");
  await next.process.said(/again/);
  assert.equal((await run("call cart/alice add milk", next)).stdout.trim(), "2");
  assert.doesNotMatch(next.process.output, /handing over/);
});

test("SIGTERM ends a node that still waits for its bucket", async (t) => {
  const project = new Project(t, { "functions.mjs": "export const functions = {};" });
  const store = createServer((_, response) => response.writeHead(503).end()).listen(0, "127.0.0.1");
  project.atEnd(() => store.close());
  await once(store, "listening");
  const endpoint = `http://127.0.0.1:${(store.address() as AddressInfo).port}`;
  const env = {
    AWS_ENDPOINT_URL_S3: endpoint,
    AWS_ACCESS_KEY_ID: "the-key-id",
    AWS_SECRET_ACCESS_KEY: "the-secret",
    AWS_SESSION_TOKEN: "",
  };
  const words = ["start", "functions.mjs", "--port", "0", "--bucket", "s3://shop/prod"];
  const node = new CliProcess(words, { file: program, cwd: project.folder, env });
  project.atEnd(() => node.signal("SIGKILL"));
  await node.said(/waiting for the bucket/);
  node.signal("SIGTERM");
  assert.equal((await node.ended).how, 0);
  assert.doesNotMatch(node.output, /the-secret|the-key-id/);
});
