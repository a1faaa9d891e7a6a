/** `--idle-exit`, and waking by a socket that another process holds. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { request } from "node:http";
import { createServer, type AddressInfo } from "node:net";
import { describe, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { program } from "../cli/cli-process.ts";
import { pickPorts } from "../support/pick-ports.ts";
import { requires } from "../support/requires.ts";
import { httpOf, Project } from "./project.ts";

const files = {
  "functions.mjs": `
    import { crdt, defineFunction } from "latticework";
    export const visits = defineFunction({
      state: { n: crdt.counter() },
      handlers: {
        add(ctx) { ctx.state.n.add(1); return ctx.state.n.value; },
        later(ctx, inMs) { ctx.schedule("add", { inMs }); },
      },
      queries: { n: (ctx) => ctx.state.n.value },
    });
    export const draft = defineFunction({
      ttlMs: 3600000,
      state: { n: crdt.counter() },
      handlers: { add(ctx) { ctx.state.n.add(1); } },
    });`,
};
const sleepy = ["--data-dir", "data", "--idle-exit", "1s"];
const command = [process.execPath, program, "start", "functions.mjs", ...sleepy];

/** On a connection of its own, and without a second attempt. */
function add(port: number): Promise<number> {
  return new Promise((resolve, reject) => {
    const target = {
      port,
      host: "127.0.0.1",
      path: "/fn/visits/home/add",
      method: "POST",
      agent: false,
    };
    const sent = request(target, (answer) => {
      void answer.toArray().then((chunks) => {
        if (answer.statusCode === 200) resolve(Number(chunks.join("")));
        else reject(new Error(chunks.join("")));
      }, reject);
    });
    sent.on("error", reject).end();
  });
}

/** A shell that holds a listening socket, and starts a node on it whenever it is told to. */
async function holder(project: Project) {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const { fd } = (server as unknown as { _handle: { fd: number } })._handle;
  const script = `while read _; do sh -c 'LISTEN_PID=$$ LISTEN_FDS=1 exec "$@"' sh "$@"; echo "ended $?"; done`;
  const shell = spawn("sh", ["-c", script, "sh", ...command], {
    cwd: project.folder,
    detached: true,
    stdio: ["pipe", "pipe", "pipe", fd],
  });
  server.close();
  let output = "";
  for (const stream of [shell.stdout!, shell.stderr!])
    stream.on("data", (text) => (output += String(text)));
  project.atEnd(() => (process.kill(-shell.pid!, "SIGKILL"), once(shell, "close")));
  const countOf = (text: string): number => output.split(text).length - 1;
  return { port, countOf, wake: () => shell.stdin!.write("\n") };
}

describe("an idle node", { concurrency: 2 }, () => {
  test("refuses none of 100 callers while it falls asleep, and none of 100 while it wakes", async (t) => {
    const { port, countOf, wake } = await holder(new Project(t, files));
    const crowd = (gapMs: number) =>
      Array.from({ length: 100 }, (_, at) => pause(at * gapMs).then(() => add(port)));
    const began = performance.now();
    const waking = crowd(20);
    wake();
    await Promise.race(waking);
    t.diagnostic(
      `first answer after ${Math.round(performance.now() - began)} ms, with a new data folder`,
    );
    const answers = await Promise.all(waking);
    // Single callers aim at the moment at which it closes its port, until one comes just too late.
    for (let waitMs = 900; countOf("ended") === 0; waitMs += 50) {
      await pause(waitMs);
      const late = add(port);
      await until("it leaves or answers", patienceMs, async () =>
        countOf("idle: leaving") > 0
          ? true
          : Promise.race([late.then(() => true), pause(10, false)]),
      );
      if (countOf("idle: leaving") === 0) answers.push(await late);
      else {
        const falling = [late, ...crowd(5)];
        await until("it has ended", patienceMs, () => countOf("ended") === 1);
        assert.equal(countOf("ended 0"), 1);
        const again = performance.now();
        wake();
        await Promise.race(falling);
        t.diagnostic(`first answer after ${Math.round(performance.now() - again)} ms`);
        answers.push(...(await Promise.all(falling)));
      }
    }
    assert.deepEqual(
      answers.toSorted((a, b) => a - b),
      answers.map((_, at) => at + 1),
    );
  });

  test(
    "is woken by systemd-socket-activate, also for a client that watches",
    requires("systemd"),
    async (t) => {
      const project = new Project(t, files);
      const [port] = (await pickPorts(1)) as [number];
      const child = spawn("systemd-socket-activate", ["-l", `127.0.0.1:${port}`, ...command], {
        cwd: project.folder,
      });
      const ended = once(child, "close");
      project.atEnd(() => (child.kill("SIGKILL"), ended));
      await once(child.stderr, "data");
      const began = performance.now();
      assert.equal(await add(port), 1);
      t.diagnostic(`first answer after ${Math.round(performance.now() - began)} ms`);
      // The node follows this through a client of its own, which must not keep it awake.
      const headers = { accept: "text/event-stream" };
      const { body } = await fetch(`http://127.0.0.1:${port}/fn/visits/home/n`, { headers });
      const reader = body!.pipeThrough(new TextDecoderStream()).getReader();
      await pause(2_000);
      assert.equal(await add(port), 2);
      while ((await reader.read()).value?.includes("data: 2") === false);
      await reader.cancel();
      assert.deepEqual(await ended, [0, null]);
    },
  );

  test("is not kept awake by probes or by keys that expire, but by a timer that nobody would wake it for", async (t) => {
    const project = new Project(t, files);
    const first = await project.start(...sleepy, "--idle-exit", "3s");
    await fetch(httpOf(first, "fn/draft/a/add"), { method: "POST" });
    const probes = setInterval(() => {
      for (const page of ["healthz/ready", "metrics"])
        fetch(httpOf(first, page))
          .then((answer) => answer.text())
          .catch(() => "");
    }, 100);
    assert.equal((await first.process.ended.finally(() => clearInterval(probes))).how, 0);
    const second = await project.start(...sleepy, "--idle-exit", "3s");
    await fetch(httpOf(second, "fn/visits/home/later"), { method: "POST", body: "3600000" });
    await second.process.said(/idle, but staying: a timer or task waits/);
  });

  test("says when to wake it, and fires its timer when it is back", async (t) => {
    const project = new Project(t, files);
    const flags = [...sleepy, "--idle-exit", "2s", "--wake-file", "wake-at"];
    const first = await project.start(...flags);
    const before = Date.now();
    await fetch(httpOf(first, "fn/visits/home/later"), { method: "POST", body: "15000" });
    const after = Date.now();
    await first.process.ended;
    const wakeAt = 1_000 * Number(readFileSync(project.at("wake-at"), "utf8"));
    // On a machine that stalls, the timer has fired before the node could leave.
    if (wakeAt > 0) assert.ok(wakeAt >= before + 13_000 && wakeAt <= after + 16_000);
    else assert.ok(Date.now() > before + 15_000);
    await pause(Math.max(0, wakeAt - Date.now()));
    await (
      await project.start(...flags)
    ).process.ended;
    assert.equal(readFileSync(project.at("wake-at"), "utf8"), "");
    const last = await project.start("--data-dir", "data");
    assert.equal(await (await fetch(httpOf(last, "fn/visits/home/n"))).text(), "1");
  });

  test("says so if its socket went to a shell around it", requires("systemd"), async (t) => {
    const [port] = await pickPorts(1);
    const shell = ["sh", "-c", '"$@"; exit', "sh", ...command, "--port", `${port!}`];
    const child = spawn("systemd-socket-activate", ["--listen", `127.0.0.1:${port!}`, ...shell], {
      cwd: new Project(t, files).folder,
    });
    await once(child.stderr, "readable");
    const [said] = await Promise.all([child.stderr.toArray(), assert.rejects(add(port!))]);
    assert.match(said.join(""), /put exec before it/);
  });

  test("must have a data folder, and no cluster", async (t) => {
    const project = new Project(t, files);
    const start = async (...flags: string[]) =>
      (await project.run(["start", "functions.mjs", "--port", "0", ...flags])).stderr;
    assert.match(await start("--in-memory", "--idle-exit", "5m"), /would lose all state/);
    assert.match(await start(...sleepy, "--min-nodes", "3"), /is for a single node/);
    assert.match(await start("--wake-file", "x"), /needs --idle-exit/);
  });
});
