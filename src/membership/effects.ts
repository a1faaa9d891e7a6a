/**
 * The outputs of the membership protocol: actions for the runtime to perform, and events to report.
 */
import { noEffects } from "../model/effect-list.ts";
import type { BootId, NodeId } from "../model/ids.ts";
import type { MembershipMessage } from "../wire/membership-messages.ts";
import type { Member } from "./member.ts";

export type MembershipEffect =
  /** Send the message over the control channel. Without a link, it may be dropped. */
  | { readonly type: "send"; readonly to: NodeId; readonly message: MembershipMessage }
  /** A member's record has changed. `previous` is `undefined` for a new member. */
  | {
      readonly type: "member-changed";
      readonly member: Member;
      readonly previous: Member | undefined;
    }
  /** The members that get partitions have changed, so the placement table must be recomputed. */
  | { readonly type: "placement-changed" }
  /** Try to connect to the node at this address. */
  | { readonly type: "dial"; readonly address: string }
  /** This node was reported as suspect or dead, and has refuted the report. */
  | { readonly type: "refuted"; readonly refutations: number; readonly accuser: NodeId }
  /** The node answered a probe only through other members, so the direct link to it may be dead. */
  | { readonly type: "link-doubtful"; readonly node: NodeId }
  /**
   * This node's clock was `aheadMs` ahead of cluster time (negative: behind), and has been
   * corrected.
   */
  | { readonly type: "clock-set"; readonly aheadMs: number }
  /** A newer process with this node's id exists, so this process must stop. Reported once. */
  | { readonly type: "outdated"; readonly boot: BootId }
  /**
   * An operator on node `by` has declared this process permanently gone, so it must stop. Reported
   * once.
   */
  | { readonly type: "forgotten"; readonly by: NodeId }
  /**
   * Call `Membership.polled` after the event loop has read its sockets again (`setImmediate`
   * twice).
   */
  | { readonly type: "poll" }
  /** An update about `node`, sent by `from`, had invalid values and was ignored. */
  | { readonly type: "malformed"; readonly from: NodeId; readonly node: NodeId }
  /** A new member was ignored because the table is full. */
  | { readonly type: "table-full"; readonly node: NodeId };

/**
 * Collects the effects of one `Membership` method call, so that its components need not pass lists
 * around.
 */
export class EffectSink {
  #effects: MembershipEffect[] = [];

  add(effect: MembershipEffect): void {
    this.#effects.push(effect);
  }

  send(to: NodeId, message: MembershipMessage): void {
    this.#effects.push({ type: "send", to, message });
  }

  /** Returns the collected effects and empties the sink. */
  take(): readonly MembershipEffect[] {
    if (this.#effects.length === 0) return noEffects;
    const taken = this.#effects;
    this.#effects = [];
    return taken;
  }
}
