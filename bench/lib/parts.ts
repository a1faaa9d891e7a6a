/**
 * Where the time of a call goes: the processor time of a client and its node under steady load, by
 * part of the source, from a profile of each.
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { SourceMap, type SourceMapPayload } from "node:module";
import { tmpdir } from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { Fleet } from "./fleet.ts";
import type { Load } from "./load.ts";
import { warmUp } from "./measure.ts";

export interface PartTime {
  /** Such as `src/wire` or `ws`. */
  readonly part: string;
  /** Microseconds of a call. */
  readonly clientUs: number;
  readonly serverUs: number;
}

const load: Load = { type: "closed", concurrency: 256 };

export async function measureParts(measureMs: number): Promise<PartTime[]> {
  const profileFolder = mkdtempSync(path.join(tmpdir(), "latticework-bench-"));
  try {
    const fleet = await Fleet.start("latticework", { profileFolder, functionsFile: undefined });
    const measurement = await warmUp(fleet, measureMs)
      .then(() => fleet.run(load, { warmUpMs: 0, measureMs }))
      .finally(() => fleet.end());
    const sharesOf = (role: string): Map<string, number> => {
      const file = readdirSync(profileFolder).find((name) => name.includes(role)) ?? "";
      return partShares(readFileSync(path.join(profileFolder, file), "utf8"), measureMs);
    };
    const client = sharesOf("client");
    const server = sharesOf("server");
    return [...new Set([...client.keys(), ...server.keys()])]
      .map((part) => ({
        part,
        clientUs: (client.get(part) ?? 0) * measurement.clientUsPerCall,
        serverUs: (server.get(part) ?? 0) * measurement.serverUsPerCall,
      }))
      .sort((a, b) => b.clientUs + b.serverUs - a.clientUs - a.serverUs);
  } finally {
    rmSync(profileFolder, { recursive: true, force: true });
  }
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
 * The share of each part in the last `lastMs` of work in a profile. Idle time does not count: a server
 * waits for its client to end, however long that takes.
 */
function partShares(text: string, lastMs: number): Map<string, number> {
  const { nodes, samples, timeDeltas } = JSON.parse(text) as Profile;
  const frames = new Map(nodes.map(({ id, callFrame }) => [id, callFrame]));
  const timeOf = new Map<string, number>();
  let busyUs = 0;
  for (let index = samples.length - 1; index >= 0 && busyUs < lastMs * 1_000; index--) {
    const us = timeDeltas[index]!;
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

/** Of a bundle, which has it at its end. */
function mapOf(file: string): SourceMap | undefined {
  if (!maps.has(file)) {
    const [, base64] = /sourceMappingURL=data:[^,]+,(\S+)/.exec(readFileSync(file, "utf8")) ?? [];
    const json = base64 === undefined ? undefined : Buffer.from(base64, "base64").toString();
    maps.set(
      file,
      json === undefined ? undefined : new SourceMap(JSON.parse(json) as SourceMapPayload),
    );
  }
  return maps.get(file);
}
