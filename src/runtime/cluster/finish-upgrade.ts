/**
 * Raises the cluster to the newest format, in two idempotent rounds. First every member durably
 * promises to refuse the previous release; then all switch. So by the time anything is written in
 * the new format, no member can go back to a version that cannot read it.
 */
import { isFinal } from "../../membership/member.ts";
import { LatticeError } from "../../model/error.ts";
import type { NodeId } from "../../model/ids.ts";
import { newestFormat } from "../../model/version.ts";
import type { Clock } from "../../platform/platform.ts";
import type { FormatStages } from "../../wire/messages.ts";
import type { NodeRequests } from "../calls/node-requests.ts";
import type { NodeDisk } from "../disk/node-disk.ts";
import type { Links } from "../links/links.ts";
import { answering, type NodeRequest, type Operations, type RequestName } from "../operations.ts";
import type { ClusterDriver } from "./cluster-driver.ts";
import type { ClusterFormat } from "./cluster-format.ts";
import { stagesBy } from "./format-stage.ts";
import { newestStep } from "./format-steps.ts";

const operation: RequestName<AskedStages, NodeId[]> = "(format)";
type AskedStages = Partial<FormatStages>;
/** How long a node has to write its upgrade progress to disk and answer the coordinator. */
const timeoutMs = 10_000;

/** The parts of a node that are needed to finish an upgrade. */
export interface Upgrading {
  readonly format: ClusterFormat;
  readonly cluster: Pick<ClusterDriver, "members" | "unheard">;
  readonly links: Pick<Links, "link">;
  readonly requests: Pick<NodeRequests, "ask">;
  readonly foundation: {
    readonly identity: { readonly id: NodeId };
    readonly platform: { readonly clock: Clock };
    readonly disk: Pick<NodeDisk, "failure" | "ownerSynced"> | undefined;
  };
}

export interface FinishedUpgrade {
  readonly format: number;
  /** Whether the cluster's format was raised; false if it was already the newest. */
  readonly changed: boolean;
  /** The members that did not confirm the new format. They adopt it when they reconnect. */
  readonly unconfirmed: readonly NodeId[];
}

/**
 * Raises the cluster to the newest format, with this node as coordinator.
 * @throws LatticeError `failed_precondition`, with nothing changed, if a member is down, runs the
 *   previous release or cannot write to its disk; `unavailable` if one failed halfway
 */
export async function finishUpgrade(node: Upgrading): Promise<FinishedUpgrade> {
  const changed = node.format.current < newestFormat;
  if (changed) {
    await checkMembers(node);
    await gatherPromises(node);
    node.format.advance(stagesBy(() => "finished"));
  }
  const members = membersOf(node);
  // An empty node that is alone may have replaced a member, whose cluster has yet to dial it.
  if (members.length > 1) node.format.require(newestFormat, "finishing the upgrade");
  const { stages } = node.format;
  const answers = await Promise.allSettled(members.map((id) => ask(node, id, stages)));
  const unconfirmed = members.filter((_, at) => answers[at]!.status === "rejected");
  return { format: newestFormat, changed, unconfirmed };
}

/**
 * Registers the handler for requests to move this node to a later stage of a cluster format
 * upgrade. The answer lists the members that this node knows.
 */
export function answerUpgrades(node: Upgrading, operations: Operations): void {
  const { format, foundation } = node;
  const respond = async ({ input, isWanted }: NodeRequest<AskedStages>): Promise<NodeId[]> => {
    const { disk, identity } = foundation;
    const isStored = format.advance(input) && (await disk?.ownerSynced(isWanted));
    if (isStored !== false) return membersOf(node);
    const why = disk?.failure?.message ?? "it takes too long";
    throw new LatticeError("unavailable", `${identity.id} cannot write to its disk (${why})`);
  };
  operations.addAll(answering(operation, respond));
}

/**
 * Checks that every member is reachable, upgraded and able to write, while the operator can still
 * roll back.
 */
async function checkMembers(node: Upgrading): Promise<void> {
  const { format, links, foundation } = node;
  const others = membersOf(node).filter((id) => id !== foundation.identity.id);
  const lost = others.filter((id) => links.link(id) === undefined);
  const old = others.filter((id) => !lost.includes(id) && !format.speaks(id, newestStep.protocol));
  const obstacles = [
    ...old.map((id) => `${id} runs an older version: upgrade it`),
    ...lost.map(
      (id) =>
        `${id} cannot be reached: start it or, if it will never return, run \`latticework forget ${id}\``,
    ),
  ];
  if (obstacles.length === 0) {
    const answers = await Promise.allSettled(membersOf(node).map((id) => ask(node, id, {})));
    for (const answer of answers) {
      if (answer.status === "rejected") obstacles.push((answer.reason as LatticeError).message);
    }
  }
  if (obstacles.length === 0) return;
  const message = `cannot finish the upgrade yet: ${obstacles.join("; ")}`;
  throw new LatticeError("failed_precondition", message);
}

/**
 * Makes every member promise to refuse nodes that run the previous release. Members that only other
 * nodes know are asked too, because this node may not yet have heard of one that is joining.
 */
async function gatherPromises(node: Upgrading): Promise<void> {
  // The steps that the cluster has taken keep their stages, so that their features work throughout.
  const promise = stagesBy(({ format }) => (format > node.format.current ? "promised" : undefined));
  const promised = new Set<NodeId>();
  let missing = membersOf(node);
  try {
    while (missing.length > 0) {
      const known = await Promise.all(missing.map((id) => ask(node, id, promise)));
      for (const id of missing) promised.add(id);
      missing = [...new Set(known.flat())].filter((id) => !promised.has(id));
    }
  } catch (cause) {
    throw new LatticeError(
      "unavailable",
      `the upgrade was interrupted, because ${(cause as LatticeError).message}: once all nodes ` +
        "are back, run `latticework upgrade finish` again",
      { cause },
    );
  }
}

/**
 * Asks a member to store this upgrade progress on its disk. Once it has, resolves with the ids of
 * all members that it knows.
 */
async function ask(node: Upgrading, member: NodeId, stages: AskedStages): Promise<NodeId[]> {
  const { identity, platform } = node.foundation;
  if (member !== identity.id && !node.format.speaks(member, newestStep.protocol)) {
    throw new LatticeError("unavailable", `${member} does not answer`);
  }
  const until = platform.clock.now() + timeoutMs;
  const isWanted = (): boolean => platform.clock.now() < until;
  return node.requests.ask(member, operation, stages, { timeoutMs, isWanted });
}

/**
 * The members that have neither left nor been declared gone by an operator, including this node.
 */
function membersOf({ cluster }: Upgrading): NodeId[] {
  const present = [...cluster.members.values()].filter(({ status }) => !isFinal(status));
  return [...present.map(({ id }) => id), ...cluster.unheard].sort();
}
