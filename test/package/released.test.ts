/**
 * Programs that were written for a released version go on working: its pages, examples, exports and
 * commands, as `records.ts` has them on record, against the packed package and today's scripts.
 */
import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { pathToFileURL } from "node:url";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { bundle } from "../../scripts/programs/bundle.ts";
import type { Verb, VerbOption } from "../../src/cli/verb.ts";
import { variants } from "../support/is-thorough.ts";
import { requires } from "../support/requires.ts";
import { runNode } from "../support/run-command.ts";
import { compileAs, compileProject } from "./install.ts";
import { Project } from "./project.ts";
import { folderOf, records, writeRecord, type ReleaseRecord } from "./records.ts";
import { runTests } from "./run-tests.ts";
import { placeOnFreePorts } from "./write-pages.ts";

const history = requires("history");
/** The other packages that pages and examples use. */
const borrowed = [
  "@hono/node-server",
  "@types/react",
  "@types/react-dom",
  "fast-diff",
  "hono",
  "openai",
  "quill",
  "quill-cursors",
  "react",
  "react-dom",
  "vega-datasets",
  "vite",
  "y-quill",
  "y-websocket",
  "zod",
];
/** Matches the files that need the types of a browser, or those of Better Auth, which need `skipLibCheck`. */
const browserCode = /(\.tsx|\bpage\.ts|\/page\/\w+\.ts|\bbind-textarea\.ts|\bbetter-auth\b.*)$/;

let project: Project;
/** The TypeScript files of all records, as paths inside the project. */
const sources: string[] = [];

describe("what was released", { concurrency: 2 }, () => {
  before(async () => {
    project = await Project.create();
    if (history.skip === undefined) for (const record of records) await addRecord(record);
    // React is installed as a peer, but must be the one that React DOM uses.
    project.borrow(borrowed);
  });

  after(() => {
    project.remove();
  });

  // All records are compiled. Outside `verify`, only the newest three also run.
  for (const { version, testFileCount } of variants(records.toReversed(), 3)) {
    test(
      `the pages and examples of ${version} run, and print what they printed`,
      history,
      async () => {
        const folder = path.join(project.folder, version);
        // The node in the README of 0.1.0 runs for ever.
        const { files, passedCount } = await runTests(folder, ["--test-force-exit"]);
        assert.equal(files.length, testFileCount);
        assert.ok(passedCount >= files.length);
      },
    );
  }

  test("the code compiles with the options that newcomers were given", history, async () => {
    const files = sources.filter((file) => !browserCode.test(file));
    await compileTogether("for-node", files, {});
  });

  test("the code for browsers and for Better Auth compiles", history, async () => {
    const files = sources.filter((file) => browserCode.test(file));
    await compileTogether("for-browsers", files, {
      lib: ["ES2023", "ESNext.Disposable", "DOM"],
      module: "Preserve",
      jsx: "react-jsx",
      skipLibCheck: true,
    });
  });

  for (const { version, shopTestCount } of records) {
    if (shopTestCount === undefined) continue;
    test(`the ticket shop of ${version} compiles, and passes its tests`, history, async () => {
      const types = path.join(repositoryRoot, "scripts/config/next.d.ts");
      const folder = project.copy(`shop-${version}`, [types]);
      await compileProject(folder);
      assert.equal((await runTests(folder)).passedCount, shopTestCount);
    });
  }

  test("the npm scripts exist and take their flags", async () => {
    const text = read(repositoryRoot, "package.json");
    const { scripts } = JSON.parse(text) as { scripts: Readonly<Record<string, string>> };
    const lines = records.flatMap((record) => read(folderOf(record), "commands.txt").split("\n"));
    for (const line of new Set(lines)) {
      const [, name = "", flags] = /^npm (?:run )?([\w:-]+)(?: -- (.*))?$/.exec(line) ?? [];
      const [file = ""] = /[\w/-]+\.(?:ts|mjs)/.exec(scripts[name] ?? "") ?? [];
      assert.ok(name in scripts, `${line}: there is no such script`);
      if (flags === undefined) continue;
      const start = line.replace(/--help$/, "");
      const isPartOfAnother = lines.some((other) => other !== line && other.startsWith(start));
      if (isPartOfAnother) continue;
      // Each ends with --help: the flags before it are read, and nothing is done.
      const [program = ""] = file.endsWith(".ts") ? await bundle([file]) : [file];
      await runNode([program, ...flags.split(" ")], { cwd: repositoryRoot });
    }
  });

  // This reads the package's table of verbs, because with --help the command accepts any flag.
  test("the verbs of the command line take their arguments and flags", async () => {
    const table = path.join(project.folder, "node_modules/latticework/dist/cli/verbs.js");
    const { verbs } = (await import(pathToFileURL(table).href)) as { verbs: readonly Verb[] };
    const released = records
      .map(folderOf)
      .filter((folder) => existsSync(path.join(folder, "verbs.json")))
      .flatMap((folder) => JSON.parse(read(folder, "verbs.json")) as readonly Verb[]);
    for (const then of released.map(syntaxOf)) {
      const now = verbs.map(syntaxOf).find(({ name }) => name === then.name);
      assert.ok(now, `${then.name} is gone`);
      assert.ok(now.wordsMin <= then.wordsMin, `${then.name} needs more arguments`);
      assert.ok(now.wordsMax >= then.wordsMax, `${then.name} takes fewer arguments`);
      for (const option of then.options) {
        const kept: object | undefined = now.options.find(({ flags }) => flags === option.flags);
        assert.deepEqual(kept, { ...kept, ...option }, `${then.name} ${option.flags} has changed`);
      }
    }
  });
});

/** Writes a record into the project, with free ports. */
async function addRecord(record: ReleaseRecord): Promise<void> {
  const { version } = record;
  const folder = path.join(project.folder, version);
  writeRecord(record, folder);
  // The template for Next.js is a project of its own, with other compiler options.
  const shop = path.join(folder, "examples/tickets");
  if (existsSync(shop)) renameSync(shop, path.join(project.folder, `shop-${version}`));
  const place = await placeOnFreePorts();
  for (const file of readdirSync(folder, { recursive: true, encoding: "utf8" })) {
    if (!/\.tsx?$/.test(file)) continue;
    writeFileSync(path.join(folder, file), place(read(folder, file)));
    sources.push(path.join(version, file));
  }
}

/**
 * All releases gave newcomers the same options, so one run of the compiler serves all records. It
 * also writes declarations, as `tsc --init` and every library do.
 */
async function compileTogether(
  name: string,
  files: readonly string[],
  extra: object,
): Promise<void> {
  const [given = "", ...others] = new Set(
    records.map((record) => read(folderOf(record), "tsconfig.json")),
  );
  assert.deepEqual(others, []);
  const { compilerOptions } = JSON.parse(given) as { compilerOptions: object };
  const imports = files.map((file) => `import {} from ${JSON.stringify(`../${file}`)};\n`);
  // Hono's declarations name this type of the DOM.
  const forHono = "declare global { interface CloseEvent {} }\n";
  const folder = project.write(name, { "all.ts": imports.join("") + forHono });
  const declarations = { noEmit: false, declaration: true, emitDeclarationOnly: true };
  const places = { rootDir: "..", outDir: "types" };
  await compileAs(folder, { ...compilerOptions, ...declarations, ...places, ...extra });
}

/** What a script relies on when it uses a verb. The names of placeholders may change. */
function syntaxOf({ usage, options = [] }: Verb) {
  const [name = "", ...words] = usage.split(/ (?=[<[])/);
  return {
    name,
    wordsMin: words.filter((word) => word.startsWith("<")).length,
    wordsMax: usage.includes("...") ? Infinity : words.length,
    options: options.map((option): VerbOption => ({
      ...option,
      flags: option.flags.replace(/(?<=[<[])[^\]>]+/, "value"),
    })),
  };
}

function read(folder: string, file: string): string {
  return readFileSync(path.join(folder, file), "utf8").trimEnd();
}
