/** The comparison of exported types finds each kind of break, and nothing in harmless changes. */
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { breakingChanges } from "../../scripts/type-changes/breaking-changes.ts";
import { isThorough } from "../support/is-thorough.ts";
import { buildRelease, releases } from "../support/last-release.ts";
import { requires } from "../support/requires.ts";

const [passed, read] = ["refuses what programs passed", "gives what programs cannot read"];

const changes: readonly (readonly [before: string, now: string, ...found: string[]])[] = [
  ["type Wider = 1", "type Wider = 1 | 2", `Wider: ${read}`],
  ["type Narrower = 1 | 2", "type Narrower = 1", `Narrower: ${passed}`],
  ["type UsesWider = { a: Wider }", "type UsesWider = { a: Wider }"],
  ["type Gone = 1", "type Other = 1", "Gone: is gone from latticework"],
  ["interface A { a: 1 }", "interface A { a: 1; b?: 1 }"],
  ["interface B { a: 1 }", "interface B { a: 1; b: 1 }", "B.b: is new, and required"],
  ["interface C { a: 1; b?: 1 }", "interface C { a: 1 }", "C.b: is gone"],
  ["interface D { a?: 1 }", "interface D { a?: 1 | null }", `D.a: ${read}`],
  ["interface E { m(a: 1 | 2): void }", "interface E { m(a: 1): void }", `E.m: ${read}`],
  ["interface F { m(a: 1): void }", "interface F { m(a: 1 | 2, b?: 1): void }"],
  ["interface G { m(): 1; m(a: 1): 2 }", "interface G { m(): 1 }", `G.m: ${read}`],
  ["type H<T> = T[]", "type H<T extends 1> = T[]", "H: no longer takes the same type arguments"],
  ["type I<T = 1> = { a: T }", "type I<T = 1 | 2> = { a: T }", `I.a: ${read}`],
  ["type J<T> = { a: T }", "type J<T, U = 1> = { a: T; b?: U }"],
  ["class K { #private; a: 1 }", "class K { #private; readonly a: 1 }"],
  ["class L { a: 1 }", "class L { a: 1; b?: 1 }", "L.b: is new, and a subclass may have its own"],
  [
    "function m(o: { a: 1; b?: 1 }[]): void",
    "function m(o: { a: 1 }[]): void",
    "typeof m(o)<>.b: is gone",
  ],
  ["type O = P; type P = 1", "type O = P; type P = 1 | 2", `O: ${read}`],
  ["const n: () => void", "const n: { (): void; a: 1 }", "typeof n.a: is new, and required"],
];

test("changes that a program could notice are found, each in the type that has changed", (t) => {
  const root = mkdtempSync(path.join(tmpdir(), "type-changes-"));
  t.after(() => rmSync(root, { recursive: true }));
  const [released, current] = [0, 1].map((side) => {
    const folder = path.join(root, `${side}`);
    mkdirSync(path.join(folder, "dist"), { recursive: true });
    const manifest = { type: "module", exports: { ".": { types: "./dist/main.d.ts" } } };
    writeFileSync(path.join(folder, "package.json"), JSON.stringify(manifest));
    const lines = changes.map((change) => `export declare ${change[side]};`);
    writeFileSync(path.join(folder, "dist/main.d.ts"), [...lines, "export {};"].join("\n"));
    return folder;
  });
  const expected = changes.flatMap(([, , ...found]) => found).sort();
  assert.deepEqual(breakingChanges(released!, current!), expected);
});

if (isThorough) {
  test("the types that 0.5.0 broke are found", requires("history"), async () => {
    const found = breakingChanges(
      await buildRelease(releases["0.4.0"]),
      await buildRelease(releases["0.5.0"]),
    );
    const names = ["ClientEvent", "ConnectOptions.auth", "NodeOptions.auth", "LatticeError.reason"];
    for (const name of [...names, "KindName", "typeof defineFunction.with"])
      assert.ok(
        found.some((line) => line.startsWith(name)),
        name,
      );
  });
}
