/**
 * Checks during the handshake that both peers agree on the protocol version, the cluster and the
 * settings that determine their routing tables. A mismatch is refused with a message that names the
 * setting and both values, because the operator has to change one of them.
 */
import type { ClusterSettings, NodeIdentity, RefusalCode, RefusedMessage } from "./messages.ts";

/**
 * The oldest protocol version that this code speaks. A version covers the layout and the meaning of
 * every message.
 */
export const protocolMin = 7;
export const protocolMax = 15;
/** The oldest protocol version allowed between nodes. Older versions are supported only for clients. */
export const nodeProtocolMin = 14;

/** The advice for operators whose nodes speak only versions before `nodeProtocolMin`. */
export const tooOldAdvice =
  "nodes older than version 0.7.0 must be upgraded to 0.7.0 first, one at a time and release by " +
  "release; or stop them all, and start the new version on their data folders or restore a " +
  "backup into it";

export interface ProtocolRange {
  readonly protocolMin: number;
  readonly protocolMax: number;
}

/**
 * Returns the highest protocol version that both peers support, or `undefined` if there is none.
 */
export function negotiate(
  theirs: ProtocolRange,
  mine: ProtocolRange = { protocolMin, protocolMax },
): number | undefined {
  const highest = Math.min(mine.protocolMax, theirs.protocolMax);
  return highest >= Math.max(mine.protocolMin, theirs.protocolMin) ? highest : undefined;
}

/** This node's cluster name and identity, against which a peer's handshake is checked. */
export interface LocalSide {
  readonly cluster: string;
  readonly node: NodeIdentity;
}

/**
 * The peer's description of itself, from its `hello` message. For a `welcome`, use its `protocol`
 * as both the minimum and the maximum version.
 */
export interface RemoteSide extends ProtocolRange {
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
  const spoken = {
    protocolMin: theirs.node === undefined ? protocolMin : nodeProtocolMin,
    protocolMax,
  };
  if (negotiate(theirs, spoken) === undefined) {
    const range = `${span(theirs)}, this node ${span(spoken)}`;
    const isTooOld = theirs.node !== undefined && theirs.protocolMax < nodeProtocolMin;
    const advice = isTooOld ? tooOldAdvice : "upgrade the older side";
    return refuse("protocol_mismatch", `you speak protocol ${range}: ${advice}`);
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
    return refuse("settings_mismatch", `${optionNames[setting]} is ${values}: ${advice}`);
  }
  return undefined;
}

function refuse(code: RefusalCode, message: string): RefusedMessage {
  return { type: "refused", code, message };
}

function span(range: ProtocolRange): string {
  const { protocolMin: min, protocolMax: max } = range;
  return min === max ? String(min) : `${min} to ${max}`;
}
