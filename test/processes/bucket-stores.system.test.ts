/** The S3 store against a real server, and the folder store among real processes. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { createInterface } from "node:readline";
import { after, before, describe, test } from "node:test";
import { pathToFileURL } from "node:url";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { openStore } from "../../src/features/bucket/stores/open-store.ts";
import type { StoreAddress } from "../../src/features/bucket/stores/store-address.ts";
import { nodeClock } from "../../src/platform/node/node-clock.ts";
import { nodeTimers } from "../../src/platform/node/node-timers.ts";
import { uniqueIds } from "../../src/platform/unique-ids.ts";
import { storeConformance } from "../../src/testing/conformance/object-store.ts";
import { conform } from "../support/conform.ts";
import { requires } from "../support/requires.ts";
import { startSeaweed, type Seaweed } from "../support/seaweed.ts";

const platform = { clock: nodeClock, timers: nodeTimers(nodeClock), ids: uniqueIds };
const text = (value: string): Uint8Array => new TextEncoder().encode(value);

describe("SeaweedFS", requires("weed"), () => {
  let server: Seaweed;
  before(async () => {
    server = await startSeaweed();
  });
  after(() => server[Symbol.asyncDispose]());

  function open(prefix: string, changes: Partial<StoreAddress> = {}, clock = nodeClock) {
    const { endpoint, region, bucket, credentials } = server;
    const url = `s3://${bucket}/${prefix}`;
    const address = { url, endpoint, region, credentials: () => credentials, ...changes };
    return openStore(address, { ...platform, clock });
  }

  let caseCount = 0;
  conform(
    "object store: S3",
    storeConformance(() => {
      const folder = `case-${caseCount++}`;
      return {
        open: (prefix) => open(`${folder}/${prefix}`),
        wait: (promise) => promise,
        end: () => Promise.resolve(),
      };
    }),
  );

  test("a store may have the whole bucket", async () => {
    const store = open("");
    await store.put("top", text("one"));
    assert.deepEqual(await store.list(""), ["top"]);
  });

  test("wrong credentials are refused as such", async () => {
    for (const wrong of [{ accessKeyId: "nobody" }, { secretAccessKey: "wrong" }]) {
      const store = open("a", { credentials: () => ({ ...server.credentials, ...wrong }) });
      await assert.rejects(store.get("a"), { code: "unauthenticated" });
      await assert.rejects(store.put("a", text("one")), { code: "unauthenticated" });
    }
  });

  test("a missing bucket does not look empty", async () => {
    const store = open("", { url: "s3://absent/a" });
    const refusal = { code: "failed_precondition", message: /create the bucket/ };
    await assert.rejects(store.get("a"), refusal);
    await assert.rejects(store.list("data/"), refusal);
    await assert.rejects(store.delete("a"), refusal);
    await assert.rejects(store.swap("a", text("one"), undefined));
  });

  test("a clock that is an hour late is named", async () => {
    const clock = { now: () => nodeClock.now(), wallNow: () => nodeClock.wallNow() - 3_600_000 };
    await assert.rejects(open("a", {}, clock).get("a"), { message: /this machine's clock/ });
  });

  test("a server that hangs is unavailable, until it goes on", async () => {
    const store = open("paused");
    server.pause();
    await assert.rejects(store.get("a"), { code: "unavailable" }).finally(() => server.resume());
    assert.equal(await store.get("a"), undefined);
  });

  test("a killed server is unavailable, and comes back with what it has acknowledged", async () => {
    const store = open("killed");
    const large = new Uint8Array(20_000_000).fill(7);
    await store.put("data/large", large);
    const version = await store.swap("head.json", text("one"), undefined);
    await server.kill();
    await assert.rejects(store.get("head.json"), { code: "unavailable" });
    await server.restart();
    assert.deepEqual(await store.get("head.json"), { bytes: text("one"), version });
    assert.equal(Buffer.compare((await store.get("data/large"))!.bytes, large), 0);
  });
});

/** Counts up by swaps, and prints each number that it has won. Its clock runs 1,000 times fast. */
const counter = `
  import { openStore } from "./src/features/bucket/stores/open-store.ts";
  import { nodeClock } from "./src/platform/node/node-clock.ts";
  import { nodeTimers } from "./src/platform/node/node-timers.ts";
  import { uniqueIds as ids } from "./src/platform/unique-ids.ts";
  const clock = { ...nodeClock, now: () => nodeClock.now() * 1000 };
  const store = openStore({ url: process.argv[1] }, { clock, timers: nodeTimers(nodeClock), ids });
  for (;;) {
    const head = await store.get("head");
    const next = String(Number(Buffer.from(head?.bytes ?? "0")) + 1);
    const version = await store.swap("head", Buffer.from(next), head?.version).catch((error) => {
      if (error.code !== "unavailable") throw error;
    });
    if (version !== undefined) console.log(next);
  }
`;

test("processes that are stopped and killed in a folder never win the same swap", async (t) => {
  const folder = await mkdtemp(path.join(tmpdir(), "latticework-store-"));
  const words = ["--import", "tsx", "--input-type=module", "-e", counter];
  const children = Array.from({ length: 4 }, () =>
    spawn(process.execPath, [...words, pathToFileURL(folder).href], {
      cwd: repositoryRoot,
      stdio: ["ignore", "pipe", "inherit"],
    }),
  );
  const closed = Promise.all(children.map((child) => once(child, "close")));
  t.after(async () => {
    for (const child of children) child.kill("SIGKILL");
    await closed;
    await rm(folder, { recursive: true });
  });
  const won: string[] = [];
  const winsPerKill = 100;
  for (const child of children) {
    createInterface(child.stdout).on("line", (line) => {
      won.push(line);
      const living = children.filter((_, index) => index >= Math.floor(won.length / winsPerKill));
      for (const other of children) other.kill(living.includes(other) ? "SIGCONT" : "SIGKILL");
      if (living.length > 1) living[won.length % living.length]!.kill("SIGSTOP");
    });
  }
  await closed;
  assert.ok(won.length >= children.length * winsPerKill);
  assert.equal(new Set(won).size, won.length);
});
