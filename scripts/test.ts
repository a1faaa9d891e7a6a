/**
 * Runs a tier of the tests (`--tier=system`; the quick one by default), or with words, as in
 * `npm test -- ring codec`, the files whose path contains one. Node's own runner does the work. For
 * each process, of one test file or of several that share it, it gets a small file that imports them;
 * and the run is judged by what it overlooks.
 */
import { spawn } from "node:child_process";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { repositoryRoot } from "./checks/source-files.ts";
import { judgeRun, type RunJudgement, type TestOutcome } from "./testing/judge-run.ts";
import { listTestFiles } from "./testing/list-test-files.ts";
import { planProcesses, solitary } from "./testing/plan-processes.ts";
import { slowestFirst, timesName, type FileTime } from "./testing/processor-time.ts";
import { ProgressWatch } from "./testing/progress-watch.ts";
import { notesVariable } from "./testing/run-test-files.ts";
import { isUnitTest, thoroughVariable, tiers } from "./testing/tiers.ts";
import { unendedFiles, writeEntries, type Entry } from "./testing/write-entries.ts";

/** A process hangs when none of its tests has ended for so long, on a machine however slow. */
const silenceMsMax = 900_000;
const tickMs = 1_000;
/** What the runner gets to end its children before it is killed itself. */
const graceMs = 10_000;
/**
 * Unit tests make much garbage and run much code briefly. So V8 gets a large young generation, and
 * spends less on optimizing. Other tests, and all of `verify`, run with V8's defaults, as users do.
 */
const unitFlags = [
  ...["--min-semi-space-size=64", "--max-semi-space-size=64"],
  ...["--no-parallel-scavenge", "--no-turbo-inlining"],
];
const slowestCount = 10;
const knownNeeds = [
  "busybox",
  "caddy",
  "chromium",
  "deno",
  "history",
  "minio",
  "nats-server",
  "netns",
  "nginx",
  "redis-server",
  "systemd",
  "weed",
  "workerd",
];

const args = process.argv.slice(2);
const tier = tiers.find((name) => args.includes(`--tier=${name}`)) ?? "quick";
const words = args.filter((word) => word !== `--tier=${tier}`);
const budgetS = process.env["TEST_BUDGET_S"];
const budgetMs = budgetS === undefined ? undefined : Number(budgetS) * 1000;
const required = (process.env["CI_REQUIRE"] ?? "").split(",").filter((need) => need !== "");
const files = listTestFiles(repositoryRoot, tier, words);
const problem = inputProblem();

if (problem === undefined) process.exitCode = await runAll();
else {
  console.error(problem);
  process.exitCode = 1;
}

function inputProblem(): string | undefined {
  if (files.length === 0) {
    return words.length === 0
      ? `the tier ${tier} has no test`
      : `no test file's path contains ${words.map((word) => `"${word}"`).join(" or ")}`;
  }
  if (budgetMs !== undefined && !(budgetMs > 0))
    return "TEST_BUDGET_S must be a number of seconds above 0";
  if (!/^-?\d+$/.test(process.env["TEST_SEED"] ?? "1")) return "TEST_SEED must be a whole number";
  const unknown = required.filter((need) => !knownNeeds.includes(need));
  if (unknown.length === 0) return undefined;
  return `CI_REQUIRE names ${unknown.join(", ")}; it knows ${knownNeeds.join(", ")}`;
}

/** Returns the exit code. */
async function runAll(): Promise<number> {
  const folder = mkdtempSync(path.join(tmpdir(), "latticework-test-"));
  // PostgreSQL refuses to run as root, so it runs as another user, who must reach its data in here.
  if (process.getuid?.() === 0) chmodSync(folder, 0o711);
  const plan = planProcesses(files);
  const entries = await writeEntries(folder, plan);
  console.log(`running ${files.length} test files in ${entries.length} processes`);
  const startedAt = performance.now();
  try {
    const { hung, failure, outcomes } = await runInTurns(turnsOf(entries), folder);
    const totalMs = performance.now() - startedAt;
    // Node's runner does not write the end of its record when it is ended.
    const due = hung.length === 0 ? files : [];
    const judgement = judgeRun(outcomes, totalMs, { files: due, required, budgetMs });
    const unended = unendedFiles(entries).map((file) => `no end came of ${file}`);
    const silent = hung.map(
      (file) => `no test has ended for very long, so the run was ended: ${file}`,
    );
    const problems = [
      hung.length === 0 ? [failure ?? [], unended] : silent,
      judgement.problems,
    ].flat(2);
    printTimes(readRecord<FileTime>(path.join(folder, timesName)));
    print({ ...judgement, problems });
    return problems.length === 0 ? 0 : 1;
  } finally {
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  }
}

interface NodeEnd {
  /** The test files of processes that hung, for which the run was ended. */
  readonly hung: readonly string[];
  /** A sentence when node's runner has not ended with 0. */
  readonly failure: string | undefined;
  /** Whether we have ended node's runner, because of a hang or a signal. */
  readonly wasEnded: boolean;
}

/** Processes that run side by side. */
interface Turn {
  readonly entries: readonly Entry[];
  readonly kind: "unit" | "other" | "solitary";
}

/** The unit tests have a turn of their own, because all processes of a turn get the same flags. */
function turnsOf(entries: readonly Entry[]): Turn[] {
  const kindOf = ({ files: [file = ""] }: Entry): Turn["kind"] => {
    if (solitary.includes(file)) return "solitary";
    return tier !== "verify" && isUnitTest(file) ? "unit" : "other";
  };
  const all = (kind: Turn["kind"]): Entry[] => entries.filter((entry) => kindOf(entry) === kind);
  return [
    ...(["unit", "other"] as const).map((kind) => ({ kind, entries: all(kind) })),
    ...all("solitary").map((entry) => ({ kind: "solitary" as const, entries: [entry] })),
  ].filter((turn) => turn.entries.length > 0);
}

/** Runs one turn after the other. A failure leaves out only the solitary tests. */
async function runInTurns(
  turns: readonly Turn[],
  folder: string,
): Promise<Pick<NodeEnd, "hung" | "failure"> & { readonly outcomes: readonly TestOutcome[] }> {
  const outcomes: TestOutcome[] = [];
  let failure: string | undefined;
  for (const [at, turn] of turns.entries()) {
    if (failure !== undefined && turn.kind === "solitary") break;
    const record = path.join(folder, `record-${at}.jsonl`);
    const end = await runNode(turn, record, folder);
    outcomes.push(...readRecord<TestOutcome>(record));
    failure ??= end.failure;
    if (end.wasEnded) return { hung: end.hung, failure, outcomes };
  }
  return { hung: [], failure, outcomes };
}

function runNode({ entries, kind }: Turn, record: string, notes: string): Promise<NodeEnd> {
  const reporter = pathToFileURL(path.join(import.meta.dirname, "testing/record-reporter.mjs"));
  const flags = [
    ...(kind === "unit" ? unitFlags : []),
    ...["--enable-source-maps", "--test", "--test-concurrency=4"],
    ...["--test-reporter=spec", "--test-reporter-destination=stdout"],
    ...[`--test-reporter=${reporter.href}`, `--test-reporter-destination=${record}`],
    ...entries.map((entry) => entry.path),
  ];
  // A runner that is itself started by a test must not take itself for a part of that run.
  const { NODE_TEST_CONTEXT: _context, ...others } = process.env;
  // Whatever tests and their programs leave there goes with the run, also when they are killed.
  const temporary = path.join(notes, "t");
  mkdirSync(temporary, { recursive: true });
  const env = {
    ...others,
    TMPDIR: temporary,
    TEMP: temporary,
    [notesVariable]: notes,
    [thoroughVariable]: String(tier === "verify"),
  };
  const child = spawn(process.execPath, flags, { cwd: repositoryRoot, stdio: "inherit", env });
  let hung: readonly string[] = [];
  // Whoever allows the whole run less does not wait longer for one test.
  const watch = new ProgressWatch(entries, Math.min(silenceMsMax, budgetMs ?? Infinity) / tickMs);
  const ticks = setInterval(() => {
    hung = watch.tick();
    if (hung.length === 0) return;
    clearInterval(ticks);
    child.kill("SIGTERM");
    setTimeout(() => child.kill("SIGKILL"), graceMs).unref();
  }, tickMs);
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    process.on(signal, () => child.kill(signal));
  }
  return new Promise((resolve, reject) => {
    child.once("error", reject);
    child.once("exit", (code, signal) => {
      clearInterval(ticks);
      const how = signal ?? `code ${String(code)}`;
      const failure = code === 0 ? undefined : `node's test runner ended with ${how}`;
      resolve({ hung, failure, wasEnded: child.killed });
    });
  });
}

/** Empty when the runner was ended before it wrote anything. */
function readRecord<T>(record: string): T[] {
  if (!existsSync(record)) return [];
  return readFileSync(record, "utf8")
    .split("\n")
    .filter((line) => line !== "")
    .map((line) => JSON.parse(line) as T);
}

function printTimes(times: readonly FileTime[]): void {
  const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;
  const totalMs = times.reduce((sum, { processorMs }) => sum + processorMs, 0);
  const lines = slowestFirst(times).map(
    ({ file, processorMs }) => `${seconds(processorMs).padStart(10)}  ${file}`,
  );
  const list = `.cache/times-${words.length === 0 ? tier : "chosen"}.txt`;
  writeFileSync(path.join(repositoryRoot, list), `${lines.join("\n")}\n`);
  console.log(`\nprocessor time: ${seconds(totalMs)} (${list} lists every file)`);
  console.log(lines.slice(0, slowestCount).join("\n"));
}

function print({ skips, problems, testCount }: RunJudgement): void {
  console.log(`\n${testCount} tests in ${files.length} files, ${skips.length} skipped`);
  for (const { test, reason } of skips) console.log(`  skipped: ${test} (${reason})`);
  for (const sentence of problems) console.error(`✖ ${sentence}`);
}
