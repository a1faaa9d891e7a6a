/** Tables in exports, imports, backups and restores. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { UnfinishedKeys } from "../../../src/cli/state/unfinished-keys.ts";
import { searcherOf } from "../../../src/client/searcher.ts";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { crdt } from "../../../src/definition/kinds.ts";
import { importedTables } from "../../../src/features/backup/imported-rows.ts";
import type { RestoreOptions } from "../../../src/features/backup/restore-key.ts";
import type { ImageEntry, StateEntry } from "../../../src/features/backup/state-entry.ts";
import type { WriteOptions } from "../../../src/features/backup/write-state.ts";
import { LongFields } from "../../../src/features/backup/lines/long-fields.ts";
import { unmarked } from "../../../src/gateway/admin/format-mark.ts";
import { readEntry } from "../../../src/features/backup/lines/long-lines.ts";
import { partitionLines } from "../../../src/gateway/admin/partition-lines.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { collect } from "../../support/collect.ts";

const room = defineFunction({
  ttlMs: 3_600_000,
  state: { rings: crdt.counter(), messages: crdt.table<string>() },
  index: { size: ({ messages }) => messages.size },
  handlers: {
    say: (ctx, key: number) => ctx.state.messages.set(key, "said"),
    ring: (ctx) => ctx.state.rings.add(ctx.state.messages.size),
  },
  queries: { size: (ctx) => ctx.state.messages.size, rings: (ctx) => ctx.state.rings.value },
});

const rowsOf = (count: number): [number, string][] =>
  Array.from({ length: count }, (_, at) => [at, `${at} "],[\\ `.padEnd(5_000, "x")]);
/** More rows than one commit takes. */
const many = rowsOf(300);
const lineWith = (parts: object): string =>
  JSON.stringify({ function: "room", key: "lobby", ...parts });

async function started(ids = ["a"]) {
  const options = { functions: { room }, seed: 1, partitionCount: 1 };
  const cluster = await SimulatedCluster.create(options);
  const { time } = cluster;
  for (const id of ids) {
    cluster.start(id, { join: id === "a" ? [] : ["a"] });
    await time.sleep(3_000);
  }
  const node = cluster.running().at(-1)!;
  const { caller, foundation } = node.parts;
  const { platform } = foundation;
  const parse = async (line: string) => {
    const entry = readEntry(Buffer.from(line), platform, (_, name) => name === "messages");
    return unmarked(await time.settled(entry));
  };
  const leader = () => cluster.running().find(({ parts }) => parts.partitions.isPrimary(0))!;
  const slices = (cut?: string) =>
    partitionLines(leader(), 0, {
      functions: undefined,
      after: "",
      form: cut === undefined ? "values" : "images",
      cut,
    });
  const read = async (cut?: string) => (await time.settled(collect(slices(cut)))).join("").trim();
  return {
    cluster,
    leader,
    time,
    node,
    platform,
    slices,
    read,
    lobby: node.get<typeof room>("room", "lobby"),
    rows: async () => (JSON.parse(await read()) as StateEntry).rows?.["messages"],
    backUp: async () => read((await time.settled(node.backups.takeCut())).id),
    write: async (line: string, how?: WriteOptions) =>
      time.settled(node.writeState(await parse(line), how)),
    restore: async (line: string, step: RestoreOptions["step"]) =>
      time.settled(node.restoreKey((await parse(line)) as ImageEntry, { step, backup: "b" })),
    /** Makes the key what 0.6.0 made it during a load. */
    leaveHalfWritten() {
      const fields = { "x/": { id: "load", changedAt: 0 }, "o/messages": {} };
      const input = { state: { fields, changedAt: 0 }, before: 0, isDryRun: false };
      return time.settled(caller.change("room/lobby", "(adopt)", input));
    },
    /** Runs `event` once, in the middle of the next load. */
    midway(event: () => Promise<unknown>): void {
      const change = caller.change.bind(caller);
      let count = 0;
      caller.change = async (...args) => {
        if (++count === 6) await event();
        return change(...args);
      };
    },
  };
}

const cutOff = () => Promise.reject(new Error("cut off"));
const always = { replaceBefore: 4e12 };

for (const [size, messages] of Object.entries({ small: rowsOf(3), large: many })) {
  const line = lineWith({ state: { rings: 1 }, rows: { messages } });

  test(`a ${size} table is imported and restored as it was, and only once`, async () => {
    const old = await started();
    assert.equal(await old.write(line, { isDryRun: true }), "written");
    assert.equal(await old.read(), "");
    await old.write(line);
    const [entry] = await old.time.settled(collect(old.node.exportState()));
    assert.deepEqual(entry!.rows, { messages });
    assert.notEqual(entry!.expiresAt, undefined);
    const [exported, saved] = [await old.read(), await old.backUp()];
    for (const from of [exported, saved]) {
      const anew = await started(["a", "b", "c"]);
      assert.deepEqual([await anew.write(from), await anew.write(from)], ["written", "same"]);
      assert.equal(await anew.read(), exported);
      await anew.time.settled(anew.lobby.say(messages.length - 1));
      assert.equal(await anew.write(from), "later");
      assert.equal(await anew.write(from, always), "written");
      assert.deepEqual(await anew.rows(), messages);
    }
    const anew = await started(["a", "b", "c"]);
    const ends = [];
    for (const step of ["ask", "reserve", "begin", "fill", "ask"] as const)
      ends.push(await anew.restore(saved, step));
    assert.deepEqual(ends, ["reserved", "reserved", "written", "same", "same"]);
    assert.equal(await anew.read(), exported);
  });

  test(`a ${size} table is imported as people edit it`, async () => {
    const { write, rows } = await started();
    const named = messages.map(([key, text]) => [`k${1_000 + key}`, text] as const);
    for (const [parts, wanted] of [
      [{ rows: { messages: [[1, "old"], ...messages.toReversed(), ...messages] } }, messages],
      [
        { rows: { messages: messages.slice(1) }, state: { messages: { size: 9 } } },
        messages.slice(1),
      ],
      [{ state: { messages } }, messages],
      [{ state: { messages: Object.fromEntries(named) } }, named],
      [{ state: { rings: 1, messages: { size: 9 } }, rows: { messages: [] } }, undefined],
    ] as const) {
      assert.equal(await write(lineWith(parts), always), "written");
      assert.deepEqual(await rows(), wanted);
    }
  });

  test(`a faulty line leaves a ${size} table as it is`, async () => {
    const { write, rows } = await started();
    await write(line);
    const withRow = (row: unknown) => lineWith({ rows: { messages: [...messages, row] } });
    for (const [faulty, message] of [
      [lineWith({ state: { messages: { size: 3 } } }), /would erase the rows/],
      [lineWith({ rows: { messages: { size: 3 } } }), /a table is a list/],
      [lineWith({ rows: { mesages: messages } }), /mesages/],
      [lineWith({ rows: { messages }, state: { messages } }), /keep them together/],
      [withRow([null, "x"]), new RegExp(`messages\\[${messages.length}\\]: a row key`)],
      [withRow([1]), /a row is \[key, value\]/],
      [withRow(["id", "x"]).replace('"id"', "912345678901234567"), /more digits/],
      [line.slice(0, -100), /not valid JSON/],
    ] as const)
      await assert.rejects(write(faulty, always), { code: "invalid_argument", message });
    assert.deepEqual(await rows(), messages);
  });
}

test("an abandoned import leaves its key readable, and frees it within seconds", async () => {
  const site = await started(["a", "b", "c"]);
  await site.write(lineWith({ rows: { messages: rowsOf(3) } }));
  const before = await site.read();
  site.midway(cutOff);
  await assert.rejects(site.write(lineWith({ rows: { messages: many } }), always), /cut off/);
  const ring = (timeoutMs: number) => site.time.settled(site.lobby.with({ timeoutMs }).ring());
  await assert.rejects(ring(2_000), /is replacing it/);
  assert.deepEqual([await site.time.settled(site.lobby.size()), await site.read()], [3, before]);
  await ring(5_000);
});

test("a slow import does not overwrite what a handler has written meanwhile", async () => {
  const site = await started();
  site.midway(async () => {
    await site.lobby.say(7);
  });
  const line = lineWith({ rows: { messages: many }, changedAt: "1970-01-01T00:00:02Z" });
  assert.deepEqual([await site.write(line), await site.rows()], ["later", [[7, "said"]]]);
});

test("a key that an earlier release has left half written never passes for whole, and can be imported", async () => {
  const site = await started(["a", "b", "c"]);
  const timers = [{ id: "bell", handler: "ring", at: "2001-01-01T00:00:00Z" }];
  const line = lineWith({ rows: { messages: many }, timers });
  await site.leaveHalfWritten();
  for (const use of [() => site.time.settled(site.lobby.size()), site.read, site.backUp])
    await assert.rejects(use(), /repeat the import/);
  await site.write(lineWith({ key: "other", state: { rings: 1 } }));
  const options = {
    functions: undefined,
    after: "",
    form: "values",
    namesUnfinished: true,
  } as const;
  const lines = await site.time.settled(collect(partitionLines(site.leader(), 0, options)));
  const unfinished = new UnfinishedKeys();
  assert.match(String(unfinished.filter(Buffer.from(lines.join("")))), /^.*"other".*\n$/);
  assert.deepEqual(unfinished.leftOut, { unfinished: { count: 1, keys: ["room/lobby"] } });
  const reported = () => site.leader().parts.hooks.reports.placeholders!();
  // The next primary finds the key packed.
  await site.time.sleep(120_000);
  site.cluster.crash(site.leader().identity.id);
  await site.time.sleep(20_000);
  assert.deepEqual(reported(), { count: 1, examples: ["room/lobby"], isProgressing: false });
  assert.equal(await site.write(line), "written");
  assert.equal(reported().count, 0);
  await site.time.sleep(20_000);
  assert.equal(await site.time.settled(site.lobby.rings()), many.length);
});

test("an operator can delete a key in the middle of its import", async () => {
  const site = await started();
  const dated = (second: number) => ({ changedAt: `1970-01-01T00:00:0${second}Z` });
  await site.write(lineWith({ rows: { messages: rowsOf(3) }, ...dated(1) }));
  site.midway(() => site.node.parts.caller.change("room/lobby", "(delete)", null));
  assert.equal(await site.write(lineWith({ rows: { messages: many }, ...dated(2) })), "later");
  assert.equal(await site.time.settled(site.lobby.size()), 0);
  assert.equal(site.node.parts.hooks.reports.placeholders!().count, 0);
});

test("an interrupted restore can be resumed, in either pass", async () => {
  for (const [expiresAt, step] of [
    ["never", "reserve"],
    [undefined, "begin"],
  ] as const) {
    const [old, anew] = [await started(), await started()];
    await old.write(lineWith({ rows: { messages: many }, expiresAt }));
    const saved = await old.backUp();
    if (step === "begin") await anew.restore(saved, "reserve");
    anew.midway(cutOff);
    await assert.rejects(anew.restore(saved, step), /cut off/);
    const size = anew.time.settled(anew.lobby.size());
    if (step === "begin") await assert.rejects(size, /--resume/);
    else assert.equal(await size, 0);
    assert.equal(await anew.restore(saved, "ask"), "reserved");
    if (step === "begin") assert.equal(await anew.restore(saved, "reserve"), "reserved");
    assert.equal(await anew.restore(saved, step), "written");
    assert.equal(await anew.read(), await old.read());
  }
});

test("a key that is partly imported is left out of searches, and counted", async () => {
  const site = await started();
  const searcher = searcherOf<{ room: typeof room }>(site.node.reader);
  const total = async () => {
    const { sum, leftOut } = await site.time.settled(
      searcher.total("room", { sum: "size", partial: true }).then(),
    );
    return [sum, leftOut?.examples];
  };
  const line = lineWith({ rows: { messages: many } });
  await site.leaveHalfWritten();
  assert.deepEqual(await total(), [0, [{ key: "lobby", reason: "import" }]]);
  await site.write(line);
  assert.deepEqual(await total(), [many.length, undefined]);
});

test("a damaged row in a backup is found before anything is written", async () => {
  const [old, anew] = [await started(), await started()];
  await old.write(lineWith({ rows: { messages: many } }));
  const damaged = (await old.backUp()).replace(btoa("xxx"), btoa("xyx"));
  await assert.rejects(anew.write(damaged), { code: "incompatible" });
  await assert.rejects(anew.restore(damaged, "reserve"), { code: "incompatible" });
  assert.equal(await anew.read(), "");
});

test("of two overlapping imports of a key, the later state wins whole", async () => {
  for (const [changedAt, wanted] of [
    [1_000, many],
    [3_000, many.slice(9)],
  ] as const) {
    const site = await started();
    const other = { function: "room", key: "lobby", state: {}, rows: { messages: many.slice(9) } };
    site.midway(() => site.node.writeState({ ...other, changedAt }));
    const line = lineWith({ rows: { messages: many }, changedAt: "1970-01-01T00:00:02Z" });
    assert.equal(await site.write(line), wanted === many ? "written" : "later");
    assert.deepEqual(await site.rows(), wanted);
  }
});

test("an export shows a table at one instant, in small slices", async () => {
  const { write, read, slices, time, lobby } = await started();
  await write(lineWith({ rows: { messages: many } }));
  const before = await read();
  const reader = slices();
  const first = await time.settled(reader.next());
  await time.settled(lobby.say(many.length - 1));
  const rest = await time.settled(collect(reader));
  assert.equal([first.value, ...rest].join("").trim(), before);
  assert.ok(rest.every(({ length }) => length < 200_000));
});

test("an import keeps a table that the code no longer declares", async () => {
  const { write, rows, node, time } = await started();
  await write(lineWith({ rows: { messages: many } }));
  const without = defineFunction({ state: { rings: crdt.counter() }, handlers: { ring: () => 0 } });
  await time.settled(node.reload({ room: without }));
  assert.equal(await write(lineWith({ state: { rings: 5 } }), always), "written");
  await time.settled(node.reload({ room }));
  assert.deepEqual(await rows(), many);
});

test("shuffled rows are sorted, the last of each key wins, and too many are refused", async () => {
  const { time, platform } = await started();
  const tablesOf = (messages: (readonly [number, number | string])[]) => {
    const entry = { function: "room", key: "lobby", state: {}, rows: { messages } };
    return time.settled(importedTables({ messages: crdt.table() }, entry, platform));
  };
  const rows = Array.from({ length: 26_000 }, (_, at) => [(at * 7_919) % 9_001, at] as const);
  const [table] = await tablesOf(rows);
  assert.deepEqual(
    Array.from(table!.rows(), ([, value]) => value),
    [...new Map(rows)].sort(([a], [b]) => a - b).map(([, value]) => value),
  );
  const text = "x".repeat(2 ** 19);
  await assert.rejects(tablesOf([[1, text.repeat(3)]]), /messages\[0\]: a row may take/);
  await assert.rejects(tablesOf(rowsOf(128).map(([key]) => [key, text])), { code: "too_large" });
});

test("the slices of a long field hold what JSON.parse finds in it", async () => {
  const items = fc.array(fc.jsonValue(), { minLength: 2 });
  const names = fc.oneof(fc.string(), fc.string({ unit: "grapheme" }));
  await fc.assert(
    fc.property(names, items, fc.nat(2), (name, list, indent) => {
      const fields = new LongFields(
        Buffer.from(JSON.stringify({ key: name, rows: { [name]: list } }, null, indent)),
        1,
      );
      while (fields.scanMore());
      const [field] = fields.found;
      assert.deepEqual([field!.parent, field!.name], ["rows", name]);
      const parsed = [...fields.slicesOf(field!)].flatMap((text) => JSON.parse(text) as unknown[]);
      assert.equal(JSON.stringify(parsed), JSON.stringify(list));
      assert.deepEqual(JSON.parse(fields.emptied(fields.found)), {
        key: name,
        rows: { [name]: [] },
      });
    }),
  );
});
