/** The project that `init` makes. */
import assert from "node:assert/strict";
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import { parse } from "yaml";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { runCli } from "./cli-process.ts";

const folder = mkdtempSync(path.join(tmpdir(), "latticework-init-"));
after(() => rmSync(folder, { recursive: true }));
const read = (file: string): string => readFileSync(path.join(folder, file), "utf8");
const ownFile = (name: string): string => path.join(repositoryRoot, name);

test("a project has its own compiler, and keeps secrets and builds out of git", async () => {
  const { stderr } = await runCli(["init", "my shop", "--no-install"], { cwd: folder });
  assert.match(stderr, /Next: cd 'my shop' && npm install/);
  const { devDependencies } = JSON.parse(read("my shop/package.json")) as {
    devDependencies: object;
  };
  assert.deepEqual(Object.keys(devDependencies), ["@types/node", "jiti", "typescript"]);
  for (const version of Object.values(devDependencies)) assert.match(String(version), /^[~^]\d/);
  assert.match(read("my shop/.gitignore"), /^node_modules\/\ndist\/\n[^]*^\.env$/m);
});

test("a .gitignore that is there already is kept", async () => {
  mkdirSync(path.join(folder, "cloned"));
  writeFileSync(path.join(folder, "cloned/.gitignore"), "mine\n");
  assert.equal((await runCli(["init", "cloned", "--no-install"], { cwd: folder })).how, 0);
  assert.equal(read("cloned/.gitignore"), "mine\n");
});

test("an unknown template is refused before anything is written", async () => {
  const { how, stderr } = await runCli(["init", "other", "--template", "vue"], { cwd: folder });
  assert.equal(how, 2);
  assert.match(stderr, /--template takes react/);
  assert.ok(!existsSync(path.join(folder, "other")));
});

test("the Next.js template ignores its secrets, and keeps an .npmrc that is there", async () => {
  const shop = path.join(folder, "shop");
  mkdirSync(shop);
  writeFileSync(path.join(shop, ".npmrc"), "fund=false\n");
  const { stderr } = await runCli(["init", ".", "--template", "next", "--no-install"], {
    cwd: shop,
  });
  assert.match(stderr, /Kept your \.npmrc.*install-links=true/s);
  assert.equal(readFileSync(path.join(shop, ".npmrc"), "utf8"), "fund=false\n");
  assert.match(readFileSync(path.join(shop, ".gitignore"), "utf8"), /^\.env\.local$/m);
});

/** Runs `init` as the package manager with this user agent does. */
const initUnder = (agent: string, ...words: string[]) =>
  runCli(["init", ...words], {
    cwd: folder,
    env: {
      npm_config_user_agent: agent,
      PATH: `${folder}/bin${path.delimiter}${process.env["PATH"]!}`,
    },
  });

function write(file: string, text: string): void {
  mkdirSync(path.dirname(path.join(folder, file)), { recursive: true });
  writeFileSync(path.join(folder, file), text);
}

test("pnpm is told about install scripts where it demands that, unless the project belongs to a workspace", async () => {
  write("many/pnpm-workspace.yaml", "packages:\n  - apps/*\n");
  // This prints what `pnpm list` does in that workspace.
  write(
    "bin/pnpm",
    '#!/bin/sh\npwd -P; ls "$(pwd -P)"/apps/*/package.json | xargs -n 1 dirname; true',
  );
  chmodSync(path.join(folder, "bin/pnpm"), 0o755);
  const cases = [
    ["pnpm/12.31.0", "new", true],
    ["pnpm/12.31.0", "many/other", true],
    ["pnpm/12.31.0", "many/apps/one", false],
    // This version refuses a file that lists no packages.
    ["pnpm/9.15.9", "old", false],
  ] as const;
  for (const [agent, name, isTold] of cases) {
    const { stderr } = await initUnder(`${agent} npm/? node/? linux x64`, name, "--no-install");
    const file = `${name}/pnpm-workspace.yaml`;
    const settings: unknown = existsSync(path.join(folder, file)) && parse(read(file));
    assert.deepEqual(settings, isTold && { allowBuilds: { esbuild: false } });
    assert.match(stderr, /&& pnpm install && pnpm run dev/);
  }
});

test("a project gets Latticework from the source of the running copy, not from that copy", async () => {
  const { version } = JSON.parse(readFileSync(ownFile("package.json"), "utf8")) as {
    version: string;
  };
  const copy = "first/node_modules/.pnpm/latticework@1/node_modules/latticework";
  for (const name of ["dist", "package.json"])
    cpSync(ownFile(name), path.join(folder, copy, name), { recursive: true });
  symlinkSync(ownFile("node_modules"), path.join(folder, copy, "node_modules"), "junction");
  mkdirSync(path.join(folder, "first/member"));
  const cases = [
    ["first", "file:../packed.tgz", "file:../packed.tgz"],
    ["first", "packed.tgz", "file:../first/packed.tgz"],
    ["first", path.join(folder, "packed.tgz"), "file:../packed.tgz"],
    ["first", "latest", `^${version}`],
    ["first", "github:acme/latticework#main", "github:acme/latticework#main"],
    ["first", "catalog:", `file:../${copy}`],
    ["first/member", "./packed.tgz", "file:../first/member/packed.tgz"],
  ] as const;
  for (const [at, [project, declared, expected]] of cases.entries()) {
    write(`${project}/package.json`, JSON.stringify({ dependencies: { latticework: declared } }));
    await runCli(["init", path.join(folder, `second${at}`), "--no-install"], {
      file: path.join(folder, copy, "dist/entry/cli.js"),
      cwd: path.join(folder, "first/member"),
    });
    const made = JSON.parse(read(`second${at}/package.json`)) as { dependencies: object };
    assert.deepEqual(made.dependencies, { latticework: expected });
  }
});
