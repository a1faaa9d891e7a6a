/** The folder store, the simulated bucket, and the URLs that name stores. */
import assert from "node:assert/strict";
import { mkdir, mkdtemp, readdir, rm, utimes, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { describe, test, type TestContext } from "node:test";
import { pathToFileURL } from "node:url";
import { checkStoreUrl, openStore } from "../../../src/features/bucket/stores/open-store.ts";
import type { LatticeError } from "../../../src/model/error.ts";
import { nodeClock } from "../../../src/platform/node/node-clock.ts";
import { sha256 } from "../../../src/platform/node/sha256.ts";
import { nodeTimers } from "../../../src/platform/node/node-timers.ts";
import { uniqueIds } from "../../../src/platform/unique-ids.ts";
import { VirtualTime } from "../../../src/platform/virtual/virtual-time.ts";
import { storeConformance } from "../../../src/testing/conformance/object-store.ts";
import { SimulatedBucket } from "../../../src/testing/simulated-store.ts";
import { conform } from "../../support/conform.ts";

const platform = { clock: nodeClock, timers: nodeTimers(nodeClock), ids: uniqueIds };
const text = (value: string): Uint8Array => new TextEncoder().encode(value);
const makeFolder = () => mkdtemp(path.join(tmpdir(), "latticework-store-"));
const openFolder = (folder: string, clock = nodeClock) =>
  openStore({ url: pathToFileURL(folder).href }, { ...platform, clock });

conform(
  "object store: folder",
  storeConformance(async () => {
    const parent = await makeFolder();
    // No lock gets stale on a clock that stands still, however slow the disk is.
    const clock = { now: () => 0, wallNow: () => nodeClock.wallNow() };
    return {
      open: (prefix) => openFolder(path.join(parent, `100% ${prefix}`), clock),
      wait: (promise) => promise,
      end: () => rm(parent, { recursive: true }),
    };
  }),
);

conform(
  "object store: simulated",
  storeConformance(() => {
    const time = new VirtualTime({ seed: 7 });
    const bucket = new SimulatedBucket(time);
    return {
      open: (prefix) => bucket.open(prefix, time.node("a")),
      wait: (promise) => time.settled(promise),
      end: () => Promise.resolve(),
    };
  }),
);

describe("a folder store", () => {
  async function folderFor(t: TestContext): Promise<string> {
    const folder = await makeFolder();
    t.after(() => rm(folder, { recursive: true, force: true }));
    return folder;
  }

  test("fails while its parent is missing, and works once that is mounted", async (t) => {
    const volume = path.join(await folderFor(t), "volume");
    const store = openFolder(path.join(volume, "shop"));
    const refusal = { code: "failed_precondition", message: /mount its volume/ };
    await assert.rejects(store.get("head.json"), refusal);
    await assert.rejects(store.put("head.json", text("one")), refusal);
    await mkdir(volume);
    assert.equal(await store.get("head.json"), undefined);
  });

  test("creates its root with the first write, and nothing by reading", async (t) => {
    const volume = await folderFor(t);
    const store = openFolder(path.join(volume, "shop"));
    assert.deepEqual([await store.get("head.json"), await store.list("data/")], [undefined, []]);
    assert.deepEqual(await readdir(volume), []);
    await store.put("data/a", text("one"));
    assert.deepEqual(await readdir(volume), ["shop"]);
  });

  for (const leavesMountPoint of [false, true]) {
    test(`fails once its root ${leavesMountPoint ? "is a bare mount point" : "is gone"}`, async (t) => {
      const root = await folderFor(t);
      const store = openFolder(root);
      await store.put("data/a", text("one"));
      await rm(root, { recursive: true });
      if (leavesMountPoint) await mkdir(root);
      const refusal = { code: "failed_precondition", message: /vanished/ };
      await assert.rejects(store.get("data/a"), refusal);
      await assert.rejects(store.list("data/"), refusal);
      await assert.rejects(store.delete("data/a"), refusal);
      await assert.rejects(store.put("data/a", text("two")), refusal);
      await assert.rejects(store.swap("head.json", text("two"), undefined), refusal);
    });
  }

  test("refuses a root that is a file", async (t) => {
    const file = path.join(await folderFor(t), "file");
    await writeFile(file, "");
    await assert.rejects(openFolder(file).get("a"), { code: "failed_precondition" });
  });

  test("breaks the lock of a killed writer, and removes old leftovers", async (t) => {
    const root = await folderFor(t);
    const staging = path.join(root, ".staging~");
    for (const name of [`lock-${sha256("head.json")}`, "new-old", "new-young"]) {
      await mkdir(path.join(staging, name), { recursive: true });
      await writeFile(path.join(staging, name, "killed"), "half");
    }
    await utimes(path.join(staging, "new-old"), 0, 0);
    let now = 0;
    const store = openFolder(root, { now: () => (now += 1_000), wallNow: () => Date.now() });
    assert.ok(await store.swap("head.json", text("one"), undefined));
    assert.equal(await store.swap("head.json", text("two"), undefined), undefined);
    assert.deepEqual(await readdir(staging), ["new-young"]);
    assert.deepEqual(await store.list(""), ["head.json"]);
  });
});

describe("a simulated bucket", () => {
  function simulate() {
    const time = new VirtualTime({ seed: 7 });
    const bucket = new SimulatedBucket(time);
    const node = time.node("a");
    return { time, bucket, node, store: bucket.open("shop", node) };
  }

  for (const [fault, atOnce, atLast] of [
    ["fail", false, false],
    ["fail-after-effect", true, true],
    ["fail-before-late-effect", false, true],
  ] as const) {
    test(`injects the fault ${fault}`, async () => {
      const { time, bucket, store } = simulate();
      bucket.onRequest = (request) => {
        assert.deepEqual(request, { node: "a", method: "put", key: "shop/a" });
        return fault;
      };
      await assert.rejects(time.settled(store.put("a", text("one"))), { code: "unavailable" });
      assert.equal(bucket.objects.has("shop/a"), atOnce);
      await time.sleep(60_000);
      assert.equal(bucket.objects.has("shop/a"), atLast);
    });
  }

  test("performs the write of a crashed process, and does not answer it", async () => {
    const { time, bucket, node, store } = simulate();
    const events: string[] = [];
    bucket.onChange = (key) => void events.push(key);
    void store.put("a", text("one")).then(() => events.push("answered"));
    node.stop();
    void store.put("b", text("one"));
    await time.sleep(60_000);
    assert.deepEqual(events, ["shop/a"]);
  });

  test("can ignore conditions, and be down", async () => {
    const { time, bucket, store } = simulate();
    bucket.ignoresConditions = true;
    assert.ok(await time.settled(store.swap("a", text("one"), "wrong")));
    bucket.isDown = true;
    await assert.rejects(time.settled(store.get("a")), { code: "unavailable" });
  });
});

describe("the address of a store", () => {
  test("is normalized", () => {
    for (const [given, normal] of [
      ["s3://shop", "s3://shop"],
      ["S3://shop/", "s3://shop"],
      ["s3://my.shop//Prod/eu_1/", "s3://my.shop/Prod/eu_1"],
      ["file:///mnt//shop/", "file:///mnt/shop"],
      ["file:///mnt/a/../my shop", "file:///mnt/my%20shop"],
    ] as const) {
      assert.equal(checkStoreUrl(given, "--bucket"), normal);
      assert.equal(checkStoreUrl(normal, "--bucket"), normal);
    }
  });

  test("is refused with advice, and is not repeated", () => {
    for (const url of [
      ...[undefined, 7, "", "HUSH", "/srv/HUSH", "https://HUSH.invalid/shop"],
      ...["s3://key:HUSH@shop", "s3://key:HUSH/HUSH@shop", "s3://shop?key=HUSH", "s3://"],
      ...["s3://HUSH", "s3://shop:9000/a", "s3://shop/../b", "s3://shop/a b"],
      ...[`s3://shop/${"a".repeat(600)}`, "file://key:HUSH@host/a", "file://shop", "file:shop"],
      ...["file:///", "file:///a%2Fb", "file:///100%"],
    ]) {
      assert.throws(
        () => checkStoreUrl(url, "--bucket"),
        ({ code, message }: LatticeError) =>
          code === "invalid_argument" &&
          message.startsWith("--bucket ") &&
          !message.includes("HUSH"),
        String(url),
      );
    }
  });

  test("needs a plain endpoint and region", () => {
    for (const bad of [
      { endpoint: "127.0.0.1:9000" },
      { endpoint: "http://key:HUSH@127.0.0.1" },
      { region: "eu/HUSH" },
    ]) {
      assert.throws(
        () => openStore({ url: "s3://shop", region: "auto", ...bad }, platform),
        ({ code, message }: LatticeError) =>
          code === "invalid_argument" && !message.includes("HUSH"),
      );
    }
  });
});
