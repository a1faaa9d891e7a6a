/**
 * What a node does with a call that arrives: run it, forward it, or name the owners. A call takes
 * at most three hops. It goes straight back only to a node that has just become the primary, because
 * two nodes that take each other for the primary would otherwise play ping-pong.
 */
import type { NodeId } from "../model/ids.ts";

/** The maximum number of network hops of a call, including the first. */
export const maxHops = 3;

export interface ArrivedCall {
  /** The number of network hops that the call has taken, including the one to this node: 1 … 3. */
  readonly hop: number;
  /** The node that the call came from; "" for a client. */
  readonly from: NodeId;
  readonly self: NodeId;
  /** This node's role in the call's partition; `stranger` if it is not an owner. */
  readonly role: "primary" | "owner" | "stranger";
  /** The partition's primary as far as this node knows; "" if unknown. */
  readonly primary: NodeId;
  /** Whether the primary has changed while the call has waited on this node. */
  readonly isPrimaryNew?: boolean;
  /**
   * An owner through which to forward the call when this node cannot reach the primary; "" if none
   * is known.
   */
  readonly way: NodeId;
  /** The partition's owners, in the order of the placement table. */
  readonly owners: readonly NodeId[];
  /** Whether a live link to a node exists. */
  readonly isLinked: (node: NodeId) => boolean;
}

export type ForwardDecision =
  /**
   * Handle the call on this node, where replication may still refuse it, such as during an
   * election.
   */
  | { readonly type: "local" }
  | { readonly type: "forward"; readonly to: NodeId }
  /** Answer `not_owner`, and name the primary if it is known. */
  | { readonly type: "not_owner"; readonly primary: NodeId };

const local: ForwardDecision = { type: "local" };

export function decideForward(call: ArrivedCall): ForwardDecision {
  if (call.role === "primary") return local;
  const to = nextLeg(call);
  if (to !== undefined) return { type: "forward", to };
  // Owners do not decide to run a call themselves: replication does (rules 6, 15, 16).
  if (call.role === "owner") {
    const primaryElsewhere = call.primary !== "" && call.primary !== call.self;
    // Out of hops although the primary is alive: the caller can reach it directly.
    return primaryElsewhere && call.hop >= maxHops && call.isLinked(call.primary)
      ? { type: "not_owner", primary: call.primary }
      : local;
  }
  return { type: "not_owner", primary: call.primary };
}

/**
 * The node to forward the call to: the primary or, without a link to it, an owner that may reach
 * it.
 */
function nextLeg(call: ArrivedCall): NodeId | undefined {
  if (call.hop >= maxHops) return undefined;
  const passable = (node: NodeId): boolean =>
    node !== "" && node !== call.self && node !== call.from && call.isLinked(node);
  if (passable(call.primary)) return call.primary;
  const hasTakenOver = call.isPrimaryNew === true && call.primary === call.from;
  if (hasTakenOver && call.from !== "" && call.isLinked(call.from)) return call.from;
  if (call.role === "owner") return passable(call.way) ? call.way : undefined;
  return call.owners.find(passable);
}
