/** The dumps that PostgreSQL has written from `links.sql`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { parse } from "csv-parse/sync";
import { crdt, defineFunction } from "latticework";
import { startNode } from "latticework/node";
import { runCli } from "../cli-process.ts";
import { readerOf, sample, user } from "./read-rows.ts";

const dumps = ["postgres-links.csv", "postgres-links.ndjson", "postgres-links.copy.ndjson"];

const initial = {
  title: "",
  note: null,
  visits: 0,
  price: 0,
  ownerId: "",
  isPublic: false,
  isBanned: null,
  createdAt: 0,
  expiresAt: null,
  due: 0,
  tags: [],
  editorIds: [],
  seenAt: [],
  settings: {},
  raw: null,
};
const column = [
  ...["note=text", "is_banned=boolean", "created_at=time@UTC", "expires_at=time", "due=time"],
  ...["tags=text[]", "editor_ids=text[]", "seen_at=time[]", "raw=json"],
];
const never = 8.64e15;
const links = {
  "9007199254740993": {
    title: 'Zoë "Z", 5 € 🍵\ntwo\tlines\r\n',
    note: "C:\\temp\\new\\",
    visits: 7,
    price: 19.99,
    ownerId: "9223372036854775807",
    isPublic: true,
    isBanned: false,
    createdAt: Date.parse("2026-03-04T10:15:00.123Z"),
    expiresAt: Date.parse("2027-02-01T14:08:55.213Z"),
    due: Date.parse("2026-12-29"),
    tags: ["a b", 'q"\\', "", "NULL", null],
    editorIds: ["9007199254740993", "2"],
    seenAt: [1_000, never],
    settings: { path: "a\\b", list: [1.5, null] },
    raw: { a: [{ id: 1 }] },
  },
  2: {
    ...initial,
    note: "",
    price: -0.125,
    ownerId: "1",
    isBanned: true,
    createdAt: Date.parse("0001-01-01T00:00Z"),
    expiresAt: never,
    due: -never,
    raw: "s",
  },
  3: { ...initial, title: "C:\\temp", visits: null },
  4: {
    ...initial,
    title: "a\nb",
    note: "007",
    visits: -1,
    price: 1_000,
    ownerId: "0",
    isPublic: true,
    createdAt: -1,
    expiresAt: Date.parse("1900-01-01"),
    due: Date.parse("-000043-03-15T00:00Z"),
    tags: ["1", "2"],
    editorIds: [
      ["1", "2"],
      ["3", null],
    ],
    settings: { at: "2026-01-01" },
    raw: [],
  },
};

test("the command names each doubtful column of a dump once, and loads it with the flags", async () => {
  const link = defineFunction({
    state: { row: crdt.record<object>(initial) },
    queries: { read: (ctx) => ctx.state.row.value },
  });
  const options = { logger: "silent", listen: { port: 0 }, partitions: 16 } as const;
  for (const dump of dumps) {
    await using node = await startNode({ ...options, functions: { link } });
    const load = (...flags: string[]) =>
      runCli(["state", "import", "-", "--node", node.address, ...flags], {
        input: String(sample(dump)),
      });

    const tried = await load("--function", "link", "--dry-run");
    assert.equal(tried.how, 1);
    for (const flag of ["created_at=time", "expires_at=time", "due=time", "seen_at=time[]"])
      assert.equal(tried.stderr.split(`--column ${flag}`).length, 2, `${flag} in ${tried.stderr}`);
    assert.match(tried.stderr, /line \d+ and 2 more: column 9 \('created_at'\)/);

    const flags = column.flatMap((statement) => ["--column", statement]);
    const loaded = await load("--function", "link", "--nullable", "visits", ...flags);
    assert.equal(loaded.how, 0, loaded.stderr);
    assert.doesNotMatch(loaded.stderr, /column \d/);
    assert.match(loaded.stderr, /no unique values yet.*each link/);
    for (const [key, row] of Object.entries(links))
      assert.deepEqual(await node.get("link", key).read(), row, `${dump}, key ${key}`);

    if (dump !== dumps[2]) continue;
    const flagless = await load();
    assert.match(`${flagless.how} ${flagless.stderr}`, /^1 .*name no function.*--function NAME/s);
    const line = String.raw`{"function":"link","key":"5","state":{"row":{"title":"a\\nb"}}}`;
    const { how, stderr } = await runCli(["state", "import", "-", "--node", node.address], {
      input: line,
    });
    assert.match(`${how} ${stderr}`, /^0 .*psql -At.*no unique values yet/s);
  }
});

test("a time means what it means to PostgreSQL, in any zone and year", async () => {
  const read = readerOf({ fields: { at: "number" } });
  const times = parse(sample("postgres-times.csv"), { from: 2 }) as [string, string, string][];
  assert.equal(times.length, 72);
  for (const [zone, printed, ms] of times) {
    const entries = await read(`id,at\na,${printed}`, { column: [`at=time@${zone}`] });
    assert.deepEqual(entries, [user("a", { at: Number(ms) })], `${printed} in ${zone}`);
  }
});

test("what is no time, or no zone, is refused", async () => {
  const read = readerOf({ fields: { at: "number" } });
  for (const cell of ["2026-02-30", "2100-02-29", "12/01/2026", "2026-01-01 24:30", "294276-12-31"])
    assert.match(
      (await read(`id,at\na,${cell}`, { column: ["at=time"] }))[0] as string,
      /is not a time/,
    );
  const [unzoned] = await read("id,at\na,1970-01-01 12:00:00", { column: ["at=time"] });
  assert.match(unzoned as string, /no zone.*at=time@UTC/);
  for (const type of ["time@BST", "time@Europe/Berln", "number@UTC"])
    await assert.rejects(read("id,at\n", { column: [`at=${type}`] }), /--column/);
});

test("a cell that is imported in one of two ways is reported, until a flag decides", async () => {
  const noon = "1970-01-01 12:00:00";
  const cases = [
    [`${noon}+00`, [], `${noon}+00`, /may be a time.*x=time /, { column: ["x=text"] }],
    [
      "2026-10-25 02:30",
      ["x=time@Europe/Berlin"],
      1_792_891_800_000,
      /clocks change/,
      { column: ["x=time@UTC"] },
    ],
    ['"""s"""', [], '"s"', /may be JSON/, { column: ["x=json"] }],
    ["\\N", [], undefined, /missing value.*--null ""/, { null: "" }],
  ] as const;
  for (const [cell, stated, value, warning, flags] of cases) {
    const notes: string[] = [];
    const read = readerOf({ fields: { n: "number", x: "unknown" } }, notes);
    const file = `id,n,x\na,1,${cell}`;
    const state = { n: 1, ...(value !== undefined && { x: value }) };
    assert.deepEqual(await read(file, { column: stated }), [user("a", state)]);
    assert.match(notes.splice(0).join("\n"), warning);
    await read(file, flags);
    assert.deepEqual(notes, []);
  }
});

test("the escapes of COPY's text format are not taken for CSV", async () => {
  const [read, file] = [readerOf({ fields: { x: "text" } }), "id\tx\na\ttwo\\nlines\n"];
  assert.match((await read(file))[0] as string, /FORMAT csv.*--column x=text/);
  assert.deepEqual(await read(file, { column: ["x=text"] }), [user("a", { x: "two\\nlines" })]);
});
