/**
 * Unanswered calls that this node sent to other nodes: its own, and those it forwarded. One table
 * for all links. When a link breaks, all calls sent over it end, because it is no longer possible
 * to learn whether they ran.
 */
import { isInternalName } from "../registry/internal-name.ts";
import { LatticeError } from "../../model/error.ts";
import type { NodeId } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import { TransientMap } from "../../platform/transient-map.ts";
import type {
  CallMessage,
  FailureMessage,
  InspectedMessage,
  ReplyMessage,
} from "../../wire/messages.ts";
import type { Links } from "../links/links.ts";
import { copyCall } from "./copy-call.ts";
import { failureOf } from "./served-call.ts";

/** Receives the outcome of one attempt to call another node. Only one method is called, once. */
export interface Attempt {
  answered(message: ReplyMessage | FailureMessage): void;
  /** Called when the link to `node` breaks after the call was sent. */
  linkLost(node: NodeId): void;
}

interface Pending {
  readonly id: number;
  readonly node: NodeId;
  readonly attempt: Attempt;
  readonly runsHandler: boolean;
}

/** An unanswered `inspect`. */
interface Inspection {
  readonly node: NodeId;
  readonly resolve: (hasNoEffect: boolean) => void;
}

/** Attempt ids wrap around at this value. No call lives long enough for its id to be reused. */
const idLimit = 2 ** 31;

export class Attempts {
  readonly #links: Pick<Links, "link" | "send">;
  readonly #pending = new TransientMap<number, Pending>();
  #lastId = 0;
  readonly #inspections = new Map<number, Inspection>();
  #lastRound = 0;

  constructor(links: Pick<Links, "link" | "send">) {
    this.#links = links;
  }

  get count(): number {
    return this.#pending.size;
  }

  /**
   * The unanswered calls from this node that run handlers on other nodes. Those handlers would be
   * aborted if this node left. Internal requests, such as searches and polls, are excluded.
   */
  get ofHandlers(): readonly object[] {
    return this.#pending.values().filter(({ runsHandler }) => runsHandler);
  }

  /**
   * Sends a call to a linked node under a new id. Returns the id, for `cancel`, or `undefined` if
   * the call could not be sent and `attempt` has already received the failure.
   */
  send(node: NodeId, call: CallMessage, attempt: Attempt): number | undefined {
    this.#lastId = (this.#lastId + 1) % idLimit;
    const id = this.#lastId;
    // Without a link the message would be dropped, and no breaking link would end the attempt.
    const error =
      this.#links.link(node) === undefined
        ? new LatticeError("unavailable", `there is no link to ${node}; nothing took effect`)
        : this.#links.send(node, "data", copyCall(call, id, call.timeoutMs));
    if (error === undefined) {
      const runsHandler = call.metadata.outbox || !isInternalName(call.operation);
      this.#pending.set(id, { id, node, attempt, runsHandler });
      return id;
    }
    attempt.answered(failureOf(id, error, node));
    return undefined;
  }

  /** Cancels a sent call: notifies the node that received it, and stops tracking it. */
  cancel(id: number): void {
    const pending = this.#pending.get(id);
    if (pending === undefined) return;
    this.#pending.delete(id);
    this.#links.send(pending.node, "data", { type: "cancel", id });
  }

  /** Asks the node that has a sent call whether the call is certain to have changed nothing so far. */
  inspect(id: number): boolean | Promise<boolean> {
    const node = this.#pending.get(id)?.node;
    if (node === undefined || this.#inspections.size >= limits.callsPerNodeMax) return false;
    if (this.#links.link(node)?.data === undefined) return false;
    const round = ++this.#lastRound;
    return new Promise((resolve) => {
      this.#inspections.set(round, { node, resolve });
      this.#links.send(node, "data", { type: "inspect", id, round });
    });
  }

  inspected({ round, hasNoEffect }: Omit<InspectedMessage, "type">): void {
    this.#inspections.get(round)?.resolve(hasNoEffect);
    this.#inspections.delete(round);
  }

  answered(message: ReplyMessage | FailureMessage): void {
    const pending = this.#pending.get(message.id);
    // The call was cancelled or abandoned in the meantime.
    if (pending === undefined) return;
    this.#pending.delete(message.id);
    pending.attempt.answered(message);
  }

  linkLost(node: NodeId): void {
    for (const [round, { node: asked }] of this.#inspections)
      if (asked === node) this.inspected({ round, hasNoEffect: false });
    for (const { id, node: asked, attempt } of this.#pending.values()) {
      // Failing one attempt may end others in this list.
      if (asked !== node || this.#pending.get(id) === undefined) continue;
      this.#pending.delete(id);
      attempt.linkLost(node);
    }
  }
}
