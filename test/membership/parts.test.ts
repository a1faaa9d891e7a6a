/** The small parts, each by itself. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EffectSink } from "../../src/membership/effects.ts";
import { Gossip, newsCountMax } from "../../src/membership/dissemination/gossip.ts";
import { DuplicateIdGuard } from "../../src/membership/duplicate-id-guard.ts";
import { digestPart, type Member } from "../../src/membership/member.ts";
import { MemberTable } from "../../src/membership/member-table.ts";
import { PlacementSet } from "../../src/membership/placement.ts";
import { ShuffledCycle } from "../../src/membership/detection/shuffled-cycle.ts";
import { splitStatements } from "../../src/membership/dissemination/statement-size.ts";
import { limits } from "../../src/model/limits.ts";
import type { MemberUpdate } from "../../src/wire/membership-messages.ts";
import { Link } from "../wire/link.ts";
import { sent } from "./support/single-core.ts";
import { seededRandom } from "./support/seeded-random.ts";
import { update } from "./support/update.ts";

function member(id: string, changes: Partial<Member> = {}): Member {
  return { ...update(id), statusAt: 0, ...changes };
}

/** A table that was filled in this order; its first record is the node's own. */
function tableOf(members: readonly Member[]): MemberTable {
  const table = new MemberTable(members[0]!, seededRandom(1));
  for (const one of members.slice(1)) table.put(one);
  return table;
}

/** The news of one of ten members, and rounds in which it is told. */
class TenMembers {
  readonly table = tableOf([
    member("me"),
    ...Array.from({ length: 9 }, (_, index) => member(`n${index}`)),
  ]);
  readonly #sink = new EffectSink();
  readonly gossip = new Gossip({ table: this.table, sink: this.#sink });
  #now = 0;

  /** What each of the three who are told in one round hears. */
  round(): readonly (readonly MemberUpdate[])[] {
    this.#now += 1000;
    this.gossip.spreadDue(this.#now);
    return sent(this.#sink.take()).flatMap(({ message }) =>
      message.type === "gossip" ? [message.updates] : [],
    );
  }

  /** The same, by ids only. */
  roundOfIds(): readonly string[] {
    return this.round().map((updates) => updates.map(({ id }) => id).join(" "));
  }
}

test("a cycle visits everybody once a round", () => {
  const cycle = new ShuffledCycle(seededRandom(3));
  for (const id of ["a", "b", "c", "d", "e"]) cycle.add(id);
  for (let node = cycle.next(); node !== "e"; node = cycle.next()) assert.ok(node !== undefined);
  cycle.remove("c");
  const visits = new Map<string, number>();
  for (let index = 0; index < 40; index++) {
    const node = cycle.next()!;
    visits.set(node, (visits.get(node) ?? 0) + 1);
  }
  assert.deepEqual([...visits.keys()].sort(), ["a", "b", "d", "e"]);
  for (const count of visits.values()) assert.ok(count >= 9 && count <= 11);
});

test("a cycle hands out no node twice in one take, and all of them at most", () => {
  const cycle = new ShuffledCycle(seededRandom(4));
  assert.deepEqual(cycle.take(3), []);
  assert.equal(cycle.next(), undefined);
  for (const id of ["a", "b", "c", "d"]) cycle.add(id);
  for (let index = 0; index < 50; index++) {
    assert.equal(new Set(cycle.take(3)).size, 3);
    assert.deepEqual([...cycle.take(9)].sort(), ["a", "b", "c", "d"]);
  }
});

test("a cycle that keeps its order reaches n nodes with n steps from anywhere", () => {
  const cycle = new ShuffledCycle(seededRandom(5), { reshuffled: false });
  for (let index = 0; index < 8; index++) cycle.add(String(index));
  for (let start = 0; start < 20; start++) {
    const seen = new Set(Array.from({ length: 8 }, () => cycle.next()));
    assert.equal(seen.size, 8);
    cycle.next();
  }
});

test("fresh news goes before news that was told already, and ends after its count", () => {
  const ten = new TenMembers();
  ten.gossip.add(update("a"));
  assert.deepEqual(ten.roundOfIds(), ["a", "a", "a"]);
  ten.gossip.add(update("b"));
  assert.deepEqual(ten.roundOfIds(), ["b a", "b a", "b a"]);
  assert.deepEqual(ten.roundOfIds(), ["b a", "b a", "b a"]);
  assert.deepEqual(ten.roundOfIds(), ["b", "b", "b"]);
  assert.equal(ten.gossip.dueAt, Infinity);
  assert.deepEqual(ten.roundOfIds(), []);
});

test("newer news about a member replaces the older", () => {
  const ten = new TenMembers();
  ten.gossip.add(update("a"));
  ten.round();
  const newer = update("a", { status: "suspect", from: "b" });
  ten.gossip.add(newer);
  assert.deepEqual(ten.round(), [[newer], [newer], [newer]]);
});

test("a piggyback uses no news up, and tells a suspect of the suspicion first and once", () => {
  const { table, gossip } = new TenMembers();
  const accusation = update("n1", { status: "suspect", from: "n2" });
  table.put({ ...accusation, statusAt: 0 });
  gossip.add(update("c"));
  gossip.add(accusation);
  for (let index = 0; index < 20; index++) {
    assert.deepEqual(gossip.piggyback("n1"), [accusation, update("c")]);
    assert.deepEqual(gossip.piggyback("n3"), [update("c"), accusation]);
  }
});

test("too much news drops what was told most often", () => {
  const ten = new TenMembers();
  ten.gossip.add(update("told"));
  ten.round();
  for (let index = 0; index < newsCountMax; index++) ten.gossip.add(update(`x${index}`));
  const told = new Set<string>();
  while (ten.gossip.dueAt < Infinity) for (const { id } of ten.round().flat()) told.add(id);
  assert.equal(told.size, newsCountMax);
  assert.ok(!told.has("told"));
});

test("statements are cut into messages that a control frame holds", () => {
  const long = { address: "w".repeat(512), zone: "東".repeat(128) };
  for (const changes of [{ address: "", zone: "" }, {}, long]) {
    const rows = Array.from({ length: 2000 }, (_, index) => update(`node-${index}`, changes));
    const parts = splitStatements(rows);
    assert.deepEqual(parts.flat(), rows);
    for (const members of parts) {
      const message = { type: "state", members, reply: false } as const;
      const frames = new Link("control").frames([{ type: "membership", message }]);
      assert.equal(frames.length, 1);
      assert.ok(frames[0]!.length <= limits.controlMessageBytesMax);
    }
  }
  assert.deepEqual(splitStatements([]), [[]]);
});

test("a digest depends on what is said of the living and on nothing else", () => {
  const table = ["a", "b", "c"].map((id) => member(id));
  const { digest } = tableOf(table);
  assert.equal(tableOf(table.toReversed()).digest, digest);
  assert.equal(tableOf([...table, member("d", { status: "dead" })]).digest, digest);
  assert.equal(tableOf([...table, member("d", { status: "left" })]).digest, digest);
  assert.equal(tableOf(table.map((one) => ({ ...one, statusAt: 99 }))).digest, digest);
  const changes: Partial<Member>[] = [
    { boot: 2048 },
    { refutations: 1 },
    { status: "suspect" },
    { leaving: true },
    { restarts: 1 },
    { damped: true },
    { status: "dead" },
  ];
  for (const change of changes) {
    const other = [...table.slice(1), member("a", change)];
    assert.notEqual(tableOf(other).digest, digest, JSON.stringify(change));
  }
  assert.ok(digest >= 0 && digest < 2 ** 32);
});

test("a table keeps its digest up to date through every change of a record", () => {
  const random = seededRandom(9);
  const memberTable = tableOf([member("self")]);
  const hourMs = 3_600_000;
  const statuses = ["alive", "suspect", "dead", "left"] as const;
  for (let step = 0; step < 500; step++) {
    const id = `m${Math.floor(random() * 12)}`;
    const status = statuses[Math.floor(random() * 4)]!;
    memberTable.put(member(id, { status, refutations: step, statusAt: step * hourMs }));
    if (step % 40 === 0) memberTable.expire(step * hourMs);
    const sum = [...memberTable.members.values()].reduce(
      (total, one) => total + digestPart(one),
      0,
    );
    assert.equal(memberTable.digest, sum % 2 ** 32);
  }
});

test("placement keeps suspects and the newly dead and drops who leaves or left", () => {
  const table = tableOf([
    member("f", { status: "dead", statusAt: 0 }),
    member("e", { status: "dead", statusAt: 5001 }),
    member("d", { status: "left", statusAt: 14_000 }),
    member("c", { status: "dead", statusAt: 14_000, leaving: true }),
    member("b", { status: "suspect" }),
    member("a"),
    member("g", { leaving: true }),
  ]);
  const placement = new PlacementSet(table, 3, 15_000);
  const placed = (): string => placement.members.map(({ id }) => id).join("");
  assert.equal(placed(), "abe");
  assert.equal(placement.dueAt, 15_001);
  assert.equal(placement.update(15_000), false);
  assert.equal(placement.update(15_001), true);
  assert.equal(placed(), "ab");
  assert.equal(placement.dueAt, Infinity);
  const changes: readonly (readonly [Partial<Member>, boolean])[] = [
    [{ status: "suspect" }, false],
    [{ status: "suspect", weight: 2 }, true],
    [{ status: "suspect", weight: 2, zone: "x" }, true],
    [{ weight: 2, zone: "x" }, false],
    [{ status: "left" }, true],
  ];
  for (const [change, isOther] of changes) {
    table.put(member("a", change));
    assert.equal(placement.update(15_002), isOther, JSON.stringify(change));
  }
});

test("a newcomer is judged by what is known of its id", () => {
  interface Known {
    readonly self?: Partial<Member>;
    readonly record?: Partial<Member>;
    readonly linkedBoot?: number;
  }
  const judge = (id: string, boot: number, { self, record, linkedBoot }: Known): string => {
    const table = tableOf([member("me", { boot: 7, ...self })]);
    if (record !== undefined) table.put(member("x", record));
    const idGuard = new DuplicateIdGuard({ table, sink: new EffectSink() });
    if (linkedBoot !== undefined) idGuard.linked({ id: "x", boot: linkedBoot });
    const judgement = idGuard.judge({ id, boot }, 1000);
    if (judgement.type !== "refuse") return judgement.type;
    return `${judgement.code} ${judgement.rememberedBoot}`;
  };
  assert.equal(judge("me", 7, {}), "same_node 7");
  assert.equal(judge("me", 8, {}), "duplicate_node 7");
  const cases: readonly (readonly [Known, string])[] = [
    [{}, "accept"],
    [{ self: { status: "left" } }, "leaving 0"],
    [{ record: { boot: 40 } }, "accept"],
    [{ record: { boot: 50 } }, "accept"],
    [{ record: { boot: 50 }, linkedBoot: 50 }, "accept"],
    [{ record: { boot: 50, status: "dead" } }, "accept"],
    [{ record: { boot: 50, status: "left" } }, "boot_too_low 50"],
    [{ record: { boot: 50, status: "gone" } }, "boot_too_low 50"],
    [{ record: { boot: 51 } }, "boot_too_low 51"],
    [{ record: { boot: 40, status: "left" } }, "accept"],
    [{ record: { boot: 40 }, linkedBoot: 40 }, "wait"],
  ];
  for (const [known, expected] of cases) {
    assert.equal(judge("x", 50, known), expected, JSON.stringify(known));
  }
});
