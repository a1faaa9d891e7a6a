/** What one core believes and says, event by event. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { memberCountMax, recordCountMax } from "../../src/membership/member-table.ts";
import { watchedBy } from "../../src/membership/detection/prober.ts";
import {
  ack,
  nextPing,
  peer,
  runAlone,
  sent,
  singleCore,
  statusOf,
  types,
} from "./support/single-core.ts";
import { update } from "./support/update.ts";

test("an identity out of bounds is refused with what is allowed", () => {
  for (const self of [peer(""), peer("x".repeat(129)), { ...peer("x"), weight: 0 }]) {
    assert.throws(() => singleCore([], { self }), { code: "invalid_argument", message: /weight/ });
  }
});

test("it refutes past the accused incarnation and doubts its own health", () => {
  const core = singleCore(["a", "b"]);
  const accusation = update("me", { status: "suspect", refutations: 7, from: "a" });
  const effects = core.receive("b", { type: "gossip", updates: [accusation] }, 10);
  assert.deepEqual(effects, [{ type: "refuted", refutations: 8, accuser: "a" }]);
  assert.equal(core.self.refutations, 8);
  assert.equal(core.health, 1);
  const told = sent(core.tick(core.nextTickAt))[0]?.message;
  assert.ok(told?.type === "gossip");
  assert.ok(told.updates.some(({ id, refutations }) => id === "me" && refutations === 8));
});

test("an accusation of an earlier incarnation needs no refutation", () => {
  const core = singleCore(["a"]);
  const at = (refutations: number) => update("me", { status: "dead", refutations, from: "a" });
  core.receive("a", { type: "gossip", updates: [at(3)] }, 1);
  core.receive("a", { type: "gossip", updates: [at(3), at(1)] }, 2);
  assert.equal(core.self.refutations, 4);
});

test("a later life of the own id is reported once and never refuted", () => {
  const core = singleCore(["a"]);
  const news = update("me", { boot: 4096, address: "ws://elsewhere" });
  const effects = core.receive("a", { type: "gossip", updates: [news, news] }, 1);
  assert.deepEqual(effects, [{ type: "outdated", boot: 4096 }]);
  assert.equal(core.self.boot, 1024);
  assert.equal(core.self.address, "ws://me");
});

test("news that a node gives about another's departure is only a death", () => {
  const core = singleCore(["a", "b"]);
  core.receive("b", { type: "gossip", updates: [update("a", { status: "left", from: "b" })] }, 1);
  assert.equal(statusOf(core, "a"), "dead");
  core.receive("b", { type: "gossip", updates: [update("a", { status: "left" })] }, 1);
  assert.equal(statusOf(core, "a"), "left");
});

test("who leaves is out of the placement at once, then says so to many, and stays away", () => {
  const core = singleCore(["a", "b", "c", "d", "e", "f"]);
  const effects = core.leaving(100);
  assert.deepEqual(types(effects), ["member-changed", "placement-changed"]);
  assert.ok(!core.placed.some(({ id }) => id === "me"));
  assert.deepEqual(core.leaving(101), []);
  const goodbyes = sent(core.leave(200));
  assert.equal(goodbyes.length, 5);
  for (const { message } of goodbyes) {
    assert.ok(message.type === "gossip");
    assert.ok(message.updates.some(({ id, status }) => id === "me" && status === "left"));
  }
  core.receive("a", { type: "gossip", updates: [update("me", { refutations: 9 })] }, 300);
  assert.equal(core.self.status, "left");
  assert.deepEqual(types(core.linkUp(peer("a"), 300)), []);
  const ping = { type: "ping", sequence: 3, target: "me", updates: [] } as const;
  assert.deepEqual(types(core.receive("a", ping, 310)), ["ack to a"]);
  assert.ok(types(runAlone(core, 60_000)).every((type) => type.startsWith("gossip")));
  assert.equal(core.nextTickAt, Infinity);
  const { judgement } = core.judgeHello(peer("z"), 400);
  assert.equal(judgement.type, "refuse");
});

test("the dead leave the placement after ten seconds, by a timer of their own", () => {
  const core = singleCore(["a", "b"]);
  const dead = update("a", { status: "dead", from: "b" });
  const effects = core.receive("b", { type: "gossip", updates: [dead] }, 1000);
  assert.ok(!types(effects).includes("placement-changed"));
  assert.ok(!types(runAlone(core, 10_999)).includes("placement-changed"));
  assert.ok(types(runAlone(core, 11_000)).includes("placement-changed"));
  assert.deepEqual(
    core.placed.map(({ id }) => id),
    ["b", "me"],
  );
});

test("dead records are bounded, forgotten after a day, and their boots known till then", () => {
  const day = 24 * 60 * 60 * 1000;
  const core = singleCore();
  const updates = Array.from({ length: recordCountMax + 15 }, (_, index) =>
    update(`x${index}`, { status: "dead", boot: 2000 + index, from: "y" }),
  );
  core.receive("y", { type: "gossip", updates }, 10);
  assert.equal(core.members.size, recordCountMax + 1);
  assert.equal(core.members.get("x14"), undefined);
  assert.equal(core.members.get("x15")?.boot, 2015);
  core.tick(day - 1);
  assert.equal(core.members.size, recordCountMax + 1);
  core.tick(day + 10_100);
  assert.deepEqual([...core.members.keys()], ["me"]);
});

test("a full table ignores newcomers and says so", () => {
  const core = singleCore(Array.from({ length: memberCountMax - 1 }, (_, index) => `n${index}`));
  assert.equal(core.members.size, memberCountMax);
  const effects = core.receive("n1", { type: "gossip", updates: [update("late")] }, 1);
  assert.deepEqual(effects, [{ type: "table-full", node: "late" }]);
  assert.equal(core.members.size, memberCountMax);
});

test("statements out of bounds are ignored and reported", () => {
  const bad = [
    update("", {}),
    update("x".repeat(129)),
    update("x", { address: "w".repeat(513) }),
    update("x", { zone: "z".repeat(129) }),
    update("x", { boot: -1 }),
    update("x", { boot: Number.NaN }),
    update("x", { refutations: 2 ** 40 }),
    update("x", { refutations: 0.5 }),
    update("x", { weight: Number.NaN }),
    update("x", { weight: Infinity }),
    update("me", { status: "dead", refutations: Number.MAX_SAFE_INTEGER }),
  ];
  const core = singleCore(["a"]);
  for (const updates of bad.map((one) => [one])) {
    assert.deepEqual(types(core.receive("a", { type: "gossip", updates }, 1)), ["malformed"]);
    const state = { type: "state", members: updates, reply: false } as const;
    assert.deepEqual(types(core.receive("a", state, 1)), ["malformed"]);
  }
  assert.deepEqual([...core.members.keys()].sort(), ["a", "me"]);
  assert.equal(core.self.refutations, 0);
});

test("every second probe goes to one of three that it watches, and the others to everybody in turn", () => {
  const others = Array.from({ length: 120 }, (_, index) => `n${index}`);
  const core = singleCore(others);
  const watched = watchedBy("me", others);
  const inTurn: string[] = [];
  for (let probe = 0; probe < 2 * others.length; probe++) {
    const { to, sequence, at } = nextPing(core);
    core.receive(to, ack(sequence), at + 1);
    if (probe % 2 === 0) assert.ok(watched.includes(to), to);
    else inTurn.push(to);
  }
  assert.deepEqual(inTurn.sort(), others.sort());
});
