/**
 * The program of every process that a bench starts: one server of a subject, or the client that
 * makes the calls. Told by its argument which; then it does what its parent asks, and ends with it.
 */
import { monitorEventLoopDelay } from "node:perf_hooks";
import { setTimeout as pause } from "node:timers/promises";
import { liveBytes } from "../../scripts/cluster/reports/live-bytes.ts";
import { arrivalsPerS } from "./arrivals.ts";
import { closedLoop, countedLoop } from "./closed-loop.ts";
import type { HostArguments, HostReport, HostRequest } from "./host-messages.ts";
import { keyOf, type Load, type LoadResult } from "./load.ts";
import { Latencies } from "./latencies.ts";
import { openLoop } from "./open-loop.ts";
import { overload } from "./overload.ts";
import type { Caller } from "./subject.ts";
import { loadSubject } from "./subjects.ts";

const {
  role,
  subject: name,
  addresses,
  functionsFile,
  smoke,
} = JSON.parse(process.argv[2] ?? "") as HostArguments;
const subject = await loadSubject(name, functionsFile, smoke);
let caller: Caller | undefined;
/** The caller of the last run's operation. */
let lastUsed: Caller | undefined;
/** Keys from the first on that have been called: to call a new one costs more. */
let touchedCount = 0;
/** Kept: to make room for samples anew would set off a collection in what is measured. */
let latencies: Latencies | undefined;
const loopDelay = monitorEventLoopDelay({ resolution: 1 });
const touchersAtOnce = 256;
const finalizersMs = 50;

process.on("disconnect", () => {
  process.exit(0);
});
// The default would end it without the event by which programs that it started end too.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
  process.on(signal, () => {
    process.exit(1);
  });
}
process.on("message", (request: HostRequest) => {
  answer(request).then(report, (error: unknown) => {
    report({ type: "failed", message: error instanceof Error ? error.message : String(error) });
  });
});
if (role === "server") report({ type: "ready", address: await subject.serve(addresses) });
else {
  caller = await subject.connect(addresses);
  report({ type: "ready", address: "" });
}

async function answer(request: HostRequest): Promise<HostReport> {
  switch (request.type) {
    case "processor-time": {
      const { user, system } = process.cpuUsage();
      const programUs = role === "server" ? await subject.programTimeUs?.() : undefined;
      return { type: "processor-time", us: user + system + (programUs ?? 0) };
    }
    case "finish":
      await subject.finish?.();
      return { type: "done" };
    case "check":
      await lastUsed?.check?.();
      return { type: "done" };
    case "audit":
      await connected().audit?.();
      return { type: "done" };
    case "sample":
      return { type: "sample", answers: (await connected().sample?.()) ?? [] };
    case "memory":
      // Finalizers run after a collection, and free more for the next.
      liveBytes();
      await pause(finalizersMs);
      return { type: "memory", bytes: liveBytes() };
    case "block":
      return { type: "block", ms: await takeLongestBlockMs() };
    case "leads":
      return { type: "leads", leads: subject.leads?.(request.key) ?? false };
    case "connect":
      await caller?.close?.();
      caller = await subject.connect(request.addresses);
      touchedCount = 0;
      return { type: "done" };
    case "prepare":
      await touchKeys(connected(), request.load);
      await connected().prepare?.();
      return { type: "done" };
    case "run":
      return { type: "result", result: await run(connected(), request) };
    case "end":
      // Not `process.exit` from a signal: profiles are written on a regular end only.
      process.exit(0);
  }
}

/** The first call starts the monitor, so that other benches do not pay for it. */
async function takeLongestBlockMs(): Promise<number> {
  const ms = loopDelay.max / 1e6;
  loopDelay.reset();
  loopDelay.enable();
  // The monitor misses a block that begins before its first tick.
  while (loopDelay.count === 0) await pause(1);
  return ms;
}

function connected(): Caller {
  if (caller === undefined) throw new Error("a server makes no calls");
  return caller;
}

async function touchKeys(client: Caller, load: Load): Promise<void> {
  // The usual number is called often enough while everything warms up.
  if (load.type !== "closed" || typeof load.keys !== "number") return;
  const { keys } = load;
  const touch = async (): Promise<void> => {
    while (touchedCount < keys) await client.call(keyOf(touchedCount++));
  };
  await Promise.all(Array.from({ length: touchersAtOnce }, touch));
}

async function run(
  client: Caller,
  { load, timing }: Extract<HostRequest, { type: "run" }>,
): Promise<LoadResult> {
  latencies ??= new Latencies();
  if (load.type === "open") return openLoop(client, load, timing, latencies);
  if (load.timesCapacity !== undefined) return overload(client, load, timing, latencies);
  const { operation, keys, callCount } = load;
  const used = operation === undefined ? client : client.of!(operation);
  lastUsed = used;
  if (callCount !== undefined) return countedLoop(used, load, callCount, latencies);
  if (used.arrived !== undefined) {
    const [callsPerS, result] = await Promise.all([
      arrivalsPerS(used.arrived, timing),
      closedLoop(used, load, timing, latencies),
    ]);
    return { ...result, callsPerS };
  }
  if (keys !== 1 || used.count === undefined) return closedLoop(used, load, timing, latencies);
  const before = await used.count(keyOf(0));
  const result = await closedLoop(used, load, timing, latencies);
  const counted = (await used.count(keyOf(0))) - before;
  return { ...result, lost: result.callsInAll - counted };
}

function report(message: HostReport): void {
  process.send?.(message);
}
