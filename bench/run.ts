/**
 * `npm run bench`: measures, prints tables with ratios, and on demand writes JSON and a page with
 * charts. Ends with exit code 1 when a subject failed or the ratios mean nothing. What measures
 * is loaded when it is wanted: `--help` needs none of it.
 */
import { writeFileSync } from "node:fs";
import { clusterBenches, profiledWorks, w1 } from "./cluster/benches.ts";
import { bucketBench } from "./cluster/bucket/bench.ts";
import { bulkBench } from "./cluster/bulk/bench.ts";
import { coldKeysBench } from "./cluster/cold-keys/bench.ts";
import { comparisons } from "./cluster/comparisons.ts";
import { everydayBench } from "./cluster/everyday/bench.ts";
import { residentBench } from "./cluster/resident/bench.ts";
import { idleBench } from "./cluster/idle/bench.ts";
import { liveListsBench } from "./cluster/live-lists/bench.ts";
import { realworldBench } from "./cluster/realworld/bench.ts";
import { routesBench } from "./cluster/routes/bench.ts";
import { coldReadsName, storedKeysBench } from "./cluster/stored-keys/bench.ts";
import { tablesBench } from "./cluster/tables-bench.ts";
import { parseBenchArguments, usage, type BenchArguments } from "./lib/arguments.ts";
import { everyPlace, type ClusterBench, type Place } from "./lib/cluster-bench.ts";
import { loadName, smallLoad } from "./lib/load.ts";
import { describeMachine } from "./lib/machine.ts";
import { markdown } from "./lib/markdown.ts";
import type { MicroBench, MicroResult } from "./lib/micro.ts";
import { htmlPage } from "./lib/page.ts";
import type { PartTime } from "./lib/parts.ts";
import { printReport } from "./lib/print.ts";
import { clusterReport, type ClusterReport, type Report } from "./lib/report.ts";
import { installedNeeds } from "./peers/installed.ts";
import { rerunOnLoopback } from "./peers/loopback-only.ts";
import { needsOf, withoutMissing, type LeftOut } from "./peers/needs.ts";
import { publishedBenches } from "./publish/benches.ts";
import { Progress } from "../scripts/cluster/progress.ts";

const microBenches: Readonly<Record<string, () => Promise<MicroBench>>> = {
  codec: async () => (await import("./micro/codec.bench.ts")).codec,
  route: async () => (await import("./micro/route.bench.ts")).route,
  turn: async () => (await import("./micro/turn.bench.ts")).turn,
  watchdog: async () => (await import("./micro/watchdog.bench.ts")).watchdog,
  entity: async () => (await import("./micro/entity.bench.ts")).entity,
  schema: async () => (await import("./micro/schema.bench.ts")).schema,
  merge: async () => (await import("./micro/merge.bench.ts")).merge,
  log: async () => (await import("./micro/log.bench.ts")).log,
};
const microMs = 500;
const microSmokeMs = 20;
const partsMs = 3_000;

/** Not a comparison: see `lib/parts.ts`. */
const partsName = "parts";

const args = process.argv.slice(2);
try {
  const known = [
    ...clusterBenches.map(({ name }) => name),
    ...Object.keys(microBenches),
    partsName,
  ];
  const options = parseBenchArguments(args, known);
  if (options.help) console.log(`${usage}\nBenches: ${known.join(", ")}`);
  else if (options.install) (await import("./peers/install.ts")).installPeers();
  else process.exitCode = await runAll(options);
} catch (error) {
  console.error(error instanceof Error ? error.message : String(error));
  process.exitCode = 1;
}

/** Returns the exit code. */
async function runAll(options: BenchArguments): Promise<number> {
  const machine = describeMachine();
  // The smoke size without names stays small on every machine.
  const isSmallest = options.smoke && options.names.length === 0 && !options.publish;
  const installed = isSmallest ? new Map<never, string>() : installedNeeds();
  const choices = (await wantedBenches(options)).map((bench) =>
    withoutMissing(bench, (need) => installed.has(need)),
  );
  const used = new Set(choices.flatMap(({ bench }) => bench.subjects.flatMap(needsOf)));
  const exitCode = used.has("@restatedev/restate-server") ? rerunOnLoopback() : undefined;
  if (exitCode !== undefined) return exitCode;
  const clusters: ClusterReport[] = [];
  for (const { bench } of choices) clusters.push(await runCluster(bench, options));
  const report: Report = {
    machine,
    repetitions: options.repetitions,
    peers: [...installed]
      .filter(([need]) => used.has(need))
      .map(([need, version]) => `${need} ${version}`),
    clusters,
    micro: await runMicroBenches(options),
    parts: await runParts(options),
  };
  if (options.publish) await (await import("./publish/write.ts")).publish(report, options);
  if (options.markdown) console.log(markdown(report, ["npm run bench --", ...args].join(" ")));
  else printReport(report);
  if (!isSmallest) tellLeftOut(choices.flatMap(({ leftOut }) => leftOut));
  if (options.jsonFile !== undefined) {
    writeFileSync(options.jsonFile, `${JSON.stringify(report, undefined, 2)}\n`);
  }
  if (options.htmlFile !== undefined) writeFileSync(options.htmlFile, htmlPage(report));
  return clusters.some(({ invalid }) => invalid !== undefined) ? 1 : 0;
}

async function wantedBenches(options: BenchArguments): Promise<readonly ClusterBench[]> {
  const { functionsFile, against } = options;
  if (options.publish && options.names.length === 0) return publishedBenches;
  if (against !== undefined) {
    await (await import("./lib/versions.ts")).buildVersions(against);
    return options.names.flatMap(
      (name) =>
        comparisons[name]?.(against) ?? clusterBenches.filter((bench) => bench.name === name),
    );
  }
  if (functionsFile === undefined) {
    return clusterBenches.filter(({ name }) => isWanted(name, options));
  }
  const { ownLoads } = await import("./cluster/own-functions.ts");
  const own = await ownLoads(functionsFile);
  return [{ name: "functions", subjects: ["own-functions"], references: [], ...own }];
}

function isWanted(name: string, { names, smoke, publish }: BenchArguments): boolean {
  if (names.length > 0) return names.includes(name);
  if (publish) return false;
  return !smoke || name === w1.name;
}

/** On standard error, so that what was measured can be passed on by itself. */
function tellLeftOut(leftOut: readonly LeftOut[]): void {
  if (leftOut.length === 0) return;
  const subjects = [...new Set(leftOut.map(({ subject }) => subject))].join(", ");
  const missing = [...new Set(leftOut.flatMap((one) => one.missing))].join(", ");
  console.error(
    `\nLeft out: ${subjects}, for want of ${missing}. To install them: npm run bench -- --install`,
  );
}

async function runMicroBenches(options: BenchArguments): Promise<MicroResult[]> {
  if (options.functionsFile !== undefined || options.markdown) return [];
  const { runMicro } = await import("./lib/micro.ts");
  const results: MicroResult[] = [];
  for (const [name, load] of Object.entries(microBenches)) {
    if (!isWanted(name, options)) continue;
    results.push(...(await runMicro(await load(), options.smoke ? microSmokeMs : microMs)));
  }
  return results;
}

async function runParts(options: BenchArguments): Promise<PartTime[]> {
  if (options.functionsFile !== undefined || !isWanted(partsName, options)) return [];
  const { measureParts } = await import("./lib/parts.ts");
  if (options.smoke) return measureParts(profiledWorks[0]!, options.measureMs);
  const parts: PartTime[] = [];
  for (const work of profiledWorks) parts.push(...(await measureParts(work, partsMs)));
  return parts;
}

async function runCluster(bench: ClusterBench, options: BenchArguments): Promise<ClusterReport> {
  const { measure } = await import("./lib/measure.ts");
  const places = placesOf(bench, options);
  const total = places.length * options.repetitions;
  const progress = options.markdown || total === 0 ? undefined : new Progress(bench.name, total);
  if (progress === undefined) console.error(bench.title);
  let done = 0;
  const outcome = await measure(bench, {
    ...options,
    places,
    progress: (subject, load) => {
      progress?.update(done, `${subject} ${loadName(load)}`);
      done += 1;
    },
  });
  progress?.update(total);
  progress?.end();
  const calls = clusterReport(bench, outcome.cells);
  const failures = [...outcome.failures];
  const more = await moreTargets(bench, options).catch((error: unknown) => {
    failures.push(`${bench.name} failed (${String(error)})`);
    return [];
  });
  const report = { ...calls, targets: [...calls.targets, ...more] };
  if (failures.length === 0) return report;
  console.error(failures.join("\n"));
  return { ...report, invalid: failures.concat(report.invalid ?? []).join("; ") };
}

/** Measures the targets of a bench that its loads cannot show. */
async function moreTargets(bench: ClusterBench, options: BenchArguments) {
  const { smoke, against } = options;
  switch (bench.name) {
    case storedKeysBench.name:
      return (await import("./cluster/stored-keys/targets.ts")).measureStoredKeys(smoke);
    case coldReadsName:
      return (await import("./cluster/stored-keys/targets.ts")).compareColdReads(
        against!,
        smoke,
        options.repetitions,
      );
    case liveListsBench.name:
      return (await import("./cluster/live-lists/targets.ts")).measureLiveLists(options, smoke);
    case bulkBench.name:
      return (await import("./cluster/bulk/targets.ts")).measureBulk(options, smoke);
    case idleBench.name:
      return (await import("./cluster/idle/targets.ts")).measureIdle(options, smoke);
    case residentBench.name:
      return (await import("./cluster/resident/targets.ts")).measureResident(smoke);
    case routesBench.name:
      return (await import("./cluster/routes/targets.ts")).measureRoutes(
        smoke,
        options.repetitions,
      );
    case everydayBench.name:
      return (await import("./cluster/everyday/targets.ts")).measureEveryday(options);
    default:
      return smoke ? [] : fullSizeTargets(bench);
  }
}

async function fullSizeTargets(bench: ClusterBench) {
  switch (bench.name) {
    case tablesBench.name:
      return (await import("./cluster/full-key.ts")).measureFullKey();
    case coldKeysBench.name:
      return [
        ...(await (await import("./cluster/cold-keys/idle-carts.ts")).weighIdleCarts()),
        ...(await (await import("./cluster/cold-keys/full-node.ts")).measureFullNode()),
        ...(await (await import("./cluster/cold-keys/restarts.ts")).measureRestarts()),
      ];
    case bucketBench.name:
      return (await import("./cluster/bucket/pause-and-load.ts")).measurePauseAndLoad();
    case realworldBench.name:
      return (await import("./cluster/realworld/store-lines.ts")).countStoreLines();
    default:
      return [];
  }
}

function placesOf(bench: ClusterBench, { smoke }: BenchArguments): readonly Place[] {
  const { subjects, loads, smokeLoads, places = everyPlace(subjects, loads) } = bench;
  if (smoke && smokeLoads !== undefined) return everyPlace(subjects, smokeLoads);
  return places
    .filter(([subject]) => subjects.includes(subject))
    .map(([subject, load]) => [subject, smoke ? smallLoad(load) : load]);
}
