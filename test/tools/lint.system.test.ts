/**
 * The linter refuses what the design forbids. Each test plants one violation in a file of its own, and
 * names the rule that must see it. The first tests are the control: the same plants are accepted where
 * they are allowed.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";

const accepted: readonly (readonly [file: string, text: string])[] = [
  ["src/membership/planted.ts", "export const probeTimeoutMs = 500;\n"],
  [
    "src/membership/planted.ts",
    "export function later(now: number): number {\n  return now + 1;\n}\n",
  ],
  ["src/platform/planted.ts", "export const wallNow = (): number => Date.now();\n"],
  ["src/platform/planted.ts", "export const draw = (): number => Math.random();\n"],
  ["src/platform/node/planted.ts", "export const pid = process.pid;\n"],
  [
    "src/platform/node/planted.ts",
    'import { performance } from "node:perf_hooks";\n\nexport const now = () => performance.now();\n',
  ],
  ["src/transport/node/planted.ts", 'export { WebSocketServer } from "ws";\n'],
  ["src/transport/node/planted.ts", 'export { createServer } from "node:http";\n'],
  ["src/transport/browser/planted.ts", 'export const dial = () => new WebSocket("ws://x");\n'],
  ["src/ring/candidates.ts", 'import HashRing from "hashring";\n\nexport const ring = HashRing;\n'],
  ["src/client/planted.ts", "export const soon = async () => Promise.resolve(1);\n"],
  ["test/ring/planted.test.ts", "export const startedAt = Date.now();\n"],
  ["test/ring/planted.test.ts", 'import { test } from "node:test";\n\ntest("x", () => {});\n'],
];

const refused: readonly (readonly [rule: string, file: string, text: string])[] = [
  // Time, chance and waiting in a pure layer.
  ["no-restricted-globals", "src/membership/planted.ts", "export const now = Date.now();"],
  ["no-restricted-globals", "src/membership/planted.ts", "export const now = new Date();"],
  [
    "no-restricted-imports",
    "src/membership/planted.ts",
    'import { setTimeout } from "node:timers/promises"; export const wait = setTimeout;',
  ],
  [
    "no-restricted-properties",
    "src/membership/planted.ts",
    "export const signal = AbortSignal.timeout(1);",
  ],
  [
    "no-restricted-globals",
    "src/membership/planted.ts",
    "export const later = globalThis.setTimeout;",
  ],
  ["no-restricted-globals", "src/membership/planted.ts", "export const g = globalThis;"],
  ["no-restricted-globals", "src/membership/planted.ts", "export const p = Promise.resolve();"],
  ["no-restricted-globals", "src/membership/planted.ts", "export const t = performance.now();"],
  ["no-restricted-globals", "src/membership/planted.ts", "setTimeout(() => 1, 1);"],
  ["no-restricted-globals", "src/membership/planted.ts", "queueMicrotask(() => 1);"],
  ["no-restricted-globals", "src/membership/planted.ts", "export const u = crypto.randomUUID();"],
  ["no-restricted-globals", "src/membership/planted.ts", "export const { pid } = process;"],
  ["no-restricted-properties", "src/ring/planted.ts", "export const r = Math.random();"],
  ["no-restricted-properties", "src/ring/planted.ts", "export const { random } = Math;"],
  ["no-restricted-properties", "test/simulation/planted.ts", "export const r = Math.random();"],
  ["no-restricted-globals", "test/simulation/planted.ts", "export const now = Date.now();"],
  ["no-restricted-imports", "src/ring/planted.ts", 'export { now } from "perf_hooks";'],
  ["no-restricted-imports", "src/ring/planted.ts", 'export { nanoid } from "nanoid";'],
  ["no-restricted-imports", "src/ring/planted.ts", 'export { randomBytes } from "node:crypto";'],
  ["no-restricted-syntax", "src/ring/planted.ts", 'export const t = import("node:timers");'],
  ["no-restricted-syntax", "src/ring/planted.ts", "export async function wait() { return 1; }"],
  [
    "no-restricted-syntax",
    "src/routing/planted.ts",
    "export const f = async (x: Promise<1>) => { await x; };",
  ],
  // The outside world in layers that are not its owner.
  ["no-restricted-globals", "src/platform/planted.ts", "export const pid = process.pid;"],
  ["no-restricted-globals", "src/node/planted.ts", "export const pid = process.pid;"],
  ["no-restricted-globals", "src/transport/planted.ts", 'export const w = new WebSocket("ws:");'],
  ["no-restricted-globals", "src/client/planted.ts", 'export const r = fetch("http://x");'],
  ["no-restricted-globals", "src/codec/planted.ts", "export const b = Buffer.alloc(1);"],
  ["no-restricted-imports", "src/node/planted.ts", 'export { WebSocket } from "ws";'],
  ["no-restricted-imports", "src/gateway/planted.ts", 'export { createServer } from "node:http";'],
  ["no-restricted-imports", "src/client/planted.ts", 'export { readFile } from "node:fs";'],
  ["no-restricted-imports", "src/ring/planted.ts", 'import HashRing from "hashring"; HashRing();'],
  ["no-console", "src/node/planted.ts", 'console.log("here");'],
  // Habits.
  ["no-explicit-any", "src/model/planted.ts", "export const x: any = 1;"],
  ["no-restricted-syntax", "src/model/planted.ts", "export default 1;"],
  ["no-restricted-syntax", "src/model/planted.ts", "export enum Color { Red }"],
  ["no-restricted-syntax", "src/model/planted.ts", "export class A { private readonly x = 1; }"],
  [
    "no-restricted-syntax",
    "src/model/planted.ts",
    "class A { x = 1; } export class B extends A {}",
  ],
  ["no-restricted-syntax", "src/model/planted.ts", "export class PoolManager { x = 1; }"],
  [
    "no-restricted-syntax",
    "src/client/planted.ts",
    "export const f = (x: Promise<1>) => x.catch(() => {});",
  ],
  ["no-restricted-syntax", "src/model/index.ts", "export const x = 1;"],
  ["no-empty", "src/model/planted.ts", "try { JSON.parse('1'); } catch {}"],
  ["no-restricted-syntax", "src/model/planted.ts", "export let count = 1; count += 1;"],
  ["no-restricted-syntax", "src/model/planted.ts", "export const a = { ...{ b: 1 } };"],
  ["no-restricted-syntax", "scripts/launch/planted.mjs", "export const a = process?.pid;"],
  ["no-undef", "scripts/planted.mjs", "export const a = unknown;"],
  // What only types show.
  ["no-floating-promises", "test/ring/planted.ts", "Promise.resolve(1);"],
  ["no-floating-promises", "src/client/planted.ts", "Promise.resolve(1);"],
  ["no-misused-promises", "src/client/planted.ts", "[1].forEach(async () => 1);"],
  ["no-unsafe-call", "src/model/planted.ts", "JSON.parse('1')();"],
  [
    "switch-exhaustiveness-check",
    "src/model/planted.ts",
    "export function f(x: 1 | 2) { switch (x) { case 1: return 1; } return 2; }",
  ],
  [
    "Unused eslint-disable directive",
    "src/model/planted.ts",
    "// eslint-disable-next-line no-console -- once there was a call\nexport const a = 1;",
  ],
  // Sizes.
  [
    "complexity",
    "src/model/planted.ts",
    `export function f(x: number) {\n${"  if (x > 1) x += 1;\n".repeat(12)}  return x;\n}\n`,
  ],
  [
    "max-params",
    "src/model/planted.ts",
    "export const f = (a: 1, b: 1, c: 1, d: 1, e: 1) => a + b + c + d + e;",
  ],
];

const broken = lint([...accepted, ...refused.map(([, ...plant]) => plant)]);

for (const [at, [file, text]] of accepted.entries()) {
  test(`accepts ${summary(text)} in ${file}`, () => {
    assert.deepEqual(broken[at], []);
  });
}

for (const [at, [rule, file, text]] of refused.entries()) {
  test(`refuses ${summary(text)} in ${file} by ${rule}`, () => {
    const rules = broken[accepted.length + at]!;
    assert.ok(
      rules.some((each) => each.includes(rule)),
      `broken instead: ${rules.join(", ") || "nothing"}`,
    );
  });
}

/** Lints all plants in one run, beside a copy of the settings. Returns the rules that each has broken. */
function lint(plants: readonly (readonly [file: string, text: string])[]): string[][] {
  const root = mkdtempSync(path.join(tmpdir(), "latticework-lint-"));
  try {
    for (const name of [".oxlintrc.js", "package.json", "tsconfig.json", "scripts/config"])
      cpSync(path.join(repositoryRoot, name), path.join(root, name), { recursive: true });
    symlinkSync(path.join(repositoryRoot, "node_modules"), path.join(root, "node_modules"));
    const files = plants.map(([name, text], at) => {
      const file = name.replace("planted", `planted-${at}`);
      mkdirSync(path.join(root, path.dirname(file)), { recursive: true });
      writeFileSync(path.join(root, file), text, { flag: "wx" });
      return file;
    });
    const words = ["node_modules/oxlint/bin/oxlint", "--config=.oxlintrc.js", "--format=json"];
    const { stdout } = spawnSync(process.execPath, [...words, ...files], {
      cwd: root,
      encoding: "utf8",
    });
    const { diagnostics } = JSON.parse(stdout) as {
      diagnostics: { filename: string; code?: string; message: string }[];
    };
    return files.map((file) =>
      diagnostics
        .filter(({ filename }) => filename === file)
        .map(({ code, message }) => code ?? message),
    );
  } finally {
    rmSync(root, { recursive: true });
  }
}

function summary(text: string): string {
  const line = text.trim().split("\n").join(" ");
  return `\`${line.length > 70 ? `${line.slice(0, 70)}…` : line}\``;
}
