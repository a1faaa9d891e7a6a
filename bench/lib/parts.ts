/**
 * Where the time of a call goes: the processor time of a client and its nodes, by
 * part of the source, from a profile of each.
 */
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { SourceMap, type SourceMapPayload } from "node:module";
import { tmpdir } from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { Fleet } from "./fleet.ts";
import type { ClosedLoad } from "./load.ts";
import { warmUp } from "./measure.ts";
import type { Measurement } from "./measurement.ts";
import type { SubjectName } from "./subjects.ts";

export interface Work {
  /** Of the target that is measured by it. */
  readonly name: string;
  readonly subject: SubjectName;
  readonly load: ClosedLoad;
}

export interface PartTime {
  readonly work: string;
  /** Such as `src/wire` or `ws`. */
  readonly part: string;
  /** Microseconds of a call. */
  readonly clientUs: number;
  readonly serverUs: number;
}

/** V8 compiles and collects there. Profiles show the main thread only. */
const otherThreads = "threads of V8";
const youngMs = 1_000;
/** With fewer, as on a busy machine, the profile would show little but how its process ends. */
const callsMin = 10_000;
const roundsMax = 100;
/** Samples are a millisecond apart. In a longer gap the process has waited for a processor. */
const sampleUsMax = 2_000;
const roles = ["client", "server"] as const;

export async function measureParts(work: Work, measureMs: number): Promise<PartTime[]> {
  const profileFolder = mkdtempSync(path.join(tmpdir(), "latticework-bench-"));
  try {
    const fleet = await Fleet.start(work.subject, { profileFolder, functionsFile: undefined });
    const { calls, spent } = await run(fleet, work.load, measureMs).finally(() => fleet.end());
    const [client, server] = roles.map((role, index) => {
      const { us, mainUs } = spent[index]!;
      const files = readdirSync(profileFolder).filter((name) => name.includes(`-${role}-`));
      const times = new Map([[otherThreads, (us - mainUs) / calls]]);
      for (const file of files) {
        const profile = readFileSync(path.join(profileFolder, file), "utf8");
        const ownUs = mainUs / files.length;
        for (const [part, share] of partShares(profile, ownUs))
          times.set(part, (times.get(part) ?? 0) + (share * ownUs) / calls);
      }
      return times;
    }) as [Map<string, number>, Map<string, number>];
    return [...new Set([...client.keys(), ...server.keys()])]
      .map((part) => ({
        work: work.name,
        part,
        clientUs: client.get(part) ?? 0,
        serverUs: server.get(part) ?? 0,
      }))
      .sort((a, b) => b.clientUs + b.serverUs - a.clientUs - a.serverUs);
  } finally {
    rmSync(profileFolder, { recursive: true, force: true });
  }
}

/** Processor time of all processes of a role, and of their main threads. */
interface Spent {
  readonly us: number;
  readonly mainUs: number;
}

async function run(
  fleet: Fleet,
  load: ClosedLoad,
  measureMs: number,
): Promise<{ readonly calls: number; readonly spent: readonly Spent[] }> {
  await warmUp(fleet, measureMs);
  const isYoung = load.ageMs === 0;
  if (isYoung) await fleet.renewServers();
  else {
    await fleet.prepare(load);
    await fleet.run(load, { warmUpMs: 0, measureMs });
  }
  const before = roles.map((role) => mainThreadsUs(fleet.pids(role)));
  const timing = { warmUpMs: 0, measureMs: isYoung ? youngMs : measureMs };
  const rounds: Measurement[] = [];
  let calls = 0;
  do {
    const measured = await fleet.run(load, timing);
    rounds.push(measured);
    calls += measured.callsInAll;
  } while (!isYoung && calls < callsMin && rounds.length < roundsMax);
  const spent = roles.map((role, index) => {
    const us = rounds.reduce((sum, one) => sum + one.callsInAll * one[`${role}UsPerCall`], 0);
    const mainUs = mainThreadsUs(fleet.pids(role)) - before[index]!;
    return { us, mainUs: mainUs > 0 ? Math.min(us, mainUs) : us };
  });
  return { calls: Math.max(1, calls), spent };
}

/** 0 where the system does not tell: only Linux does. */
function mainThreadsUs(pids: readonly number[]): number {
  const files = pids.map((pid) => `/proc/${pid}/schedstat`).filter(existsSync);
  return files.reduce((us, file) => us + parseInt(readFileSync(file, "utf8"), 10) / 1_000, 0);
}

/** What `node --cpu-prof` writes, as far as it is used here. */
interface Profile {
  readonly nodes: readonly { readonly id: number; readonly callFrame: CallFrame }[];
  /** Ids of nodes. */
  readonly samples: readonly number[];
  /** Microseconds before each sample. */
  readonly timeDeltas: readonly number[];
}

interface CallFrame {
  readonly functionName: string;
  readonly url: string;
  readonly lineNumber: number;
  readonly columnNumber: number;
}

/**
 * The share of each part in the last `lastUs` of work in a profile. Idle time does not count: a server
 * waits for its client to end, however long that takes.
 */
function partShares(text: string, lastUs: number): Map<string, number> {
  const { nodes, samples, timeDeltas } = JSON.parse(text) as Profile;
  const frames = new Map(nodes.map(({ id, callFrame }) => [id, callFrame]));
  const timeOf = new Map<string, number>();
  let busyUs = 0;
  for (let index = samples.length - 1; index >= 0 && busyUs < lastUs; index--) {
    const us = Math.min(timeDeltas[index]!, sampleUsMax);
    const frame = frames.get(samples[index]!)!;
    if (frame.functionName === "(idle)") continue;
    const part = partOf(frame);
    timeOf.set(part, (timeOf.get(part) ?? 0) + us);
    busyUs += us;
  }
  return new Map([...timeOf].map(([part, us]) => [part, us / busyUs]));
}

function partOf({ functionName, url, lineNumber, columnNumber }: CallFrame): string {
  if (functionName === "(garbage collector)") return "garbage collection";
  if (!url.startsWith("file:")) return "Node.js and the system";
  const entry = mapOf(fileURLToPath(url))?.findEntry(lineNumber, columnNumber);
  const source = entry !== undefined && "originalSource" in entry ? entry.originalSource : url;
  const [, name] = /node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(source) ?? [];
  return name ?? /src\/[^/]+/.exec(source)?.[0] ?? "the bench itself";
}

const maps = new Map<string, SourceMap | undefined>();

/** Returns the source map on a bundle's last line. The bundled code may contain the marker too. */
function mapOf(file: string): SourceMap | undefined {
  if (!maps.has(file)) {
    const [, base64] =
      /^\/\/# sourceMappingURL=data:[^,]+,(\S+)/m.exec(readFileSync(file, "utf8")) ?? [];
    const json = base64 === undefined ? undefined : Buffer.from(base64, "base64").toString();
    maps.set(
      file,
      json === undefined ? undefined : new SourceMap(JSON.parse(json) as SourceMapPayload),
    );
  }
  return maps.get(file);
}
