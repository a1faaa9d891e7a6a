/** Deploys under faults, on virtual time. A bundle here is the word that its functions answer with. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, LatticeError } from "../../../src/entry/main.ts";
import { codeFunction, CodeStore, historyName } from "../../../src/features/deploy/code-store.ts";
import type { CodeWorld } from "../../../src/features/deploy/running-code.ts";
import { sha256 } from "../../../src/platform/node/sha256.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

const greeterOf = (word: string) =>
  defineFunction({
    state: { calls: crdt.counter(), other: word === "kind" ? crdt.set<string>() : crdt.counter() },
    handlers: {
      greet({ state }): [string, number] {
        state.calls.add(1);
        return [word, state.calls.value];
      },
    },
  });
const functionsOf = (word: string) => ({
  greeter: greeterOf(word),
  word: defineFunction({ deadlineMs: 60_000, handlers: { say: () => word } }),
});
const own = functionsOf("own");
const keys = Array.from({ length: 12 }, (_, at) => `key-${at}`);

function newStage(seed = 1) {
  const cluster = new VirtualCluster(seed);
  /** Hosts on which no bundle loads. */
  const broken = new Set<string>();
  /** The hosts that have loaded a bundle, and what the test makes their processes report. */
  const health = {
    loadedOn: [] as string[],
    fault: undefined as string | undefined,
    bytesPerMs: 0,
  };
  let orderCount = 0;
  cluster.settings = { functions: own, partitionCount: 16 };
  cluster.featureOptions = (host) => {
    const world: CodeWorld = {
      own,
      sha256,
      remembered: undefined,
      remember: () => Promise.resolve(),
      close: () => undefined,
      residentBytes: () => cluster.time.now * health.bytesPerMs,
      probation: { begin: () => void health.loadedOn.push(host), faultOf: () => health.fault },
      load: (_, source) =>
        broken.has(host)
          ? Promise.reject(new Error("no database"))
          : Promise.resolve({ functions: functionsOf(new TextDecoder().decode(source).trim()) }),
    };
    return host === "plain" ? {} : { deploy: world };
  };
  const greet = (host: string, key: string): Promise<[string, number]> =>
    cluster.node(host).get<typeof own.greeter>("greeter", key).greet();
  const keeper = (): string =>
    [...cluster.nodes.keys()].find((host) => {
      const { partitions } = cluster.node(host).parts;
      return partitions.isPrimary(partitions.partitionOf(historyName));
    })!;
  return Object.assign(cluster, {
    broken,
    health,
    greet,
    keeper,
    /** In two pieces. */
    deploy(host: string, word: string, id = `order-${++orderCount}`) {
      const source = new TextEncoder().encode(word.padStart(600_000));
      return cluster
        .node(host)
        .deploys!.deploy({ id, by: "ann" }, `${word}.ts`, source, { trialMs: 0 });
    },
    /** What the keys answer. */
    async words(host: string): Promise<string[]> {
      const answers = await cluster.settled(Promise.all(keys.map((key) => greet(host, key))));
      return [...new Set(answers.map(([word]) => word))];
    },
    releases: () => [...cluster.nodes.values()].map(({ node }) => node.status().code?.release),
    pieceCount(): number {
      const { partitions } = cluster.node(keeper()).parts;
      const replica = partitions.replica(partitions.partitionOf(historyName))!;
      const stored = [...replica.entityNames()].filter((name) => replica.stateBytes(name) > 0);
      return stored.filter((name) => name.startsWith(codeFunction) && name !== historyName).length;
    },
  });
}

async function three(seed = 1) {
  const stage = newStage(seed);
  await stage.form(["a", "b", "c"]);
  return stage;
}

test("whenever a node dies in a deploy, no call is lost or doubled, and all end on one release", async () => {
  const outcomes = new Set<string>();
  for (let step = 0; step < 14; step++) {
    const stage = await three(step + 1);
    const [asked, caller] = ["a", "b", "c"].filter((host) => host !== stage.keeper()) as [
      string,
      string,
    ];
    const victim = step % 2 === 0 ? asked : stage.keeper();
    let isOver = false;
    const load = keys.slice(0, 3).map(async (key) => {
      for (let count = 1; !isOver; count++) {
        assert.equal((await stage.greet(caller, key))[1], count);
        await new Promise<void>((resolve) =>
          stage.time.timers.after(count < 30 ? 1 : 500, resolve),
        );
      }
    });
    const [began, rounds] = [stage.time.now, await timeOfDeploy()];
    stage.deploy(asked, "new").catch(() => undefined);
    await stage.time.run({ untilAt: began + (rounds * step) / 12 });
    stage.crash(victim);
    await stage.sleep(15_000);
    await stage.start(victim, { join: [stage.address(caller)] });
    isOver = true;
    await stage.settled(Promise.all(load));
    const words = await stage.words(caller);
    assert.deepEqual(
      stage.releases(),
      new Array(3).fill(words[0] === "new" ? 1 : 0),
      `step ${step}`,
    );
    assert.equal(words.length, 1);
    outcomes.add(words[0]!);
    await stage.end();
  }
  assert.deepEqual([...outcomes].sort(), ["new", "own"]);
});

let deployMs: number | undefined;
async function timeOfDeploy(): Promise<number> {
  if (deployMs !== undefined) return deployMs;
  const stage = await three();
  const began = stage.time.now;
  await stage.settled(stage.deploy("a", "new"));
  deployMs = stage.time.now - began;
  await stage.end();
  return deployMs;
}

test("code that one node cannot load, or that changes a kind, changes nothing", async () => {
  const stage = await three();
  await assert.rejects(stage.settled(stage.deploy("a", "kind")), /other has become a set/);
  stage.broken.add("c");
  await assert.rejects(stage.settled(stage.deploy("a", "new")), /on c, the code .* no database/);
  stage.broken.clear();
  await stage.start("plain");
  await assert.rejects(stage.settled(stage.deploy("a", "new")), /plain does not accept deploys/);
  assert.deepEqual([await stage.words("a"), stage.pieceCount()], [["own"], 0]);
  await stage.end();
});

test("code that fails late or keeps taking memory is loaded by one node only", async () => {
  const stage = await three();
  const deploy = (id: string) =>
    stage.settled(stage.node("a").deploys!.deploy({ id, by: "ann" }, "new.ts", Buffer.from("new")));
  stage.time.timers.after(9_000, () => (stage.health.fault = "no rates"));
  await assert.rejects(deploy("1"), /on a, the code would have ended the process: no rates/);
  Object.assign(stage.health, { fault: undefined, bytesPerMs: 10_000 });
  await assert.rejects(deploy("2"), /keeps taking memory/);
  assert.deepEqual(stage.health.loadedOn, ["a", "a"]);
  stage.time.timers.after(12_000, () => (stage.health.bytesPerMs = 0));
  assert.deepEqual((await deploy("3")).nodes, ["a", "b", "c"]);
  await stage.end();
});

test("of two deploys at once one is refused, and an order that is repeated counts once", async () => {
  const stage = await three();
  const both = [stage.deploy("a", "x", "1"), stage.deploy("b", "y", "2")];
  const ends = await stage.settled(Promise.allSettled(both));
  assert.deepEqual(ends.map(({ status }) => status).sort(), ["fulfilled", "rejected"]);
  const again = await stage.settled(
    stage.deploy("c", "z", ends[0]!.status === "fulfilled" ? "1" : "2"),
  );
  assert.deepEqual([again.release.number, again.nodes], [1, ["a", "b", "c"]]);
  for (let count = 0; count < 12; count++) await stage.settled(stage.deploy("a", `v${count}`));
  await stage.sleep(1_000);
  assert.equal(stage.pieceCount(), 20);
  await stage.end();
});

test("a node that is cut off cannot deploy, is named, and catches up when it is back", async () => {
  const stage = await three();
  for (const host of ["a", "b"]) stage.network.cut(host, "c");
  await stage.sleep(20_000);
  await assert.rejects(stage.settled(stage.deploy("c", "minority")));
  const { nodes, behind } = await stage.settled(stage.deploy("a", "new"));
  assert.deepEqual([nodes, behind], [["a", "b"], [{ node: "c", problem: "does not answer" }]]);
  for (const host of ["a", "b"]) stage.network.heal(host, "c");
  await stage.until("c has the code", () => stage.releases().join() === "1,1,1", 60_000);
  await stage.end();
});

test("a node that joins runs no handler of its start file, even if the stored code is out of reach", async () => {
  const stage = newStage();
  stage.settings = { ...stage.settings, replicas: 1 };
  await stage.form(["a", "b"]);
  await stage.settled(stage.deploy("a", "new"));
  const keeper = stage.keeper();
  const other = keeper === "a" ? "b" : "a";
  stage.crash(keeper);
  const { node } = await stage.begin("c", { join: [stage.address(other)] });
  // Without state, it runs where it is called.
  const early = node.get<typeof own.word>("word", "-").say();
  await stage.sleep(1_000);
  assert.equal(node.isReady, false);
  assert.equal(await stage.settled(early), "new");
  assert.equal(node.isReady, true);
  await stage.end();
});

test("a starting node that cannot load what the others run gives up", async () => {
  const stage = await three();
  await stage.settled(stage.deploy("a", "new"));
  stage.broken.add("d");
  const late = await stage.begin("d", { join: [stage.address("a")] });
  await stage.until("it has failed", () => late.failed !== undefined);
  assert.match(late.failed!.message, /release 1 cannot be run: no database/);
  await stage.end();
});

test("a send cannot change code, whatever a restore has put into an outbox", async () => {
  const stage = await three();
  const { parts } = stage.node("a");
  const key = keys.find((each) =>
    parts.partitions.isPrimary(parts.partitions.partitionOf(`greeter/${each}`)),
  )!;
  const history = JSON.stringify([{ number: 9, id: "forged", at: 1, by: "" }]);
  const send = {
    functionName: codeFunction,
    key: "{code}history",
    operation: "(code-move)",
    input: parts.turnServices.values.encode(["", history]),
  };
  parts.turns.runInternal(
    parts.addresses.of("greeter", key),
    (draft) => draft.envelope.send(send),
    () => undefined,
  );
  await stage.sleep(15_000);
  assert.deepEqual(
    stage
      .node("a")
      .failedSends({})
      .map(({ code }) => code),
    ["permission_denied"],
  );
  assert.deepEqual(stage.releases(), [0, 0, 0]);
  await stage.end();
});

test("a node that is trying a release refuses to roll back the one before it", async () => {
  const stage = await three();
  await stage.settled(stage.deploy("a", "good"));
  const deploys = stage.node("a").deploys!;
  const source = new TextEncoder().encode("bad");
  const deployed = deploys.deploy({ id: "bad", by: "ann" }, "bad.ts", source, { trialMs: 5_000 });
  const rollBack = () => stage.settled(deploys.rollBack({ id: "back", by: "ann" }, undefined));
  await stage.sleep(1_000);
  await assert.rejects(rollBack(), /bad.ts is still in its trial/);
  await stage.settled(deployed);
  await rollBack();
  assert.deepEqual(await stage.words("b"), ["good"]);
});

test("peers get a new bundle from the deploying node while its store is out of reach", async (t) => {
  const stage = await three();
  const source = new TextEncoder().encode("new");
  const deployed = stage
    .node("a")
    .deploys!.deploy({ id: "new", by: "ann" }, "new.ts", source, { trialMs: 5_000 });
  await stage.sleep(1_000);
  const lost = new LatticeError("unavailable", "its primary has died");
  t.mock.method(CodeStore.prototype, "piece", () => Promise.reject(lost));
  await stage.settled(deployed);
  assert.deepEqual(await stage.words("b"), ["new"]);
});
