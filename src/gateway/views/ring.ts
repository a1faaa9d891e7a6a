/** Builds the view of partitions: their primaries, their load, and which of them have moved. */
import type { LatticeNode } from "../../node/lattice-node.ts";
import type { RingView } from "../../views/views.ts";
import { survey } from "./survey.ts";

/**
 * The membership events that cause partitions to move. The moves can begin before this node sees
 * the event, and the nodes' clocks differ a little; each value is the longest head start to allow for.
 */
const headStartsMs = new Map([
  ["member.joined", 1_000],
  ["member.leaving", 1_000],
  ["member.dead", 10_000],
]);

export async function ringOf(node: LatticeNode): Promise<RingView> {
  const [leads, load] = await Promise.all([survey(node, "leads"), survey(node, "load")]);
  const { foundation, settings } = node.parts;
  const cause = foundation.feed.history.entries.findLast(({ type }) => headStartsMs.has(type));
  const movedSince = cause && cause.at - headStartsMs.get(cause.type)!;
  const arcs = [...leads].map(([id, led]) => ({
    node: id,
    partitions: led.map(({ partition, takenAt = 0 }) => ({
      partition,
      callsPerS: load.get(id)?.partitions[partition] ?? 0,
      hasMoved: takenAt >= (movedSince ?? Infinity),
    })),
  }));
  return { partitionCount: settings.partitionCount, arcs, movedSince };
}
