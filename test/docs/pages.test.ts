/**
 * What the pages say about the code is compared with the code: error codes, limits, commands, links.
 * Their snippets are run against the packed package in `test/package`.
 */
import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { verbs } from "../../src/cli/verbs.ts";
import { checkConnectOptions } from "../../src/client/connect-options.ts";
import { mergeCallOptions } from "../../src/definition/calling/call-options.ts";
import { checkFunctionOptions } from "../../src/definition/function-options.ts";
import { statusOf } from "../../src/gateway/problem.ts";
import { errorCodes, LatticeError } from "../../src/model/error.ts";
import type { NodeEvent } from "../../src/runtime/diagnostics/node-event.ts";
import { nextTemplate } from "../../src/cli/init/next-template.ts";
import { reactTemplate } from "../../src/cli/init/react-template.ts";
import { checkNodeOptions } from "../../src/node/options.ts";
import { readSnippets } from "../support/read-snippets.ts";
import { isBroken, linksIn } from "./links.ts";
import { statedLimits } from "./stated-limits.ts";

const rootPages = ["README.md", "CONTRIBUTING.md", "SECURITY.md", "CHANGELOG.md"];
const folders = [
  "docs",
  "docs/guide",
  "src",
  "examples",
  "scripts",
  "test",
  ...foldersWithPages("src"),
  ...foldersWithPages("examples"),
];
const pages = [...rootPages, ...folders.flatMap(pagesIn)];

function foldersWithPages(parent: string): string[] {
  return readdirSync(path.join(repositoryRoot, parent))
    .map((name) => `${parent}/${name}`)
    .filter((folder) => existsSync(path.join(repositoryRoot, folder, "README.md")));
}

function pagesIn(folder: string): string[] {
  return readdirSync(path.join(repositoryRoot, folder))
    .filter((name) => name.endsWith(".md"))
    .map((name) => `${folder}/${name}`);
}

function read(page: string): string {
  return readFileSync(path.join(repositoryRoot, page), "utf8");
}

/** The cells of all table rows. */
function rows(page: string): string[][] {
  return read(page)
    .split("\n")
    .filter((line) => line.startsWith("|"))
    .map((line) =>
      line
        .split("|")
        .slice(1, -1)
        .map((cell) => cell.trim()),
    );
}

test("docs/errors.md has a row for every error code, and for no other", () => {
  const codes = rows("docs/errors.md")
    .filter((cells) => cells.length === 4)
    .map(([code = ""]) => /^`(\w+)`$/.exec(code)?.[1])
    .filter((code) => code !== undefined);
  assert.deepEqual(codes.sort(), [...errorCodes].sort());
});

test("docs/http.md states the status of every error code", () => {
  const stated = rows("docs/http.md")
    .filter(([status = ""]) => /^\d{3}$/.test(status))
    .flatMap(([status, codes = ""]) =>
      codes.split(", ").map((code) => [code.replaceAll("`", ""), Number(status)]),
    );
  assert.deepEqual(Object.fromEntries(stated), statusOf);
});

test("docs/limits.md states the limits of the code", () => {
  const stated = rows("docs/limits.md")
    .map(([limit, most]) => [limit, most])
    .filter(([limit = ""]) => limit !== "limit" && !limit.startsWith("---"));
  assert.deepEqual(stated, Object.entries(statedLimits));
});

/** The first cells of the table whose header begins so. */
function listed(page: string, header: string): string[] {
  const lines = rows(page);
  const begin = lines.findIndex(([first]) => first === header);
  assert.ok(begin >= 0, `${page} has no table of "${header}"`);
  const names: string[] = [];
  // After the header comes the line of dashes.
  for (const [first = ""] of lines.slice(begin + 2)) {
    const name = /^`([\w.]+)`$/.exec(first)?.[1];
    if (name === undefined) break;
    names.push(name);
  }
  return names;
}

/** The options that a function takes: what its refusal of another one names. */
function taken(refuse: () => unknown): string[] {
  try {
    refuse();
  } catch (error) {
    assert.ok(error instanceof LatticeError);
    return /known: (.*)$/.exec(error.message)?.[1]?.split(", ") ?? [];
  }
  return assert.fail("an unknown option was taken");
}

/** Grows with the union, or does not compile. */
const eventTypes: Readonly<Record<NodeEvent["type"], true>> = {
  "member.joined": true,
  "member.suspected": true,
  "member.refuted": true,
  "member.dead": true,
  "member.leaving": true,
  "member.resting": true,
  "member.rested": true,
  "member.left": true,
  "member.forgotten": true,
  "node.accused": true,
  "node.duplicate": true,
  "placement.changed": true,
  "primary.began": true,
  "primary.ended": true,
  "owners.changed": true,
  "underReplicated.changed": true,
  "degraded.began": true,
  "degraded.ended": true,
  "fork.merged": true,
  "fork.refused": true,
  "fork.conflict": true,
  "fork.rebased": true,
  diverged: true,
  "clock.skew": true,
  defect: true,
  "outbox.failed": true,
  "timer.failed": true,
  "quarantine.began": true,
  "quarantine.ended": true,
  "memory.full": true,
  "memory.free": true,
  "events.dropped": true,
};

test("docs/monitoring.md has a row for every event that there is, and for no other", () => {
  assert.deepEqual(listed("docs/monitoring.md", "type").sort(), Object.keys(eventTypes).sort());
});

const wrong: object = { noSuchOption: 1 };
const optionTables: readonly (readonly [string, string, () => unknown, readonly string[]])[] = [
  [
    "docs/operations.md",
    "option of `startNode`",
    () => checkNodeOptions({ functions: {}, ...wrong }),
    [],
  ],
  ["docs/calls.md", "option of `connect`", () => checkConnectOptions({ nodes: [], ...wrong }), []],
  // The page of the HTTP client has `ordered`.
  ["docs/calls.md", "option", () => mergeCallOptions({}, wrong), ["ordered"]],
  [
    "docs/functions.md",
    "option",
    () => checkFunctionOptions(wrong),
    // The option `watchReads` is accepted, but has no effect.
    ["state", "handlers", "queries", "watchReads"],
  ],
];
for (const [page, header, refuse, elsewhere] of optionTables) {
  test(`${page}: the table of "${header}" has every option there is, and no other`, () => {
    const names = taken(refuse).filter((name) => !elsewhere.includes(name));
    assert.deepEqual(listed(page, header).sort(), names.sort());
  });
}

test("docs/operations.md names the flags that latticework start has, and no others", () => {
  const named = new Set(
    rows("docs/operations.md").flatMap(([, flag = ""]) => flag.match(/--[a-z][\w-]*/g) ?? []),
  );
  const { options = [] } = verbs.find(({ usage }) => usage.startsWith("start ")) ?? {};
  const had = options.map(({ flags }) => flags.split(" ")[0]);
  assert.deepEqual([...named].sort(), had.sort());
});

test("a block whose name has a folder is an excerpt of the Next.js template", () => {
  const { files } = nextTemplate();
  const unindented = (code = "") => code.replaceAll(/^ +/gm, "");
  const excerpts = ["README.md", ...pagesIn("docs")]
    .flatMap((page) => readSnippets(path.join(repositoryRoot, page)))
    .filter(({ name }) => name.includes("/"));
  assert.ok(excerpts.length > 0);
  for (const { name, code } of excerpts)
    assert.ok(unindented(files[name]).includes(unindented(code.replace(/.*\n/, ""))), code);
});

test("every npm script that a page names exists", () => {
  const { scripts } = JSON.parse(read("package.json")) as { scripts: Record<string, string> };
  const templates = new Map([
    ["examples/tracker/README.md", reactTemplate()],
    ["examples/tickets/README.md", nextTemplate()],
    ["docs/nextjs.md", nextTemplate()],
  ]);
  const scriptsOf = (page: string) => templates.get(page)?.scripts ?? scripts;
  const named = pages.flatMap((page) =>
    [...read(page).matchAll(/npm (?:run ([\w-]+)|(start|test)\b)/g)].map((match) => ({
      page,
      script: match[1] ?? match[2] ?? "",
    })),
  );
  assert.ok(named.length > 20);
  assert.deepEqual(
    named.filter(({ page, script }) => scriptsOf(page)[script] === undefined),
    [],
  );
});

test("every script, page and file that a page names exists", () => {
  const missing = pages.flatMap((page) => {
    const named = [
      ...read(page).matchAll(/`((?:src|test|scripts|examples|docs|bench)\/[\w./-]+)`/g),
    ].map(([, target = ""]) => target);
    return named
      .filter((target) => !existsSync(path.join(repositoryRoot, target)))
      .filter((target) => !existsSync(path.join(repositoryRoot, `${target}.ts`)))
      .map((target) => `${page}: ${target}`);
  });
  assert.deepEqual(missing, []);
});

test("every file and heading that a page links to exists", () => {
  // The API reference may not be generated yet. `test/package` checks the links to it.
  const links = pages
    .flatMap((page) => linksIn(repositoryRoot, page))
    .filter(({ target }) => !target.startsWith("docs/api/"));
  assert.ok(links.length > 20);
  assert.deepEqual(
    links.filter((link) => isBroken(repositoryRoot, link)),
    [],
  );
});

test("the index lists every page of the manual", () => {
  const index = "docs/README.md";
  const targets = linksIn(repositoryRoot, index).map(({ target }) => target);
  assert.deepEqual(
    ["docs", "docs/guide"]
      .flatMap(pagesIn)
      .filter((page) => page !== index && !targets.includes(page)),
    [],
  );
});

test("the bench of many keys runs the code of the page on SQL", () => {
  const snippets = readSnippets(path.join(repositoryRoot, "docs/from-sql.md"));
  for (const file of ["bulk.ts", "run-job.ts"])
    assert.equal(
      read(`bench/cluster/bulk/${file}`),
      snippets.find(({ name }) => name === file)?.code,
    );
});
