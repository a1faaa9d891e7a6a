/** A stored release loads, although new code with the same definitions is refused. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as main from "../../../src/entry/main.ts";
import { tokenAuth } from "../../../src/entry/node.ts";
import { forStoredCode } from "../../../src/features/deploy/stored-code.ts";

const modules = { latticework: main, "latticework/node": { tokenAuth } };
const stored = forStoredCode(modules) as typeof modules;

test("its tokens may lack grants, because its auth is never used", () => {
  const tokens = [{ id: "web", sha256: "0".repeat(64) }] as never;
  assert.throws(() => tokenAuth(tokens), /has no grants/);
  assert.equal(stored["latticework/node"].tokenAuth(tokens)({ token: "a" } as never), undefined);
});

test("its initial values may look like schemas", () => {
  const initial = { "~kind": "Object" };
  assert.throws(() => main.crdt.register(initial), /Standard Schema/);
  assert.deepEqual(stored.latticework.crdt.register(initial).default, initial);
});
