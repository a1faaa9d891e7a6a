/**
 * Checks during the handshake that both peers agree on the protocol version, the cluster and the
 * settings that determine their routing tables. A mismatch is refused with a message that names the
 * setting and both values, because the operator has to change one of them.
 */
import { protocol, version } from "../model/version.ts";
import type { ClusterSettings, NodeIdentity, RefusalCode, RefusedMessage } from "./messages.ts";

/** What an operator must do about nodes that speak different protocols. */
export const stopAllAdvice =
  "these versions of latticework cannot run in one cluster: stop all nodes, then start them all " +
  "with the newer version (docs/upgrade.md in the package has the steps)";

/** This node's cluster name and identity, against which a peer's handshake is checked. */
export interface LocalSide {
  readonly cluster: string;
  readonly node: NodeIdentity;
}

/** The peer's description of itself, from its `hello` message. */
export interface RemoteSide {
  readonly protocol: number;
  /** The peer's cluster name. A client may send "" to accept any cluster. */
  readonly cluster: string;
  /** The peer's identity if it is a node; absent for clients. */
  readonly node?: NodeIdentity;
}

/**
 * Checks that a peer is compatible with this node. Returns the refusal to send, or `undefined` if
 * it is compatible. Pure: it ignores existing links.
 */
export function agree(mine: LocalSide, theirs: RemoteSide): RefusedMessage | undefined {
  if (theirs.protocol !== protocol) {
    const numbers = `you speak protocol ${theirs.protocol}, this node ${protocol}`;
    const advice = theirs.node === undefined ? adviceForClient(theirs.protocol) : stopAllAdvice;
    return refuse("protocol_mismatch", `${numbers}: ${advice}`);
  }
  const isAnyCluster = theirs.node === undefined && theirs.cluster === "";
  if (!isAnyCluster && theirs.cluster !== mine.cluster) {
    const clusters = `you are of cluster "${theirs.cluster}", this node of "${mine.cluster}"`;
    return refuse("cluster_mismatch", `${clusters}: check the address or the option "cluster"`);
  }
  if (theirs.node === undefined) return undefined;
  return agreeOnSettings(mine.node.settings, theirs.node.settings);
}

const optionNames: { readonly [K in keyof ClusterSettings]: string } = {
  partitionCount: "partitions",
  replicas: "replicas",
  placementVersion: "placementVersion (the version of latticework)",
};

function agreeOnSettings(
  mine: ClusterSettings,
  theirs: ClusterSettings,
): RefusedMessage | undefined {
  for (const setting of Object.keys(optionNames) as (keyof ClusterSettings)[]) {
    if (mine[setting] === theirs[setting]) continue;
    const values = `${theirs[setting]} here and ${mine[setting]} in the cluster`;
    const advice = "all nodes of a cluster need the same";
    const refusal = refuse("settings_mismatch", `${optionNames[setting]} is ${values}: ${advice}`);
    return setting === "partitionCount" ? { ...refusal, hint: mine.partitionCount } : refusal;
  }
  return undefined;
}

function refuse(code: RefusalCode, message: string): RefusedMessage {
  return { type: "refused", code, message };
}

function adviceForClient(theirs: number): string {
  return theirs < protocol
    ? `install latticework ${version} for this client, or reload the page`
    : `upgrade the nodes, or install latticework ${version} for this client`;
}
