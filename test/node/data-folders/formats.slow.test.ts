/** What older versions wrote down, opened by this one. */
import assert from "node:assert/strict";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { describe, test, type TestContext } from "node:test";
import { crdt, defineFunction, LatticeError, type Functions } from "latticework";
import { launchInspectable } from "../../../scripts/cluster/launch-inspectable.ts";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import { copySample } from "./copy-sample.ts";
import { searcherOf } from "../../../src/client/searcher.ts";
import { searchFeature } from "../../../src/features/search/feature.ts";
import type { LatticeNode } from "../../../src/node/lattice-node.ts";
import type { StateEntry } from "../../../src/features/backup/state-entry.ts";
import { collect } from "../../support/collect.ts";
import * as cursors from "./cursors/functions.ts";
import { hasFreshDocument } from "./events-and-texts/fill.ts";
import * as events from "./events-and-texts/functions.ts";
import * as excerpts from "./excerpts/functions.ts";
import { filledThing } from "./filled-thing.ts";
import { functionsThat } from "./functions.ts";
import * as ledgers from "./ledgers/functions.ts";
import * as migrations from "./migrations/functions.ts";
import { partitionCountOf } from "./partition-count.ts";
import * as sinks from "./sinks/functions.ts";
import * as tables from "./tables/functions.ts";
import * as outcomes from "./task-outcomes/functions.ts";
import * as tasks from "./tasks/functions.ts";
import * as transactions from "./transactions/functions.ts";
import * as unique from "./unique/functions.ts";

/** Lists the formats and releases in which a sample is kept. Every sample has at least format 2. */
async function formatsOf(sample: string): Promise<string[]> {
  const names = await readdir(path.join(import.meta.dirname, sample));
  assert.ok(names.includes("format-2"));
  return names.filter((name) => /^(?:format-|0\.\d)/.test(name));
}

const kindFormats = await formatsOf(".");
const eventFormats = await formatsOf("events-and-texts");
const taskFormats = await formatsOf("tasks");
const transactionFormats = await formatsOf("transactions");
const coldSamples = [
  "cold-keys/format-3",
  "cold-keys/0.3.0",
  "cold-keys/format-4",
  "cold-keys/0.8.0",
  "cold-keys/0.9.0",
];
const partSamples = ["image-parts/format-3", "image-parts/format-4"];

test("there are data folders of the first format", () => {
  assert.ok(kindFormats.includes("format-1") && eventFormats.includes("format-1"));
});

// These tests mostly wait for their nodes to find each other.
describe("the samples", { concurrency: 8 }, () => {
  for (const format of [...kindFormats, ...partSamples, ...coldSamples]) {
    test(`a cluster goes on with its data folders of ${format}`, async (t) => {
      const nodes = await open(t, format, functionsThat({ isOpen: true }));
      // The fifth is there once what was sent before has arrived.
      const keys = await keysOf(nodes, 5);
      assert.deepEqual(keys.get("box/one"), { letters: 1 });
      assert.deepEqual(keys.get("sender/of-one"), { sent: 1 });
      for (const number of [1, 2, 3]) {
        assert.deepEqual(keys.get(`thing/key-${number}`), filledThing(number));
      }
      const timers = nodes.reduce((sum, node) => sum + node.status().timers, 0);
      assert.equal(timers, 3);
      const hasGeneration = nodes[0]!.parts.fence.features.some((each) =>
        each.startsWith("restored="),
      );
      assert.equal(hasGeneration, !["format-1", "format-2", ...partSamples].includes(format));
    });
  }

  for (const format of ["format-4", "0.4.0", "0.8.0", "0.9.0"]) {
    test(`a sink resends its rejected messages from data folders of ${format}`, async (t) => {
      const taken: unknown[] = [];
      const nodes = await open(t, `sinks/${format}`, sinks.functionsThat({ isOpen: true }, taken));
      await sinks.sinkOf(nodes).resend();
      await until("both are published", patienceMs, () => new Set(taken).size === 2);
      assert.deepEqual([...new Set(taken)], sinks.messages);
    });

    test(`keys keep their unique values in data folders of ${format}`, async (t) => {
      const bob = unique.userOf(await open(t, `unique/${format}`, unique.functionsThat()), "bob");
      await assert.rejects(bob.take("held@example.com"), { code: "already_exists" });
      await bob.take("freed@example.com");
    });

    test(`keys keep their versions in data folders of ${format}`, async (t) => {
      const nodes = await open(
        t,
        `migrations/${format}`,
        migrations.functionsThat({ isOpen: true }),
      );
      assert.equal(await migrations.itemOf(nodes, "migrated").price(), 301);
      assert.equal(await migrations.itemOf(nodes, "untouched").price(), 300);
    });

    test(`excerpts and a changed cold table are used from data folders of ${format}`, async (t) => {
      const functions = excerpts.functionsThat();
      const nodes = await open(t, `excerpts/${format}`, functions);
      const searcher = searcherOf<typeof functions>(nodes[0]!.reader);
      const { sum } = await searcher.total("room", { sum: "said", timeoutMs: patienceMs });
      const long = excerpts.roomOf(nodes, "long");
      assert.deepEqual(
        [sum, await long.read(0), await long.read(100)],
        [103, "message 0", "message 100"],
      );
      assert.ok(
        nodes.some(({ parts }) => parts.feature(searchFeature)!.indexes.excerpts.foundCount > 0),
      );
      assert.ok(nodes.some(({ parts }) => parts.foundation.disk!.cold!.branchCount > 0));
    });
  }

  for (const format of ["format-5", "0.5.0", "0.6.0", "0.8.0", "0.9.0"]) {
    test(`open transactions are resolved from data folders of ${format}`, async (t) => {
      const [node] = await open(t, `ledgers/${format}`, ledgers.functionsThat());
      assert.deepEqual(await ledgers.balancesAt(node!), [-1, 1, 0, 0]);
    });
  }

  for (const [format, cursor] of [
    [
      "format-5",
      "eCRADmng9PofYSvvUKfH46YcN5CuxQ7MQCMJfMfqs0_ujixOgqAUy-XQ8kV_4en2cQA26Jp_f8_2AQN_nEOgp6K9r_eU5zOcLszC5WtO47sPcuGc4Dk0HhTvAPOebtBuXeR-aJf7ayXoYBdC64djLH8CBXLTsMsGl6WPPWLiDd6P70F1agjx5MQqujRcywNM6",
    ],
    [
      "0.5.0",
      "ereJbyX4zEtz2fFPIjvT3oTNvH1o6olDt2Z7LAaKbcxT8qViMe2rpMD95wDGgq0R2XdyW0n2k3lNIPh3QoW0mFVz4dBpavMwG8akC1TjlGMhLgcvs6f2AK-ot4dyFKO90-7qC1a-ppZBdoUJxHayMz9gPDfOZH4Frj95pAXmJVAyi0Fn02QKYghxBOBdeqFt-",
    ],
    [
      "0.6.0",
      "e7zgJLvSnYb3FTg-48cyejRMBj95Iib-k5eBFxoe03Op4Vtby-FmlLD8cCttoqX_K3jGRBZR4A8-807WlCAiFrPZCMJ-EzLQh4wf-xbprDHs1R5i0B8xZWDcGdeyKAPp4hUAOJVwsdl4xSPOG5XVfiAYZFZmCpMZY8hcw_J0Vr0Rk_gfdFqqD01UCQvwdP-5f",
    ],
    [
      "0.8.0",
      "enHGecUfgLFos3Cq9kBSGOLJtkcRSX3_oDHHuowRz0fxnQKqK4cO1x8XaPw8rGSaKLgUzMFsoU56WZdsP3G5c_BJGzxs5kz9gZJSj0JaAeQIiyNduZ1XHSEjB19M79C1qkizXujlR46VSegt5FlCJirO2cwus4y58vv9CWu-Tf5kzacmSBUByuKUOTusNeiil",
    ],
    [
      "0.9.0",
      "ekevSLuIEFSJhk7GoxiyHJY3tMNESIZllSjxHfildCcMpazJIEWtC5qsOq-8SOkP9yWkJP42nmlifrEbIpaPyPaT2t9duoXNpfRwSnc-0E-DTvW3lLoZ6i-R8Z6zFhy2HOdPE2fTQJpYvyhDpadPgLJMZNleSVXTbj5c1x3z8m4sstVTqcj1haRP7gHxcQgdS",
    ],
  ] as const) {
    test(`an encrypted cursor still works in data folders of ${format}`, async (t) => {
      const nodes = await open(t, `cursors/${format}`, cursors.functionsThat());
      const shop = cursors.shopOf(nodes).with({ timeoutMs: patienceMs });
      assert.deepEqual((await shop.page(cursor)).items, [{ key: "second", values: { cents: 2 } }]);
    });
  }

  test("a table's cursor that 0.9.0 has encrypted still works", async (t) => {
    const log = defineFunction({
      state: { rows: crdt.table() },
      handlers: {
        page({ state: { rows } }, cursor?: string) {
          for (const key of [1, 2]) rows.set(key, 0);
          return rows.page({ cursor, limit: 1 });
        },
      },
    });
    const nodes = await open(t, "cursors/0.8.0", { ...cursors.functionsThat(), log });
    const key = nodes[0]!.get<typeof log>("log", "a").with({ timeoutMs: patienceMs });
    const cursor =
      "eryOKNIGxB8QFq0-XZ4n1ZH5YBa6PPdD0vJ7YGZJDjj27fYqjgyrtQHPVjMcvBMJaon-ymFbZBqkM4HKUaT4akLxwAXw75CxfLgTSrHFSumPdmaEfJjwzy7pSILJ1keTvJv1eKAaxAayuMmU2leYZVWOaRCjozrsMSl6rI1A-WFjoOgh9liBRPQylde__5RwC";
    assert.deepEqual(await key.page(cursor), { items: [{ key: 2, value: 0 }] });
  });

  for (const format of eventFormats) {
    test(`events, followers and texts go on from data folders of ${format}`, async (t) => {
      const nodes = await open(
        t,
        `events-and-texts/${format}`,
        events.functionsThat({ isOpen: true }),
      );
      const node = nodes[0]!;
      for (const key of events.keys) {
        const page = node.get<events.Known["page"]>("page", key).with({ timeoutMs: patienceMs });
        await page.append({ title: "c", body: " again" });
        await page.remark("new");
        for (const who of ["fan", "author"]) {
          const reader = node.get<events.Known["reader"]>("reader", `${who} of ${key}`);
          const heard = () => reader.with({ timeoutMs: patienceMs }).heard();
          await until("all is heard", patienceMs, async () => (await heard()).endsWith("new;"));
          assert.equal(await heard(), "early;late;new;");
        }
        const kept = (await collect(page.events(), 3)).map(({ data }) => data);
        assert.deepEqual(kept, ["early", "late", "new"]);
        assert.ok(nodes.every((each) => hasFreshDocument(each, key)));
        const states = await keysOf(nodes, 4 * events.keys.length);
        assert.deepEqual(states.get(`page/${key}`), { title: "abc", body: "before after again" });
        assert.deepEqual(states.get(`page/copy of ${key}`), { title: "kurz", body: "größer" });
      }
    });
  }

  for (const format of taskFormats) {
    test(`tasks go on from data folders of ${format}`, async (t) => {
      const [node] = await open(t, `tasks/${format}`, tasks.functionsThat({ isOpen: true }));
      const job = (id: string) =>
        node!.get<tasks.Known["job"]>("job", id).with({ timeoutMs: patienceMs });
      assert.equal(await job("waiting").notify(), true);
      const ends: Record<string, string> = {};
      for (const id of tasks.ids)
        await until(`${id} ends`, patienceMs, async () => (ends[id] = await job(id).end()) !== "");
      assert.deepEqual(ends, {
        cancelled: "cancelled",
        ended: "größer once 1",
        notified: "größer once 2 go",
        retrying: "größer once 2",
        running: "größer once 2",
        sleeping: "größer once 1",
        waiting: "größer once 1 go",
      });
    });
  }

  for (const format of transactionFormats) {
    test(`transactions and connectors go on from data folders of ${format}`, async (t) => {
      const published: unknown[] = [];
      const functions = transactions.functionsThat({ isOpen: true }, published);
      const [node] = await open(t, `transactions/${format}`, functions);
      await until("all is published", patienceMs, () => published.includes(300));
      const balanceOf = (key: string) =>
        node!.get<typeof functions.till>("till", key).with({ timeoutMs: patienceMs }).balance();
      assert.deepEqual([await balanceOf("{shop}ann"), await balanceOf("{shop}bob")], [-321, 321]);
      assert.deepEqual([...new Set(published)], [1, 20, 300]);
    });
  }

  for (const format of ["format-3", "0.3.0", "format-4", "0.8.0", "0.9.0"]) {
    test(`a task replays the order, causes and buffers in data folders of ${format}`, async (t) => {
      const functions = outcomes.functionsThat({ isOpen: true });
      const job = outcomes.jobOf(await open(t, `task-outcomes/${format}`, functions));
      assert.equal(await job.notify(), true);
      await until("the task ends", patienceMs, async () => (await job.end()) !== "");
      assert.equal(
        await job.end(),
        "0,300,600; 1,größer; CardError: declined; 402; Error: expired",
      );
    });

    test(`a table has its rows in data folders of ${format}`, async (t) => {
      const functions = tables.functionsThat();
      const [node] = await open(t, `tables/${format}`, functions);
      const lobby = node!.get<typeof functions.room>("room", "lobby");
      assert.deepEqual(await lobby.with({ timeoutMs: patienceMs }).read(), ["tea", tables.rows]);
    });
  }
});

/** Starts both nodes on copies of their folders. */
async function open(t: TestContext, from: string, functions: Functions): Promise<LatticeNode[]> {
  const folder = await mkdtemp(path.join(tmpdir(), "data-folders-"));
  t.after(() => rm(folder, { recursive: true }));
  await copySample(path.join(import.meta.dirname, from), folder);
  const nodes: LatticeNode[] = [];
  t.after(() => Promise.all(nodes.map((node) => node.leave())));
  const start = async (id: string, join: readonly string[]): Promise<string> => {
    const dataDir = path.join(folder, id);
    const options = { functions, dataDir, join, listen: { port: 0 }, logger: "silent" } as const;
    const coldKeys = /^(cold-keys|excerpts)/.test(from);
    const node = await launchInspectable(
      { ...options, coldKeys },
      { ways: new Map(), partitionCount: partitionCountOf(from) },
    );
    assert.equal(node.identity.id, id);
    nodes.push(node);
    return node.identity.address;
  };
  await start("b", [await start("a", [])]);
  return nodes;
}

/** Reads until so many keys were seen: partitions are still changing hands. */
async function keysOf(
  nodes: readonly LatticeNode[],
  count: number,
): Promise<Map<string, StateEntry["state"]>> {
  const keys = new Map<string, StateEntry["state"]>();
  await until(`there are ${count} keys`, patienceMs, async () => {
    try {
      const entries = await Promise.all(nodes.map((node) => collect(node.exportState())));
      for (const entry of entries.flat()) keys.set(`${entry.function}/${entry.key}`, entry.state);
    } catch (error) {
      if (!(error instanceof LatticeError) || error.code !== "not_owner") throw error;
    }
    return keys.size >= count;
  });
  return keys;
}
