/** What becomes of a follower that cannot apply a commit: it loses nothing, and gets a whole copy. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ProcessId } from "../../src/model/ids.ts";
import { Copy } from "../../src/replication/copy/copy.ts";
import { timing } from "../../src/replication/timing.ts";
import type { Commit, PartitionMessage } from "../../src/wire/replication-messages.ts";
import { commitSets, commitThat } from "./support/commit-set.ts";
import { Mesh, trio } from "./support/mesh.ts";

const unreadable = new Uint8Array([0xff]);

/** Delivers what is on its way, but `to` gets commits that it cannot read. */
function spoilFor(mesh: Mesh, to: ProcessId): void {
  for (const [index, sent] of mesh.sent.entries()) {
    if (sent.to === to) mesh.sent[index] = { ...sent, message: spoilt(sent.message) };
  }
}

function spoilt(message: PartitionMessage): PartitionMessage {
  if (message.type !== "delta" || message.commit === undefined) return message;
  return { ...message, commit: { ...message.commit, delta: unreadable } };
}

test("a commit that cannot be applied takes no position, and the next one brings a copy", () => {
  const { mesh, a, c } = trio();
  const before = mesh.at(c).progress;
  mesh.commit(a, "x");
  spoilFor(mesh, c);
  assert.throws(() => {
    mesh.deliver();
  });
  assert.deepEqual(mesh.at(c).progress, before);
  mesh.commit(a, "y");
  mesh.deliver();
  assert.deepEqual(mesh.committed(c), ["x", "y"]);
  assert.equal(mesh.at(c).digest, mesh.at(a).digest);
});

test("a commit that proves unreadable when it is committed is held until a whole copy comes", () => {
  const mesh = new Mesh(["a", "b", "c", "d", "e"]);
  const [a, b] = [mesh.start("a", "g1"), mesh.start("b")];
  for (const node of ["c", "d", "e"]) mesh.start(node);
  mesh.look();
  mesh.pass(1_000);
  mesh.commit(a, "x");
  spoilFor(mesh, b);
  mesh.commit(a, "y");
  mesh.deliver();
  mesh.pass(timing.tellCommittedMs + 20);
  const told = mesh.effects.filter(({ effect }) => effect.type === "diverged");
  assert.deepEqual(
    told.map(({ at }) => at),
    [b],
  );
  assert.deepEqual(mesh.committed(b), ["x", "y"]);
  assert.equal(mesh.at(b).digest, mesh.at(a).digest);
});

test("a copy that cannot apply a commit stays where it was, with all that follows", () => {
  const copy = new Copy(commitSets, "g", { number: 1, process: "a#1" }, "a#1");
  const made = (sequence: number): Commit =>
    commitThat(`commit ${sequence}`, `vault/k${sequence}`, { writer: 7, sequence });
  copy.append(made(1));
  copy.append({ ...made(2), delta: unreadable });
  copy.append(made(3));
  assert.throws(() => {
    copy.advance(4, []);
  });
  assert.deepEqual([copy.committed, copy.position, copy.logLength], [0, 3, 3]);
  const touched: string[] = [];
  copy.advance(2, touched);
  assert.deepEqual(touched, ["vault/k1"]);
  assert.equal(copy.logLength, 2);
});
