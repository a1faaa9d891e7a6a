/** The commands of docs/from-sql.md move the tables of a real PostgreSQL into a node. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { findPostgres } from "../../bench/peers/installed.ts";
import { addressOf, startPostgres } from "../../bench/peers/postgres-server.ts";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { readBlocks } from "../support/read-snippets.ts";
import { requires } from "../support/requires.ts";
import { CliProcess, program, runCli } from "./cli-process.ts";

const title = 'Say "hi",\n\\o/ 😀';
const tables = `
  CREATE TABLE users (id serial PRIMARY KEY, name text UNIQUE);
  CREATE TABLE posts (id serial PRIMARY KEY, author int, title text, tags text[], at timestamptz);
  CREATE TABLE comments (id serial PRIMARY KEY, post int, author int, text text);
  INSERT INTO users (name) VALUES ('ann'), ('007');
  INSERT INTO posts (author, title, tags, at) VALUES
    (1, $$${title}$$, '{a,"b c"}', '2026-01-01 01:00:00.123456+01'), (2, '', '{}', now());
  INSERT INTO comments (post, author, text) SELECT 1, 2, 'no. ' || n FROM generate_series(1, 150) n;
`;

test(
  "users, child rows and unique values move in, also if the steps are repeated",
  requires("postgres"),
  async (t) => {
    // Inside the repository, the page's code finds the package by its name.
    mkdirSync(path.join(repositoryRoot, ".cache"), { recursive: true });
    const cwd = mkdtempSync(path.join(repositoryRoot, ".cache", "from-sql-"));
    t.after(() => rmSync(cwd, { recursive: true }));
    const blocks = readBlocks(path.join(repositoryRoot, "docs/from-sql.md"));
    const codeOf = (language: string): string[] =>
      blocks.filter((block) => block.language === language).map(({ code }) => code);
    writeFileSync(path.join(cwd, "functions.ts"), codeOf("ts")[0]!);
    writeFileSync(path.join(cwd, "posts.sql"), codeOf("sql")[0]!);

    const postgres = await startPostgres();
    t.after(() => postgres.end());
    await postgres.query(tables);
    const node = new CliProcess(["start", "functions.ts", "--in-memory", "--port", "0"], { cwd });
    t.after(() => node.signal("SIGKILL"));
    const [, address = ""] = await node.said(/(ws:\S+) {2}cluster/);

    const script = [
      `psql() { "${findPostgres()!.folder}/psql" -X -d "${addressOf(postgres)}" "$@"; }`,
      `npx() { shift; "${process.execPath}" "${program}" "$@" --node ${address}; }`,
      ...codeOf("sh"),
    ].join("\n");
    for (let round = 0; round < 2; round++)
      await promisify(execFile)("sh", ["-ec", script], { cwd });

    const get = async (route: string): Promise<unknown> =>
      (await fetch(`${address.replace("ws", "http")}/fn/${route}`)).json();
    assert.deepEqual(await get("post/1"), {
      row: { author: "1", title, tags: ["a", "b c"], at: Date.parse("2026-01-01T00:00:00.123Z") },
      comments: { size: 150 },
    });
    const { items } = (await get("post/1/comments")) as { items: unknown[] };
    assert.deepEqual(items[9], { key: 10, value: { author: "2", text: "no. 10" } });
    assert.deepEqual(await get("post/2/comments"), { items: [] });
    assert.deepEqual(await get('user:holderOf?name=name&value="007"'), { key: "2" });
    const { stderr } = await runCli(["call", "user/new", "rename", '"ann"', "--node", address]);
    assert.match(stderr, /already_exists/);
  },
);
