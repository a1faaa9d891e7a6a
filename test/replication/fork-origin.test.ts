/** Both sides of a split create a key, and only one of them knows that another key was reaped. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ProcessId } from "../../src/model/ids.ts";
import { limits } from "../../src/replication/timing.ts";
import { commitThat } from "./support/commit-set.ts";
import { type Mesh, trio } from "./support/mesh.ts";

function reapAnother(mesh: Mesh, primary: ProcessId): void {
  const replica = mesh.at(primary);
  const deletion = commitThat("wipe", "f/other", { writer: replica.writer, sequence: 1 }, 1);
  mesh.perform(primary, replica.commit(deletion, undefined, mesh.now));
  mesh.deliver();
  mesh.reap(primary);
  mesh.pass(100);
  assert.equal(replica.tip("f/new", true)?.incarnation, 2);
}

function play(mesh: Mesh, process: ProcessId, steps: readonly string[]): void {
  for (const step of steps)
    if (step === "delete") mesh.wipe(process);
    else mesh.commit(process, step);
  mesh.deliver();
}

/** Cuts off an owner, which takes the steps `forked`. Then the primary reaps another key, and takes its own. */
function split(forked: readonly string[], own: readonly string[], { isLogged = false } = {}) {
  const { mesh, a, b, c } = trio();
  const [primary, other, cutOff] = isLogged ? [b, c, a] : [a, b, c];
  mesh.cut(primary, cutOff);
  mesh.cut(other, cutOff);
  // The fork builds on this commit, which the takeover leaves out.
  if (isLogged) mesh.commit(cutOff, "unanswered");
  mesh.pass(12_000);
  play(mesh, cutOff, forked);
  mesh.setTable(isLogged ? ["b", "c"] : ["a", "b"]);
  mesh.pass(1_000);
  reapAnother(mesh, primary);
  play(mesh, primary, own);
  const heal = (): void => {
    mesh.heal(primary, cutOff);
    mesh.heal(other, cutOff);
    mesh.pass(5_000);
    assert.equal(mesh.at(cutOff).forkCommits, 0);
  };
  return { mesh, primary, other, heal };
}

const outcomes: readonly (readonly [string, string[], string[], string[]])[] = [
  ["a fork's writes join the majority's", ["f", "g"], ["m"], ["f", "g", "m"]],
  ["the majority's delete wins", ["f"], ["m", "delete"], []],
  ["the majority's delete wins after it has written again", ["f"], ["m", "delete", "n"], ["n"]],
  ["the fork's delete wins", ["f", "delete"], ["m"], []],
  ["the fork's next life stays", ["f", "delete", "g"], ["m"], ["g"]],
];
for (const [what, forked, own, expected] of outcomes)
  test(`${what}, although another key was reaped during the split`, () => {
    const { mesh, primary, other, heal } = split(forked, own);
    heal();
    assert.deepEqual([mesh.committed(primary), mesh.committed(other)], [expected, expected]);
  });

test("a fork whose log was left out keeps its writes to a new key", () => {
  const { mesh, primary, heal } = split(["f", "g"], ["m"], { isLogged: true });
  heal();
  assert.deepEqual(mesh.committed(primary), ["f", "g", "m"]);
});

test("a later chunk continues in the life that the fork's own delete has begun", () => {
  const later = Array.from({ length: limits.forkChunkCommits }, (_, at) => `g${at}`);
  const { mesh, primary, heal } = split(["f", "delete", ...later], ["m"]);
  heal();
  assert.deepEqual(mesh.committed(primary), later.toSorted());
});

test("a fork that knew of the reaping does not erase a key that an older fork has created", () => {
  const { mesh, a, b, c } = trio();
  reapAnother(mesh, a);
  mesh.cut(a, c);
  mesh.cut(b, c);
  mesh.pass(3_000);
  mesh.commit(c, "f");
  const older = commitThat("older", "f/k", { writer: 99, sequence: 1 });
  const forked = { type: "forked", commits: [{ ...older, kind: "begin" }] } as const;
  mesh.perform(a, mesh.at(a).receive(b, forked, mesh.now));
  mesh.heal(a, c);
  mesh.heal(b, c);
  mesh.pass(3_000);
  for (const process of [a, b, c]) assert.deepEqual(mesh.committed(process), ["f", "older"]);
});
