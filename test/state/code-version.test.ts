/** Who wrote the state last, so that newer code knows what it has to bring up. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt } from "../../src/definition/kinds.ts";
import { stamping, type Code } from "../../src/state/envelope/code-version.ts";
import { StateCommit } from "../../src/state/commit.ts";
import { Draft, type DraftOptions } from "../../src/state/draft.ts";
import { Entity } from "../../src/state/entity.ts";
import { versionField } from "../../src/state/crdt/field-tag.ts";

const shape = { total: crdt.counter(), tags: crdt.set<string>() };
const name = "thing/one";
/** The writers of two terms, of two forks, and of a cluster with another genesis. */
const [term, nextTerm, fork, otherFork, elsewhere] = [100, 102, 7, 9, 200];

const plain: Code = { version: 1, migrates: false };
const migrating = (version: number): Code => ({ version, migrates: true });

function draftOf(entity: Entity, code: Code | undefined, writer: number): Draft<typeof shape> {
  return new Draft({
    entity,
    shape,
    writer,
    hybridTime: entity.hybridTime + 1,
    code,
    storesVersion: true,
  });
}

function migrate(draft: Draft<typeof shape>, version: number): void {
  draft.buildOn(draft.beginMigration(shape, version).endMigration(version));
}

/** What `migrate` is told, or `undefined` where it does not run. */
function outdated(entity: Entity, code: Code, writer = term): number | undefined {
  return draftOf(entity, code, writer).outdatedSince;
}

/** One turn that adds; code that migrates does so first. */
function add(entity: Entity, code: Code | undefined, writer = term): StateCommit {
  const draft = draftOf(entity, code, writer);
  if (draft.outdatedSince !== undefined) migrate(draft, code!.version);
  draft.live.total.add(1);
  const commit = draft.finish()!;
  entity.apply(commit);
  return commit;
}

function fieldCount(entity: Entity): number {
  return entity.contents.fieldCount;
}

test("state that no migrating code has written says nothing of versions", () => {
  const entity = Entity.create(name);
  for (const version of [1, 5, 2]) add(entity, { version, migrates: false });
  assert.equal(fieldCount(entity), 1);
  assert.equal(outdated(entity, migrating(2)), 1);
  assert.equal(outdated(entity, plain), undefined);
});

test("state that migrating code began, or has brought up, is not brought up again", () => {
  const begun = Entity.create(name);
  assert.equal(outdated(begun, migrating(2)), undefined, "there is nothing yet");
  add(begun, migrating(2));
  const older = Entity.create(name);
  add(older, plain);
  add(older, migrating(2));
  for (const entity of [begun, older, Entity.decode(name, older.encode())]) {
    assert.equal(outdated(entity, migrating(2)), undefined);
    assert.equal(outdated(entity, migrating(2), nextTerm), undefined, "nor by the next primary");
    assert.equal(outdated(entity, migrating(3)), 2);
    assert.equal(add(entity, migrating(2)).operations.length, 1, "and costs no commit more");
  }
});

test("bringing state up is noted even if the turn changes nothing else", () => {
  const entity = Entity.create(name);
  add(entity, plain);
  const draft = draftOf(entity, migrating(2), term);
  migrate(draft, 2);
  entity.apply(draft.finish()!);
  assert.equal(outdated(entity, migrating(2)), undefined);
});

test("older code lowers the version when it writes, and not when it reads", () => {
  const entity = Entity.create(name);
  add(entity, migrating(3));
  assert.equal(draftOf(entity, plain, term).finish(), undefined);
  assert.equal(outdated(entity, migrating(3)), undefined);
  assert.equal(outdated(entity, migrating(2)), undefined, "what is newer has all that it needs");
  add(entity, migrating(2));
  assert.equal(outdated(entity, migrating(3)), 2);
  add(entity, plain);
  assert.equal(outdated(entity, migrating(3)), 1);
  assert.equal(add(entity, plain).operations.length, 1, "once");
});

test("what the system writes by itself leaves the version as it is", () => {
  const entity = Entity.create(name);
  add(entity, migrating(2));
  add(entity, undefined);
  assert.equal(outdated(entity, migrating(2)), undefined);
});

test("a delete takes the version with it, and what the same turn begins anew has its own", () => {
  const entity = Entity.create(name);
  add(entity, migrating(2));
  const end = draftOf(entity, migrating(2), term);
  end.delete();
  entity.apply(end.finish()!);
  assert.equal(entity.dead, true);
  assert.equal(outdated(entity, migrating(2)), undefined);
  add(entity, migrating(2));
  const anew = draftOf(entity, plain, term);
  anew.delete();
  anew.live.total.add(5);
  entity.apply(anew.finish()!);
  assert.equal(outdated(entity, migrating(2)), 1);
});

/** State with the stamp that a cluster before format 11 left, after `forkCommitCount` commits of forks. */
function withOlderStamp(version: number, forkCommitCount = 0): Entity {
  const entity = Entity.create(name);
  add(entity, plain);
  for (let count = 0; count < forkCommitCount; count++) add(entity, plain, fork);
  const stamp = forkCommitCount === 0 ? version : [version, forkCommitCount];
  const id = { entity: name, writer: term, sequence: entity.sequenceOf(term) + 1 };
  const { incarnation, hybridTime } = entity;
  const operations = [stamping(stamp, term, entity)];
  entity.apply(new StateCommit(id, { incarnation, hybridTime, operations, begins: false }));
  return Entity.decode(name, entity.encode());
}

/** Applies a commit of a fork that states no version, as before format 11. */
function addUnstamped(entity: Entity, writer: number): void {
  turn(entity, { writer, storesVersion: false });
}

test("an older stamp holds until a fork is merged, and state is then brought up once more", () => {
  for (const forkCommitCount of [0, 2]) {
    const entity = withOlderStamp(2, forkCommitCount);
    assert.equal(outdated(entity, migrating(3)), 2);
    addUnstamped(entity, otherFork);
    assert.equal(outdated(entity, migrating(2)), 1);
    assert.equal(outdated(entity, migrating(2), otherFork), undefined, "not by that fork itself");
    add(entity, migrating(2), nextTerm);
    assert.equal(outdated(entity, migrating(2), nextTerm), undefined);
  }
});

test("the next turn makes an older stamp exact", () => {
  const entity = withOlderStamp(2);
  add(entity, migrating(2));
  addUnstamped(entity, fork);
  assert.equal(outdated(entity, migrating(3)), 2);
});

test("a fork does not bring up again what it or the stream before it has brought up", () => {
  const before = Entity.create(name);
  add(before, migrating(2));
  add(before, migrating(2), fork);
  assert.equal(outdated(before, migrating(2), fork), undefined);
  const since = Entity.create(name);
  add(since, plain);
  add(since, migrating(2), fork);
  assert.equal(outdated(since, migrating(2), fork), undefined);
});

test("an older stamp says nothing of a copy of another genesis that it is joined with", () => {
  const [entity, other] = [withOlderStamp(2), Entity.create(name)];
  add(other, plain, elsewhere);
  const { bytes } = entity.contents;
  entity.join(other.encode());
  assert.equal(entity.contents.get(versionField), undefined);
  assert.ok(entity.contents.bytes > 0 && entity.contents.bytes <= bytes + other.contents.bytes);
  assert.equal(outdated(entity, migrating(2)), 1);
});

function turn(entity: Entity, options: Partial<DraftOptions<typeof shape>>, change = addOne): void {
  const hybridTime = entity.hybridTime + 1;
  const draft = new Draft({
    entity,
    shape,
    writer: term,
    hybridTime,
    storesVersion: true,
    ...options,
  });
  change(draft);
  entity.apply(draft.finish()!);
}

function addOne(draft: Draft<typeof shape>): void {
  draft.live.total.add(1);
}

test("a key has the version of the code that began it, also after an expiry or without migrate", () => {
  const entity = Entity.create(name);
  turn(entity, { code: { version: 2, migrates: false } });
  assert.equal(outdated(entity, migrating(4)), 2);
  turn(entity, { code: migrating(3), hasExpired: true });
  assert.equal(outdated(entity, migrating(4)), 3);
});

test("older code that changes no field leaves the version as it is", () => {
  const entity = Entity.create(name);
  turn(entity, { code: migrating(2) });
  turn(entity, { code: plain }, (draft) => draft.expiry.set(5_000));
  assert.equal(outdated(entity, migrating(2)), undefined);
});

test("joined copies have the lower of their versions", () => {
  for (const version of [1, 2, 3]) {
    const [entity, other] = [Entity.create(name), Entity.create(name)];
    turn(entity, { code: migrating(3) });
    turn(other, { code: migrating(version), writer: elsewhere });
    entity.join(other.encode());
    assert.equal(outdated(entity, migrating(4)), version);
  }
});
