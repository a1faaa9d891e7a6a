/** Partial images: what they leave out is what the receiver holds already, and nothing else. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { crdt } from "../../src/definition/kinds.ts";
import { Copy } from "../../src/replication/copy/copy.ts";
import { basisFor, canInstall } from "../../src/replication/copy/images.ts";
import { Draft, upkeepDefault } from "../../src/state/draft.ts";
import { Entity } from "../../src/state/entity.ts";
import { plainOf } from "../../src/state/plain.ts";
import type { Commit } from "../../src/wire/replication-messages.ts";
import { commitSets, commitThat, type CommitSet } from "./support/commit-set.ts";

const owners = { processes: ["a#1", "b#1", "c#1"], position: 0, previous: [] };

function commit(sequence: number): Commit {
  return commitThat(`commit ${sequence}`, "vault/k", { writer: 7, sequence });
}

/** Copies of one stream: each got so many of its commits and knows that the first is committed. */
function followers(counts: readonly number[]): Copy<CommitSet>[] {
  return counts.map((count) => {
    const copy = new Copy(commitSets, "g", { number: 1, process: "a#1" }, "a#1");
    for (let position = 1; position <= count; position++) copy.append(commit(position));
    copy.advance(2, []);
    return copy;
  });
}

test("a commit that a takeover left out does not come back through one who had it", () => {
  const [a, b, c] = followers([2, 2, 1]) as [Copy<CommitSet>, Copy<CommitSet>, Copy<CommitSet>];
  // The second commit reached a and b alone; the others went on without it.
  c.inherit({ number: 2, process: "c#1" }, owners);
  c.advance(1, []);
  b.install(c.image(b.at));
  assert.equal(b.digest(), c.digest());
  a.install(b.image(a.at));
  assert.equal(a.digest(), c.digest());
  assert.equal(a.loadEntity("vault/k")?.includes(7, 2), false);
});

test("commits that a takeover did inherit are not sent again, and stay", () => {
  const [a, b, c] = followers([3, 2, 1]) as [Copy<CommitSet>, Copy<CommitSet>, Copy<CommitSet>];
  b.inherit({ number: 2, process: "b#1" }, owners);
  b.advance(1, []);
  for (const behind of [a, c]) {
    const image = b.image(behind.at);
    assert.equal(image.entities.length, behind === a ? 0 : 1);
    behind.install(image);
    assert.equal(behind.digest(), b.digest());
    assert.equal(behind.loadEntity("vault/k")?.includes(7, 2), true);
  }
});

test("a partial image that arrives twice does not make a copy ask for a full one", () => {
  const [returned, primary] = followers([1, 1]) as [Copy<CommitSet>, Copy<CommitSet>];
  primary.inherit({ number: 2, process: "b#1" }, owners);
  // The new term is longer than the one in which the other copy ends.
  for (let sequence = 2; sequence <= 5; sequence++) primary.append(commit(sequence));
  primary.advance(primary.position + 1, []);
  const image = primary.image(returned.at);
  returned.install(image);
  assert.deepEqual([canInstall(returned, image), basisFor(returned, image)], [false, primary.at]);
});

for (const isNewerTerm of [false, true]) {
  const source = isNewerTerm ? "a newer term" : "its own term";
  test(`a copy that learns from an image of ${source} what is committed passes that on`, () => {
    const [a, b, c] = followers([3, 3, 3]) as [Copy<CommitSet>, Copy<CommitSet>, Copy<CommitSet>];
    a.inherit({ number: 2, process: "a#2" }, owners);
    b.install(a.image(b.at));
    b.advance(1, []);
    if (isNewerTerm) b.inherit({ number: 3, process: "b#1" }, owners);
    a.install(b.image(a.at));
    c.install(a.image(c.at));
    assert.equal(c.loadEntity("vault/k")?.includes(7, 3), true);
    assert.equal(c.digest(), b.digest());
  });
}

test("commits that a follower knows to be committed before its primary does are not applied again", () => {
  const shape = { count: crdt.counter() };
  const entities = {
    create: (name: string) => Entity.create(name),
    decode: (name: string, image: Uint8Array) => Entity.decode(name, image),
  };
  const add = (entity: Entity, writer: number): Commit => {
    const draft = new Draft({ entity, shape, writer, hybridTime: entity.hybridTime + 1 });
    draft.live.count.add(1);
    return draft.finish({ ...upkeepDefault, retireAt: 1 })!;
  };
  const tip = Entity.create("vault/k");
  const primary = new Copy<Entity>(entities, "g", { number: 1, process: "a#1" }, "a#1");
  const inherited = add(tip, 2);
  tip.apply(inherited);
  primary.append(inherited);
  primary.inherit({ number: 2, process: "b#1" }, owners);
  const follower = Copy.fromImage(entities, primary.image(undefined));
  // It retires the writer of what was inherited.
  const retiring = add(tip, 4);
  for (const copy of [primary, follower]) copy.append(retiring);
  follower.advance(2, []);
  const counted = (): unknown => plainOf(follower.loadEntity("vault/k")!, shape);
  assert.deepEqual(counted(), { count: 2 });
  const before = follower.loadEntity("vault/k")!.contentHash();
  assert.equal(primary.committed, 0);
  follower.install(primary.image(follower.at));
  assert.deepEqual(counted(), { count: 2 });
  assert.equal(follower.loadEntity("vault/k")!.contentHash(), before);
});

test("an image names what was touched since, whatever that is", async () => {
  const draws = fc.array(fc.nat(4), { minLength: 1, maxLength: 20 });
  await fc.assert(
    fc.property(draws, fc.boolean(), (drawn, isInherited) => {
      const term = { number: 1, process: "a#1" };
      const copy = new Copy(commitSets, "g", term, "a#1");
      const touchedAt = new Map<string, number>();
      for (const [index, key] of drawn.entries()) {
        const name = `vault/${key}`;
        copy.append(commitThat(String(index), name, { writer: 7, sequence: index + 1 }));
        touchedAt.set(name, copy.position);
      }
      const last = copy.position;
      copy.advance(last + 1, []);
      if (isInherited) {
        copy.inherit({ number: 2, process: "b#1" }, owners);
        copy.advance(1, []);
      }
      for (let position = 0; position <= last; position++) {
        const { entities } = copy.image({ synced: term, position });
        const wanted = [...touchedAt].filter(([, at]) => at > position).map(([name]) => name);
        assert.deepEqual(entities.map(({ name }) => name).sort(), wanted.sort());
      }
    }),
  );
});

test("missed commits take the place of a table, unless the receiver's copy does not fit them", () => {
  const shape = { rows: crdt.table<string>() };
  const create = () => new Copy<Entity>(Entity, "g", { number: 1, process: "a#1" }, "a#1");
  const [primary, behind, diverged] = [create(), create(), create()];
  for (const [row, copies] of [[behind, diverged], [behind], [], []].entries()) {
    const entity = primary.loadEntity("vault/k") ?? Entity.create("vault/k");
    const draft = new Draft({ entity, shape, writer: 2, hybridTime: row + 1 });
    draft.live.rows.set(row, "x".repeat(row === 0 ? 100_000 : 1));
    const made = draft.finish(upkeepDefault)!;
    for (const copy of [primary, ...copies]) copy.appendCommitted(made);
  }
  const image = primary.image(behind.at);
  assert.deepEqual(
    [image.entities.length, image.log.length, canInstall(behind, image)],
    [0, 2, true],
  );
  behind.install(image);
  assert.equal(
    behind.loadEntity("vault/k")!.stateHash(),
    primary.loadEntity("vault/k")!.stateHash(),
  );
  diverged.appendBarrier();
  assert.deepEqual([canInstall(diverged, image), basisFor(diverged, image)], [false, undefined]);
});
