/** Which uncommitted commits a fork has to carry if a takeover leaves them out. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ForkBasis } from "../../src/replication/copy/fork-basis.ts";
import { Entity } from "../../src/state/entity.ts";
import { forkRules } from "../../src/state/forks/rules.ts";

test("an editor's update is carried only once a call has run on it", () => {
  const edit = { call: undefined, request: undefined, isEmpty: false, isRebasable: true };
  const rules = { ...forkRules, describe: () => ({ ...edit, isIdempotent: true }) };
  const basis = new ForkBasis(rules, Entity.create("pad/p"), { isNew: false, isBlank: false });
  const commit = { entity: "pad/p", writer: 2, sequence: 1, delta: new Uint8Array() };
  basis.borrow(commit, { synced: { number: 1, process: "a#1" }, position: 1 });
  assert.deepEqual([basis.isUsed, basis.keptCount], [false, 0]);
  basis.keepIdempotent();
  assert.deepEqual([basis.isUsed, basis.keptCount], [true, 1]);
});
