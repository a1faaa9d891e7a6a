/** Finds the nodes that are overloaded, or far slower than their peers. */
import {
  longQueuedMs,
  strainWindowMs,
  type Spread,
  type Strain,
} from "../../features/slow-calls/strain.ts";
import type { Remark } from "../../views/views.ts";
import { counted, durationText, rounded } from "../../views/wording.ts";
import type { Survey } from "./survey.ts";

/** Fewer long waits than this are no sign of overload. */
const longQueuedCountMin = 10;
/** A slow node takes at least this many times as long as its peers. */
const slowFactor = 4;

/** A duration by which nodes are compared. */
interface Measure {
  readonly of: (strain: Strain) => Spread | undefined;
  /** Shorter durations do no harm, however fast the other nodes are. */
  readonly harmfulMs: number;
  /** The words that come before the duration. */
  readonly what: string;
  readonly advice: string;
}

export function strainRemarks(nodes: Survey<"strain">, partitionCount: number): readonly Remark[] {
  return [...nodes].flatMap(([id, strain]) => {
    const peers = [...nodes.values()].filter((other) => other !== strain);
    return [...slowness(id, strain, peers), ...overload(id, strain, partitionCount)];
  });
}

function overload(
  id: string,
  { refusedCount, longQueuedCount }: Strain,
  partitionCount: number,
): readonly Remark[] {
  const signs: string[] = [];
  if (refusedCount > 0) signs.push(`it refused ${counted(refusedCount, "call")}`);
  if (longQueuedCount >= longQueuedCountMin) {
    const calls = counted(longQueuedCount, "call");
    signs.push(`${calls} queued for ${durationText(longQueuedMs)} or more`);
  }
  if (signs.length === 0) return [];
  const spread =
    partitionCount === 1
      ? "restore a backup into more partitions, so that all nodes run handlers"
      : "add nodes";
  return [
    {
      what: `${id} is overloaded: in the last ${durationText(strainWindowMs)}, ${signs.join(", and ")}`,
      advice: `speed up slow handlers, spread a busy key over several keys, or ${spread}; to see what takes the time`,
      command: ["slow"],
    },
  ];
}

/** Reports the first measure by which a node is far slower than its median peer. */
function slowness(id: string, strain: Strain, peers: readonly Strain[]): readonly Remark[] {
  for (const { of, harmfulMs, what, advice } of measuresOf(strain)) {
    const own = of(strain);
    const others = peers.flatMap((peer) => of(peer) ?? []).sort((a, b) => a.medianMs - b.medianMs);
    const usual = others[Math.floor(others.length / 2)];
    if (own === undefined || usual === undefined) continue;
    if (own.lowMs < harmfulMs || !isFarAbove(own, usual)) continue;
    return [
      {
        what: `${id} is slow: ${what} ${medianText(own)}, against ${medianText(usual)} on other nodes`,
        advice: `${advice}, and replace the node if its machine is at fault; to see whether a few keys are the cause`,
        command: ["slow"],
      },
    ];
  }
  return [];
}

/** The quartiles must lie well apart too, or a handler whose times vary widely would raise alarms. */
function isFarAbove(own: Spread, usual: Spread): boolean {
  return own.medianMs >= slowFactor * usual.medianMs && own.lowMs >= 2 * usual.highMs;
}

function measuresOf(strain: Strain): readonly Measure[] {
  const names = Object.keys(strain.handlers);
  return [
    ...names.map((name): Measure => ({
      of: ({ handlers }) => handlers[name]?.running,
      harmfulMs: 10,
      what: `${name} runs for`,
      advice: "check its processor and the services that this handler calls",
    })),
    {
      of: ({ loopDelay }) => loopDelay,
      harmfulMs: 50,
      what: "its event loop is delayed by",
      advice: "check its CPU limit and what else runs on its machine",
    },
    ...names.map((name): Measure => ({
      of: ({ handlers }) => handlers[name]?.copies,
      harmfulMs: 50,
      what: `${name} waits for copies for`,
      advice: "check its network and its disk",
    })),
  ];
}

function medianText({ medianMs }: Spread): string {
  return medianMs < 1 ? "under 1 ms" : `${rounded(medianMs).toLocaleString("en-US")} ms`;
}
