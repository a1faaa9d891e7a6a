/** Processes of the last release and of this version in one cluster, driven as an operator would. */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { describe, test, type TestContext } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { transformSync } from "esbuild";
import { connect } from "latticework/client";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { bundle } from "../../scripts/programs/bundle.ts";
import type { Overview } from "../../src/views/views.ts";
import { CliProcess, program, runCli, type Ended } from "../cli/cli-process.ts";
import { buildLastRelease } from "../support/last-release.ts";
import { nextOf } from "../support/next-of.ts";
import { pickPorts } from "../support/pick-ports.ts";
import { requires } from "../support/requires.ts";
import type { Functions } from "./functions/upgraded.ts";

type Version = "old" | "new";
type Programs = Readonly<Record<Version, { readonly file: string; readonly functions: string }>>;

const source = "test/processes/functions/upgraded.ts";
const all = [0, 1, 2];
let programs: Promise<Programs> | undefined;

async function buildPrograms(): Promise<Programs> {
  const release = await buildLastRelease();
  // Inside the package, its name means the release itself.
  const functions = path.join(release, "upgraded.js");
  const text = readFileSync(path.join(repositoryRoot, source), "utf8");
  writeFileSync(functions, transformSync(text, { loader: "ts" }).code);
  const [today = ""] = await bundle([source]);
  return {
    old: { file: path.join(release, "dist/entry/cli.js"), functions },
    new: { file: program, functions: today },
  };
}

/** Nodes `n0`, `n1` … on fixed ports. */
class Site {
  readonly folder = mkdtempSync(path.join(tmpdir(), "latticework-upgrade-"));
  readonly #programs: Programs;
  readonly #ports: readonly number[];
  readonly #launched: CliProcess[] = [];
  readonly #nodes = new Map<number, CliProcess>();
  /** What nodes said that ended without being stopped. */
  readonly #ended: string[] = [];

  private constructor(built: Programs, ports: readonly number[]) {
    this.#programs = built;
    this.#ports = ports;
  }

  static async open(t: TestContext): Promise<Site> {
    const site = new Site(await (programs ??= buildPrograms()), await pickPorts(4));
    t.after(async () => {
      for (const node of site.#launched) node.signal("SIGKILL");
      await Promise.all(site.#launched.map(({ ended }) => ended));
      rmSync(site.folder, { recursive: true });
    });
    return site;
  }

  address(at: number): string {
    return `ws://127.0.0.1:${String(this.#ports[at])}`;
  }

  joining(...others: readonly number[]): string[] {
    return others.flatMap((at) => ["--join", this.address(at)]);
  }

  /** Starts a node that must run until it is stopped. */
  start(version: Version, at: number, flags: readonly string[]): void {
    const node = this.launch(version, at, flags);
    this.#nodes.set(at, node);
    void node.ended.then(() => this.#nodes.get(at) === node && this.#ended.push(node.output));
  }

  launch(version: Version, at: number, flags: readonly string[]): CliProcess {
    const { file, functions } = this.#programs[version];
    const place = ["--id", `n${String(at)}`, "--port", String(this.#ports[at])];
    const node = new CliProcess(["start", functions, ...place, ...flags], { file });
    this.#launched.push(node);
    return node;
  }

  stop(at: number, signal: NodeJS.Signals = "SIGTERM"): Promise<Ended> {
    const node = this.#nodes.get(at)!;
    this.#nodes.delete(at);
    node.signal(signal);
    return node.ended;
  }

  run(version: Version, at: number, ...words: readonly string[]): Promise<Ended> {
    return runCli([...words, "--node", this.address(at)], { file: this.#programs[version].file });
  }

  /** Waits until a running node has logged something. */
  logged(pattern: RegExp): Promise<void> {
    return this.#until(`a node logs ${String(pattern)}`, () =>
      [...this.#nodes.values()].some(({ output }) => pattern.test(output)),
    );
  }

  #until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
    return until(what, patienceMs, () => {
      assert.deepEqual(this.#ended, []);
      return holds();
    });
  }

  /** Waits until a node finds that three nodes have a copy of everything, as `status` would. */
  async whole(at: number): Promise<Overview> {
    const url = `${this.address(at).replace("ws", "http")}/admin/overview`;
    let view: Overview | undefined;
    await this.#until(`n${String(at)} finds the cluster whole`, async () => {
      const answer = await fetch(url).catch(() => undefined);
      view = answer?.ok === true ? ((await answer.json()) as Overview) : undefined;
      const full = view?.nodes.filter(({ holds }) => holds === 1_024);
      return view?.healthy === true && full?.length === all.length;
    });
    return view!;
  }
}

/** Calls and types until the result is called, which checks that each took effect exactly once. */
async function load(t: TestContext, site: Site): Promise<() => Promise<void>> {
  const client = await connect<Functions>({ nodes: all.map((at) => site.address(at)) });
  const note = await client.open("note", "letter");
  const tallies = Array.from({ length: 40 }, (_, at) =>
    client.get("tally", `k${String(at)}`).with({ timeoutMs: patienceMs }),
  );
  const state = { isBusy: true, calls: 0, typed: "", failures: [] as unknown[] };
  t.after(() => {
    state.isBusy = false;
    return client.close();
  });
  const callers = Array.from({ length: 4 }, async () => {
    while (state.isBusy) {
      const number = state.calls++;
      note.state.body.insert(state.typed.length, `${String(number)} `);
      state.typed += `${String(number)} `;
      await tallies[number % tallies.length]!.add().catch((error: unknown) =>
        state.failures.push(error),
      );
      await pause(40);
    }
  });
  return async () => {
    state.isBusy = false;
    await Promise.all([...callers, note.saved()]);
    assert.deepEqual(state.failures, []);
    const seen = { calls: 0, rings: 0, sent: 0 };
    await until("all timers and sends have arrived", patienceMs, async () => {
      const counts = await Promise.all(tallies.map((tally) => tally.counts()));
      seen.calls = counts.reduce((sum, { calls }) => sum + calls, 0);
      seen.rings = counts.reduce((sum, { rings }) => sum + rings, 0);
      seen.sent = await client.get("total", "sent").count();
      return Math.min(seen.rings, seen.sent) >= seen.calls;
    });
    assert.deepEqual(seen, { calls: state.calls, rings: state.calls, sent: state.calls });
    assert.equal(await client.get("note", "letter").body(), state.typed);
    t.diagnostic(`${String(state.calls)} calls`);
  };
}

/** Old nodes ignore a limit on updates, and a loop over their broadcasts says what is missing. */
async function checkNewClient(site: Site): Promise<void> {
  await using client = await connect<Functions>({ nodes: [site.address(0)] });
  const total = client.get("total", "kept").with({ maxUpdatesPerSecond: 5 });
  assert.equal(await nextOf(total.watch("count"))(), 1);
  await assert.rejects(nextOf(total.broadcasts())(), {
    code: "incompatible",
    message: /runs a release without broadcasts; upgrade it/,
  });
}

describe("with the last release", { ...requires("history"), concurrency: true }, () => {
  test("a cluster with disks goes up, back and up under load, and then shuts old nodes out", async (t) => {
    const site = await Site.open(t);
    const disk = (at: number): string[] => ["--data-dir", path.join(site.folder, String(at))];
    const flags = (at: number): string[] => [...site.joining(...all), ...disk(at)];
    const replace = async (version: Version, ...which: readonly number[]): Promise<void> => {
      for (const at of which) {
        assert.equal((await site.stop(at)).how, 0);
        site.start(version, at, flags(at));
        await site.whole(at);
      }
    };
    for (const at of all) site.start("old", at, [...flags(at), "--min-nodes", "3"]);
    await site.whole(0);
    const check = await load(t, site);

    await replace("new", 0);
    const { stdout, stderr } = await site.run("new", 0, "status");
    assert.match(stdout, /n0 .* 0\.2\.0\n {2}n1 .* 0\.1\.0\n/);
    assert.match(stderr, /to unlock consistent backups.*, upgrade n1, n2, then .*upgrade finish/);
    for (const at of [0, 1]) {
      const early = await site.run("new", at, "upgrade", "finish");
      assert.notEqual(early.how, 0);
      assert.match(early.stderr, /n1 runs an older version/);
    }
    await replace("new", 1, 2);
    await replace("old", ...all);
    await replace("new", ...all);
    const advice = await site.run("new", 1, "doctor");
    assert.match(advice.stdout, /✔ version 0\.2\.0 on 3 nodes.*format 8.*\n.*upgrade finish/);

    const finished = await site.run("new", 1, "upgrade", "finish");
    assert.match(finished.stdout, /the upgrade is finished/, finished.stderr);
    const joined = await site.launch("old", 3, site.joining(0)).ended;
    assert.match(joined.stderr, /finished its upgrade to format 9.*upgrade this node/);
    await site.stop(2);
    const opened = await site.launch("old", 2, disk(2)).ended;
    assert.match(opened.stderr, /written by a later version/);
    site.start("new", 2, flags(2));
    const { format, upgrade } = await site.whole(2);
    assert.deepEqual([format, upgrade], [9, undefined]);
    await check();
    assert.equal((await site.run("old", 0, "call", "total/sent", "count")).how, 0);
  });

  test("an empty new node at a member's address ends no old node, however it is started", async (t) => {
    const site = await Site.open(t);
    for (const at of all) site.start("old", at, [...site.joining(...all), "--min-nodes", "3"]);
    await site.whole(0);
    assert.equal((await site.run("old", 0, "call", "total/kept", "add")).how, 0);
    await checkNewClient(site);

    await site.stop(2, "SIGKILL");
    site.start("new", 2, ["--replicas", "2"]);
    await site.logged(/replicas is 3 here and 2/);
    for (const flags of [[], site.joining(0)]) {
      await site.stop(2);
      site.start("new", 2, flags);
      const { format, nodes } = await site.whole(2);
      assert.deepEqual(
        [format, ...nodes.map(({ version }) => version)],
        [8, "0.1.0", "0.1.0", "0.2.0"],
      );
      assert.equal((await site.run("new", 2, "call", "total/kept", "count")).stdout, "1\n");
    }
  });
});
