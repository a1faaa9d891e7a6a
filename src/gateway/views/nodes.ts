/** Builds the view of each node's health and load, and of the round-trip times between nodes. */
import type { LatticeNode } from "../../node/lattice-node.ts";
import { reportOf } from "../../node/reports/reports.ts";
import type { NodeStatus } from "../../node/status.ts";
import { sum } from "../../views/sum.ts";
import type { NodesView, NodeView } from "../../views/views.ts";
import type { MemberUpdate } from "../../wire/membership-messages.ts";
import { membersOf, survey, type Survey } from "./survey.ts";

/** Round trips are measured among at most this many nodes, because each pings all the others. */
const roundTripNodesMax = 16;

export async function nodesOf(node: LatticeNode): Promise<NodesView> {
  const members = membersOf(node);
  const [health, load] = await Promise.all([survey(node, "health"), survey(node, "load")]);
  // Round trips are measured last, or they would include the time to build the other reports.
  const ids = [...health.keys()].slice(0, roundTripNodesMax);
  const roundTrips = await Promise.all(
    ids.map(async (from) => ({
      from,
      ms: (await reportOf(node.parts, from, "roundTrips", ids)) ?? ids.map(() => null),
    })),
  );
  return { nodes: members.map((member) => nodeViewOf(member, health, load)), roundTrips };
}

export function nodeViewOf(
  member: MemberUpdate,
  health: Survey<"health">,
  load: Survey<"load">,
): NodeView {
  const { id, address, boot, refutations } = member;
  const report = health.get(id);
  const state = stateOf(member, report !== undefined);
  const known = { node: id, address, state, boot, incarnation: refutations };
  if (report === undefined) return known;
  const { status, upMs, loopDelayMs } = report;
  return {
    ...known,
    version: status.version,
    ...(status.code && { release: status.code.release }),
    upMs,
    leads: status.primaries.length,
    holds: status.copies,
    keys: status.entities,
    clients: status.clients,
    callsPerS: sum(load.get(id)?.functions ?? [], ({ callsPerS }) => callsPerS),
    callsInFlight: status.callsInFlight,
    loopDelayMs,
    memory: status.memory,
    ...storageOf(status),
  };
}

function storageOf({ keys, disk, coldReads }: NodeStatus): Pick<NodeView, "storage"> {
  const cold = coldReads && {
    keys: keys.cold.count,
    bytes: keys.cold.bytes,
    reads: coldReads.count,
    readMs: coldReads.recentMs,
  };
  return {
    storage: {
      awakeKeys: keys.awake.count,
      packedKeys: keys.packed.count,
      memoryBytes: keys.memoryBytes,
      ...(disk && { diskBytes: disk.bytes }),
      ...(cold && { cold }),
    },
  };
}

function stateOf({ status, leaving, damped }: MemberUpdate, hasAnswered: boolean): string {
  if (status !== "alive") return status;
  if (leaving) return "leaving";
  if (!hasAnswered) return "silent";
  return damped ? "resting" : "alive";
}
