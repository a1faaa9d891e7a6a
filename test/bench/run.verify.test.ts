/** Benches run, in a size that only shows that they can. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { bundle } from "../../scripts/programs/bundle.ts";
import { parseBenchArguments } from "../../bench/lib/arguments.ts";
import type { Report } from "../../bench/lib/report.ts";
import { lastRelease, releases } from "../support/last-release.ts";
import { requires } from "../support/requires.ts";

interface Run {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

const [program = ""] = await bundle(["bench/run.ts"]);
const leftOut = "cart.add, shop.sell, shop.sold";
const smallest = ["--smoke", "--repetitions", "1"];

function bench(...args: string[]): Run {
  return spawnSync(process.execPath, [program, ...args], {
    cwd: repositoryRoot,
    encoding: "utf8",
    timeout: patienceMs,
  });
}

test("benches of every kind run in their smoke size, and write what they found", () => {
  const folder = mkdtempSync(path.join(tmpdir(), "latticework-bench-"));
  try {
    const json = path.join(folder, "report.json");
    const html = path.join(folder, "report.html");
    const clusters = ["local", "hot", "processes"];
    const micro = ["codec", "route", "turn", "watchdog", "entity", "schema", "merge", "log"];
    const size = [...smallest, "--ms", "160"];
    const run = bench(...clusters, ...micro, "parts", ...size, "--json", json, "--html", html);
    const complaints = run.stderr.replace(/^npm warn.*$|^Left out: .* --install$/gm, "");
    assert.equal(complaints.trim(), "");
    const report = JSON.parse(readFileSync(json, "utf8")) as Report;
    // On a busy machine so short a run may be invalid: it must then say so, here and there.
    const invalid = report.clusters.filter((cluster) => cluster.invalid !== undefined);
    assert.equal(run.status, invalid.length === 0 ? 0 : 1);
    assert.equal(run.stdout.includes("INVALID"), invalid.length > 0);
    assert.deepEqual(
      report.clusters.map(({ name }) => name),
      clusters,
    );
    const valid = report.clusters.filter((cluster) => cluster.invalid === undefined);
    for (const row of valid.flatMap(({ rows }) => rows)) {
      assert.ok(row.callsPerS > 0, `${row.subject} answered no call`);
      assert.ok(row.p50Us > 0 && row.p99Us >= row.p50Us);
      for (const ratio of row.ratios) assert.ok(ratio.throughput > 0);
    }
    const targets = report.clusters.flatMap((cluster) => cluster.targets);
    assert.equal(targets.find(({ says }) => says === "updates lost")?.value, 0);
    assert.equal(new Set(report.micro.map((result) => result.bench)).size, micro.length);
    for (const { nsPerOperation } of report.micro) assert.ok(nsPerOperation > 0);
    assert.ok(report.parts.some(({ part, serverUs }) => part === "src/runtime" && serverUs > 0));
    assert.match(run.stdout, /latticework +c = 10, 1 key/);
    assert.doesNotMatch(readFileSync(html, "utf8"), /NaN|undefined/);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});

test("carts, stored keys and an idle node are measured in their smoke size", () => {
  const { stdout, stderr } = bench(
    "carts",
    "stored-keys",
    "idle",
    "resident",
    ...smallest,
    "--ms",
    "20",
  );
  assert.doesNotMatch(stderr, /failed|did not start/);
  assert.match(stdout, /carts-by-http +show a table of 20/);
  assert.match(stdout, /last 50 rows: .* (met|missed)$/m);
  assert.match(stdout, /% of a core .* (met|missed)$/m);
  assert.match(stdout, /MiB resident .* (met|missed)$/m);
});

test("the job and the loop change all their keys in the smoke size", () => {
  const { status, stdout, stderr } = bench("bulk", ...smallest);
  assert.equal(status, 0, stderr);
  assert.match(stdout, /s for a job to delete 600 keys/);
});

for (const name of ["bank", "tpcc"]) {
  test(`${name} runs in its smoke size, and its data passes the audit`, () => {
    const { status, stdout, stderr } = bench(name, ...smallest, "--ms", "20");
    assert.equal(status, 0, stderr);
    assert.match(stdout, /-on-three +.*c = /);
    assert.match(stdout, /-one-partition +.*c = /);
  });
}

test(
  "--against compares three nodes with unlinked ones, and with those of a commit",
  requires("history"),
  () => {
    const { status, stdout, stderr } = bench("scale-out-3", "--against", "HEAD", ...smallest);
    assert.equal(status, 0, stderr);
    assert.match(stdout, /capacity for "mix".* (met|missed)$/m);
    assert.match(stdout, /processor time of "mix", beside .* (met|missed)$/m);
  },
);

test(
  "everyday orders are measured beside the last release, and all their work is done",
  requires("history"),
  () => {
    const { status, stdout, stderr } = bench("everyday", "--against", lastRelease, ...smallest);
    assert.equal(status, 0, stderr);
    assert.match(stdout, /for an order, in ms +\d.*\n.*the same at .*\n.*ratio.* (met|missed)$/m);
    assert.match(stdout, /idle cluster, in % of a core +\d/);
  },
);

test("the flights and their floor count every arrival in the smoke size", () => {
  const { status, stdout, stderr } = bench("flights", ...smallest);
  assert.equal(status, 0, stderr);
  assert.match(stdout, /flights-floor +.*c = /);
});

test("signing in is measured in its smoke size", () => {
  const { status, stdout, stderr } = bench("sign-in", ...smallest);
  assert.equal(status, 0, stderr);
  assert.match(stdout, /checking a session among 100,000 users.* (met|missed)$/m);
});

test("routes are compared with a web server in the smoke size", () => {
  const { status, stdout, stderr } = bench("routes", ...smallest);
  assert.equal(status, 0, stderr);
  assert.match(stdout, /POST to a route .*\n.*node-server .*\n.*ratio.* (met|missed)$/m);
  assert.match(stdout, /slow reader downloads 20 MB +\d/);
});

test("live lists are measured in their smoke size", () => {
  const { stdout } = bench("live-lists", ...smallest);
  assert.match(stdout, /query, .* until a write shows .* (met|missed)$/m);
});

for (const commit of [releases.prerelease, releases["0.2.0"], lastRelease]) {
  test(
    `--against compares the processor time of a call with the release at ${commit}`,
    requires("history"),
    () => {
      const { stdout } = bench("sends", "--against", commit, ...smallest, "--ms", "20");
      assert.match(stdout, /processor time per call.* (met|missed)$/m);
    },
  );
}

test(
  "--against runs the commit's own code, and fails if that lacks what a bench uses",
  requires("history"),
  () => {
    const { status, stderr } = bench("cold-reads", "--against", releases["0.2.0"], ...smallest);
    assert.equal(status, 1);
    assert.match(stderr, /table is not a function/);
  },
);

test("--functions measures what can be called without an input, and names the rest", () => {
  const file = "examples/cart/functions.ts";
  const { stdout, stderr } = bench("--functions", file, ...smallest, "--ms", "100", "--markdown");
  assert.equal(stderr.trim(), `${file} on 1 node; left out, for want of an input: ${leftOut}`);
  for (const operation of ["cart.checkOut", "cart.total"]) {
    assert.match(stdout, new RegExp(`^\\| own-functions +\\| ${operation}, c = 64 +\\|`, "m"));
  }
});

test("a measurement that fails is named, and the others are still made", () => {
  const folder = mkdtempSync(path.join(repositoryRoot, ".cache", "failing-"));
  try {
    const file = path.join(folder, "functions.ts");
    writeFileSync(
      file,
      `import { defineFunction } from "latticework";
      export const door = defineFunction({
        handlers: { knock: () => 1, jam() { throw new Error("jammed"); }, shut: () => 0 },
      });`,
    );
    const { status, stdout, stderr } = bench("--functions", file, ...smallest, "--ms", "20");
    assert.equal(status, 1);
    assert.match(stderr, /failed at door.jam/);
    assert.match(stdout, /INVALID: own-functions failed at door.jam, c = 1 /);
    assert.match(stdout, /own-functions +door.shut, c = 64/);
    assert.doesNotMatch(stdout, /own-functions +door.jam/);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});

test("a wrong argument ends with one line that says what is right", () => {
  const unknown = bench("w9");
  assert.equal(unknown.status, 1);
  assert.match(unknown.stderr, /no bench is called w9; there are w1, /);
  // The others take the same way out, so that none of them needs a process of its own.
  const parse = (...args: string[]) => parseBenchArguments(args, ["w1"]);
  assert.throws(() => parse("--smok"), /--smok/);
  assert.throws(() => parse("--repetitions", "0"), /--repetitions takes a whole number, 1 … 100/);
  assert.throws(() => parse("w1", "--functions", "cart.ts"), /without any bench beside them/);
  assert.throws(() => parse("w1", "--against", "HEAD"), /and no other/);
  assert.throws(() => parse("counters"), /needs --against/);
  assert.throws(() => parse("w1", "--publish"), /come from one run/);
  const both = ["everyday", "w1", "--publish"];
  assert.throws(() => parseBenchArguments(both, ["everyday", "w1"]), /come from one run/);
});

test("--help tells options and benches", () => {
  const { status, stdout } = bench("--help");
  assert.equal(status, 0);
  assert.match(stdout, /--smoke[\s\S]*Benches: w1, /);
});
