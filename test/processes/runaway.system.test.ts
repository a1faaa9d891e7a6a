/**
 * Handlers that block real nodes. These run the built command, because the watchdog's thread loads
 * a file of the package. The clusters mostly wait for deadlines, so several run side by side.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, describe, test, type TestContext } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import type { AnyFunction } from "../../src/definition/function-definition.ts";
import { connect } from "../../src/entry/client.ts";
import type { NodeStatus } from "../../src/entry/node.ts";
import type { LatticeError } from "../../src/model/error.ts";
import type { Overview, QuarantineView } from "../../src/views/views.ts";
import { CliProcess, runCli } from "../cli/cli-process.ts";
import { variants } from "../support/is-thorough.ts";
import { pickPorts } from "../support/pick-ports.ts";
import { requires } from "../support/requires.ts";
import { scrapeMetrics } from "../support/scrape-metrics.ts";

const built = (name: string): string => path.join(repositoryRoot, "dist/entry", name);
const program = built("cli.js");
const folder = mkdtempSync(path.join(tmpdir(), "latticework-runaway-"));
after(() => {
  rmSync(folder, { recursive: true, force: true });
});

const source = `import { crdt, defineFunction, defineWebhook } from "${pathToFileURL(built("main.js")).href}";
import { existsSync } from "node:fs";
function spin(until) { while (!existsSync(until)); }
const later = async (ctx, until) => { await ctx.sleep(1); spin(until); };
export const job = defineFunction({
  deadlineMs: 5000,
  state: { n: crdt.counter() },
  handlers: {
    add(ctx) { ctx.state.n.add(1); return ctx.state.n.value; },
    loop(ctx, until) { ctx.state.n.add(100); spin(until); },
    async loopLater(ctx, until) { ctx.state.n.add(100); await ctx.sleep(1); spin(until); },
    loopInHelper: (ctx, until) => later(ctx, until),
    async loopOfPromises() { for (;;) await null; },
    match: () => /^(a+)+$/.test("a".repeat(64) + "!"),
    plan(ctx, until) { ctx.schedule("loop", { inMs: 0 }, until); },
    tell(ctx, until) { ctx.send(job, "bad").loop(until); },
  },
  queries: { n: (ctx) => ctx.state.n.value, read: (ctx, until) => spin(until) },
});
export const patient = defineFunction({
  deadlineMs: 300000,
  state: { n: crdt.counter() },
  handlers: { compute(ctx, until) { spin(until); ctx.state.n.add(1); return ctx.state.n.value; } },
});
const harms = {
  loop() { for (;;); },
  exit() { process.exit(3); },
  uncaught: () => new Promise(() => setTimeout(() => { throw new Error("lost"); })),
  memory() { for (const kept = []; ; ) kept.push({ at: [kept.length] }); },
  async leak() {
    for (const pages = []; ; ) {
      await new Promise((resolve) => setTimeout(resolve, 10));
      pages.push(Array.from({ length: 500 }, () => new Array(200).fill(0)));
    }
  },
};
export const worker = defineFunction({
  deadlineMs: 5000,
  state: { n: crdt.counter() },
  tasks: { work: (task, harm) => task.step("only", async () => { await null; await harms[harm](); }) },
  handlers: { order(ctx, harm) { ctx.start("work", harm); } },
});
export const hook = defineWebhook({ deadlineMs: 5000, calls: [], verify: () => true, handle: harms.loop });`;
const file = path.join(folder, "functions.mjs");
writeFileSync(file, source);

type Handle = Record<string, (...input: readonly string[]) => Promise<unknown>>;

interface StartedNode {
  readonly process: CliProcess;
  readonly address: string;
}

let fileCount = 0;
/** Loops run until this file is written. */
const newSignal = (): string => path.join(folder, `signal-${++fileCount}`);

async function start(t: TestContext, ...flags: readonly string[]): Promise<StartedNode> {
  const env = {
    LATTICEWORK_SECRET: "only-the-nodes-of-these-tests-know-this-secret",
    NODE_OPTIONS: "--max-old-space-size=512",
  };
  const storage = flags.includes("--data-dir") ? [] : ["--in-memory"];
  const node = new CliProcess(["start", file, ...storage, ...flags], { file: program, env });
  t.after(() => (node.signal("SIGKILL"), node.ended));
  const [, address = ""] = await node.said(/(ws:\S+) {2}cluster/);
  return { process: node, address };
}

async function startThree(t: TestContext): Promise<readonly StartedNode[]> {
  const ports = await pickPorts(3);
  const join = ports.flatMap((port) => ["--join", `ws://127.0.0.1:${port}`]);
  const flags = ["--partitions", "32", "--min-nodes", "3", ...join];
  return Promise.all(ports.map((port) => start(t, "--port", `${port}`, ...flags)));
}

async function clientOf(t: TestContext, nodes: readonly Pick<StartedNode, "address">[]) {
  const client = await connect<Record<string, AnyFunction>>({
    nodes: nodes.map(({ address }) => address),
  });
  t.after(() => client.close());
  return (key: string, name = "job") =>
    async (operation: string, ...input: readonly string[]): Promise<unknown> => {
      const handle = client
        .get(name, key)
        .with({ idempotencyKey: randomUUID() }) as unknown as Handle;
      // A call has no more time than its function's deadline, which on a busy machine is too little.
      for (;;) {
        try {
          return await handle[operation]!(...input);
        } catch (error) {
          const { code, retryable, message } = error as LatticeError;
          const isLate = retryable || code === "deadline_exceeded" || code === "indeterminate";
          if (!isLate || message.includes("quarantined") || t.signal.aborted) throw error;
        }
      }
    };
}

async function admin<T>({ address }: StartedNode, page: string): Promise<T> {
  return (await (await fetch(`${address.replace("ws", "http")}/admin/${page}`)).json()) as T;
}

const sideBySide = { concurrency: 2 };
const keys = Array.from({ length: 30 }, (_, at) => `key-${at}`);

/** The key and operation that are called, the operation that blocks, and a frame of its stack. */
const loops = {
  "a loop": ["bad", "loop", "loop", /^spin .*functions\.mjs:3:/],
  "a loop after an await": ["bad", "loopLater", "loopLater", /loopLater .*functions\.mjs:11:/],
  "a loop in a query": ["bad", "read", "read", /read .*functions\.mjs:18:/],
  "a loop in a timer": ["bad", "plan", "loop", /loop .*functions\.mjs:10:/],
  "a loop in a sent call": ["sender", "tell", "loop", /loop .*functions\.mjs:10:/],
  "a regular expression": ["bad", "match", "match", /^RegExp\.test/],
} as const;

describe("in a cluster of three", sideBySide, () => {
  for (const [name, [key, called, blocks, frame]] of variants(Object.entries(loops), 2)) {
    test(`${name} costs one node and no state`, async (t) => {
      const nodes = await startThree(t);
      const job = await clientOf(t, nodes);
      await Promise.all([...keys, "bad"].map((each) => job(each)("add")));
      const signal = newSignal();
      const call = job(key)(called, signal);
      if (called === blocks) {
        await assert.rejects(call, {
          code: "unavailable",
          message: /quarantined.*release job\/bad/,
        });
      } else await call;

      const all = (operation: string) =>
        Promise.all([...keys, "bad"].map((each) => job(each)(operation)));
      await Promise.any(nodes.map((node) => node.process.said(/blocks this node/)));
      await all("add");
      const lost = await Promise.race(nodes.map((node) => node.process.ended.then(() => node)));
      assert.match(lost.process.output, /"key":"bad".*the process is killed"}\n$/);
      assert.deepEqual(new Set(await all("n")), new Set([2]));
      const others = nodes.filter((node) => node !== lost);
      for (const node of others) {
        const { calls } = await admin<QuarantineView>(node, "quarantine");
        assert.deepEqual(
          calls.map((each) => [each.key, each.operation]),
          [["bad", blocks]],
        );
        assert.ok(
          calls[0]!.stack!.some((each) => frame.test(each)),
          String(calls[0]!.stack),
        );
        assert.doesNotMatch(node.process.output, new RegExp(`"${blocks}".*blocks this node`));
      }
      if (called === blocks) return;

      const [other] = others as [StartedNode];
      const status = await runCli(["status", "--node", other.address]);
      assert.match(
        status.stderr,
        /job\/bad loop blocked .*functions\.mjs:3:.*\n.*release job\/bad/,
      );
      const metrics = await scrapeMetrics(other.address.replace("ws", "http"));
      assert.equal(metrics.get("latticework_quarantined_calls")?.metrics[0]?.value, "1");
      writeFileSync(signal, "");
      const released = await runCli(["release", "job/bad", "--node", other.address]);
      assert.equal(released.stdout, "released 1 quarantined call of job/bad\n", released.stderr);
      await until("what waited has run", patienceMs, async () => (await job("bad")("n")) === 102);
    });
  }

  for (const harm of variants(["exit", "memory", "loop", "uncaught", "leak"], 2)) {
    test(`a step of a task costs one node: ${harm}`, async (t) => {
      const nodes = await startThree(t);
      const job = await clientOf(t, nodes);
      await job("bad", "worker")("order", harm);
      const lost = await Promise.race(nodes.map((node) => node.process.ended.then(() => node)));
      await Promise.all(keys.map((key) => job(key)("add")));
      for (const node of nodes.filter((each) => each !== lost)) {
        const { calls } = await admin<QuarantineView>(node, "quarantine");
        const names = calls.map((call) => `${call.function}/${call.key!} ${call.operation}`);
        assert.deepEqual(names, ["worker/bad [task work]"]);
        if (harm !== "leak") assert.match(calls[0]!.stack!.join(), /functions\.mjs/);
      }
    });
  }

  test("a pause raises no alarm, and a long computation works and leaves nothing behind", async (t) => {
    const nodes = await startThree(t);
    const job = await clientOf(t, nodes);
    const [paused, other] = nodes as [StartedNode, StartedNode];
    paused.process.signal("SIGSTOP");
    await other.process.said(/members: dead/);
    paused.process.signal("SIGCONT");
    await until(
      "the cluster is healthy",
      patienceMs,
      async () => (await admin<Overview>(other, "overview")).healthy,
    );
    for (const node of nodes)
      assert.doesNotMatch(node.process.output, /blocks this node|quarantine/);

    const signal = newSignal();
    const call = job("a", "patient")("compute", signal);
    await Promise.any(nodes.map((node) => node.process.said(/quarantine\.began/)));
    writeFileSync(signal, "");
    assert.equal(await call, 1);
    for (const node of nodes) {
      const isFree = async () => (await admin<NodeStatus>(node, "status")).quarantinedCalls === 0;
      await until("the quarantine has ended", patienceMs, isFree);
    }
  });
});

describe("alone", sideBySide, () => {
  test("a node with the only copy is not killed, and goes on when the handler ends", async (t) => {
    const node = await start(t, "--port", "0");
    const job = await clientOf(t, [node]);
    const signal = newSignal();
    job("a")("loopInHelper", signal).catch(() => undefined);
    await node.process.said(/"operation":"loopInHelper".*not killed, because too few other nodes/);
    writeFileSync(signal, "");
    await node.process.said(/no longer blocks/);
    await job("a")("loopInHelper", signal);
  });

  test("with always-exit it is, and its data folder keeps the quarantine", async (t) => {
    const flags = ["--port", "0", "--watchdog", "always-exit", "--data-dir", newSignal()];
    const node = await start(t, ...flags);
    (await clientOf(t, [node]))("a")("loopOfPromises").catch(() => undefined);
    assert.match((await node.process.ended).stderr, /"operation":"loopOfPromises".*is killed/);
    const job = await clientOf(t, [await start(t, ...flags)]);
    await assert.rejects(job("a")("loopOfPromises"), /quarantined/);
  });

  test("a loop in a webhook is named and ends the process, but shuts nobody out", async (t) => {
    const flags = ["--port", "0", "--data-dir", newSignal()];
    const node = await start(t, ...flags);
    fetch(`${node.address.replace("ws", "http")}/webhooks/hook`).catch(() => undefined);
    assert.match((await node.process.ended).stderr, /"function":"hook".*is killed/);
    assert.equal((await admin<NodeStatus>(await start(t, ...flags), "status")).quarantinedCalls, 0);
  });

  test("process 1 of a container ends too", requires("pidns"), async (t) => {
    const words = [
      program,
      "start",
      file,
      "--in-memory",
      "--port",
      "0",
      "--watchdog",
      "always-exit",
    ];
    const box = spawn("unshare", ["--pid", "--kill-child", process.execPath, ...words]);
    t.after(() => box.kill("SIGKILL"));
    const [address = ""] = /ws:\S+/.exec(String(await once(box.stdout, "data"))) ?? [];
    (await clientOf(t, [{ address }]))("a")("match").catch(() => undefined);
    assert.deepEqual(await once(box, "exit"), [70, null]);
  });

  test("a node whose inspector is open raises no alarm", async (t) => {
    const env = { NODE_OPTIONS: "--inspect=127.0.0.1:0" };
    const node = new CliProcess(["start", file, "--in-memory", "--port", "0"], {
      file: program,
      env,
    });
    t.after(() => (node.signal("SIGKILL"), node.ended));
    const [, address = ""] = await node.said(/(ws:\S+) {2}cluster/);
    const signal = newSignal();
    const call = (await clientOf(t, [{ address }]))("a", "patient")("compute", signal);
    await pause(3_000);
    writeFileSync(signal, "");
    assert.equal(await call, 1);
    assert.doesNotMatch(node.output, /blocks this node/);
  });

  test("dev shows the loop, and runs the fix although it is in a helper", async (t) => {
    const cwd = mkdtempSync(path.join(folder, "dev-"));
    const own = path.join(cwd, "functions.ts");
    writeFileSync(own, source.replace(/"file:[^"]*"/, '"latticework"'));
    const words = ["dev", "functions.ts", "--port", "0", "--nodes", "1", "--data-dir", "data"];
    const dev = new CliProcess(words, { file: program, cwd });
    t.after(() => (dev.signal("SIGTERM"), dev.ended));
    const [, address = ""] = await dev.said(/(ws:\S+) {2}pid/);
    const call = (await clientOf(t, [{ address }]))("a", "patient")("compute", newSignal());
    await dev.said(/at spin .*functions\.ts:3:[^]*patient\/a compute is blocking its node/);
    writeFileSync(own, readFileSync(own, "utf8").replace("while (!existsSync(until));", ""));
    assert.equal(await call, 1);
  });
});
