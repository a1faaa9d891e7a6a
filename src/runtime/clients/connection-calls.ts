/**
 * The calls in flight on one connection. Bounds their number, and ends them when the connection
 * breaks, so that no work is done for a caller that is gone. While the caller does not read the
 * answers it has, further calls wait: a slow reader is served at its own pace, and one that has
 * stopped reading costs little.
 */
import { noBytes } from "../../model/empty.ts";
import { LatticeError } from "../../model/error.ts";
import { unconnectedSuffix, type NodeId } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import { isInternalName } from "../registry/internal-name.ts";
import { endsAheadMsMax } from "../turns/retention.ts";
import type {
  CallMessage,
  FailureMessage,
  InspectedMessage,
  InspectMessage,
  ReplyMessage,
} from "../../wire/messages.ts";
import type { NodePlatform } from "../../platform/platform.ts";
import { TransientMap } from "../../platform/transient-map.ts";
import type { Principal } from "../../model/principal.ts";
import { anybody } from "./access.ts";
import type { CallServer } from "../calls/call-server.ts";
import type { NodeCaller } from "../calls/node-caller.ts";
import type { Turns } from "../turns/turns.ts";
import { socketWaitMs } from "./socket-wait.ts";
import { reserved } from "../operations.ts";
import { oversizedInput } from "../../wire/codecs/call-codec.ts";
import { copyCall } from "../calls/copy-call.ts";
import { failureOf, lateFailure, type CallUnderWay, type Origin } from "../calls/served-call.ts";

const retryAfterMs = 20;
/** After sending this many bytes of answers, the node checks that the caller is still reading. */
const bytesBetweenLooks = 64 * 1024;
const answerBytes = 32;

type Answer = ReplyMessage | FailureMessage | InspectedMessage;

/** A call held back by backpressure until its caller has read more of the earlier answers. */
interface HeldCall {
  readonly call: CallMessage;
  readonly arrivedAt: number;
}

/** The parts of a node that the calls of all its connections use. */
export interface ConnectionServices {
  readonly self: NodeId;
  readonly platform: NodePlatform;
  readonly calls: CallServer;
  readonly turns: Pick<Turns, "meter" | "backlogCount">;
  readonly caller: Pick<NodeCaller, "knowsTime" | "endAfter">;
}

export class ConnectionCalls implements Origin {
  readonly node: NodeId;
  readonly #services: ConnectionServices;
  readonly #send: (message: Answer) => LatticeError | undefined;
  readonly #hasRoom: () => boolean;
  #underWay = new TransientMap<number, CallUnderWay>();
  /** The principal whose grants apply to the calls on a client's connection. */
  principal: Principal = anybody;
  /** The id of the call that was last begun, or −1 once that has ended. A call may end while it is being begun. */
  #lastBegunId = -1;
  #held: HeldCall[] = [];
  #isHolding = false;
  /** The bytes of answers sent since the connection's buffer was last checked. */
  #answeredBytes = 0;
  readonly #bound: number;
  /** The last caller name that passed `checkClientCall`, which need not be checked again. */
  #trustedCaller: string;
  /**
   * A cached upper limit on the deadline of a client's call, in cluster time. The true limit
   * advances with the clock, so it is recomputed when a call exceeds the cached one.
   */
  #latestEnd = 0;

  constructor(options: {
    /** The node that the calls come from, or "" for a client. */
    readonly node: NodeId;
    readonly services: ConnectionServices;
    /** Sends an answer, or returns the error that prevents it. */
    readonly send: (message: Answer) => LatticeError | undefined;
    /** Whether the connection can accept more answers. If not, `drained` is called once it can. */
    readonly hasRoom: () => boolean;
    /** A caller name that this node has made for the client. */
    readonly caller?: string;
  }) {
    this.#trustedCaller = options.caller ?? "";
    this.node = options.node;
    this.#services = options.services;
    this.#send = options.send;
    this.#hasRoom = options.hasRoom;
    this.#bound = this.node === "" ? limits.callsPerConnectionMax : limits.callsPerNodeMax;
  }

  get count(): number {
    return this.#underWay.size + this.#held.length;
  }

  /** Serves calls that arrived in one frame. */
  serveAll(calls: readonly CallMessage[]): void {
    const { calls: server, platform, turns } = this.#services;
    turns.meter.beginFrame();
    let arrivedAt = platform.clock.now();
    try {
      for (const call of calls) {
        const { servedCount } = server;
        this.serve(call, arrivedAt);
        // Reads the clock again, so that the next call is not charged for the time that this one
        // took.
        if (server.servedCount === servedCount) arrivedAt = platform.clock.now();
      }
    } finally {
      turns.meter.endFrame();
    }
  }

  /** Serves one call, unless it is refused or must wait until the caller has read earlier answers. */
  serve(call: CallMessage, arrivedAt = this.#services.platform.clock.now()): void {
    const { self, platform, caller } = this.#services;
    const unreadMs = platform.loopDelay.unreadMs?.(arrivedAt, call.timeoutMs) ?? 0;
    const waitedMs = unreadMs === 0 ? 0 : socketWaitMs(call, unreadMs, caller.endAfter(0));
    if (waitedMs === 0) this.#admit(call, arrivedAt);
    else if (waitedMs < call.timeoutMs) {
      this.#admit(copyCall(call, call.id, call.timeoutMs - waitedMs), arrivedAt);
    } else this.answer(lateFailure(call.id, caller.endAfter(0), self));
  }

  #admit(call: CallMessage, arrivedAt: number): void {
    // Nodes do not wait for room as clients do, so their bursts are bounded by the backlog.
    const bound = this.node === "" ? this.#bound : this.#bound + this.#services.turns.backlogCount;
    const isInUse = this.#underWay.get(call.id) !== undefined;
    if (isInUse || this.count >= bound) {
      this.answer(
        failureOf(call.id, isInUse ? idInUse(call.id) : this.#tooMany(), this.#services.self),
      );
      return;
    }
    if (this.#mustHold()) {
      this.#held.push({ call, arrivedAt });
      return;
    }
    this.#lastBegunId = call.id;
    const underWay =
      this.node === ""
        ? this.#serveClient(call, arrivedAt)
        : this.#services.calls.serve(call, this, undefined, arrivedAt);
    if (underWay !== undefined && this.#lastBegunId !== -1) this.#underWay.set(call.id, underWay);
  }

  /** Validates and authorizes a client's call, then serves it. */
  #serveClient(call: CallMessage, arrivedAt: number): CallUnderWay | undefined {
    try {
      this.#check(call);
    } catch (error) {
      if (!(error instanceof LatticeError)) throw error;
      this.answer(failureOf(call.id, error, this.#services.self));
      return undefined;
    }
    const { metadata } = call;
    if (metadata.number > 0) this.#trustedCaller = metadata.caller;
    // A client is one hop away, whatever it says. If it does not know the cluster's time, this node
    // sets the end of its call.
    const isTimed = metadata.endsAt > 0 || metadata.caller === "";
    const endsAt = isTimed ? metadata.endsAt : this.#services.caller.endAfter(call.timeoutMs);
    const leg =
      call.hop === 1 && isTimed ? call : { ...call, hop: 1, metadata: { ...metadata, endsAt } };
    if (endsAt > this.#latestEnd) {
      this.#latestEnd = this.#services.caller.endAfter(endsAheadMsMax);
      if (endsAt > this.#latestEnd && this.#services.caller.knowsTime) {
        this.answer(lateFailure(call.id, this.#services.caller.endAfter(0), this.#services.self));
        return undefined;
      }
    }
    return this.#services.calls.serve(leg, this, undefined, arrivedAt);
  }

  #check(call: CallMessage): void {
    checkClientCall(call, this.#trustedCaller);
    if (isInternalName(call.operation)) this.#services.calls.checkInternal(call, this.principal);
    else if (this.principal !== anybody) this.#services.calls.checkGrants(call, this.principal);
  }

  #mustHold(): boolean {
    if (this.#isHolding || this.#answeredBytes < bytesBetweenLooks) return this.#isHolding;
    this.#answeredBytes = 0;
    this.#isHolding = !this.#hasRoom();
    return this.#isHolding;
  }

  /** Serves the calls held back by backpressure, now that the caller has read its answers. */
  drained(): void {
    if (!this.#isHolding) return;
    this.#isHolding = false;
    const held = this.#held;
    this.#held = [];
    for (const { call, arrivedAt } of held) {
      const now = this.#services.platform.clock.now();
      const timeoutMs = Math.max(0, call.timeoutMs - (now - arrivedAt));
      this.#admit(copyCall(call, call.id, timeoutMs), now);
    }
  }

  cancel(id: number): void {
    this.#underWay.get(id)?.cancel();
    if (this.#isHolding) this.#held = this.#held.filter(({ call }) => call.id !== id);
  }

  /** Tells the caller whether one of its calls is certain to have changed nothing so far. */
  inspect({ id, round }: InspectMessage): void {
    void Promise.resolve(this.#underWay.get(id)?.hasNoEffect?.() ?? false).then((hasNoEffect) =>
      this.#send({ type: "inspected", round, hasNoEffect }),
    );
  }

  /** Drops waiting calls and aborts running ones, because the connection has closed. */
  close(): void {
    for (const call of this.#underWay.values()) call.cancel();
    this.#underWay = new TransientMap();
    this.#held = [];
    this.#isHolding = false;
  }

  answer(message: ReplyMessage | FailureMessage): void {
    const payload = message.type === "reply" ? message.value : message.data;
    this.#answeredBytes += payload.length + answerBytes;
    const error = this.#send(message);
    if (error !== undefined) this.#send(unsendable(message, error, this.#services.self));
  }

  done(id: number): void {
    if (id === this.#lastBegunId) this.#lastBegunId = -1;
    // Most calls finish synchronously and never enter the map.
    if (this.#underWay.size > 0) this.#underWay.delete(id);
  }

  #tooMany(): LatticeError {
    return new LatticeError(
      "overloaded",
      `${this.#bound} calls are in flight on this connection: wait for answers`,
      { node: this.#services.self, retryAfterMs },
    );
  }
}

/**
 * The error for a call that reuses the id of an unanswered call. It is refused because the answers
 * to the two calls could not be told apart.
 */
function idInUse(id: number): LatticeError {
  const message = `call ${id} of this connection is not answered yet, so its id cannot be used for another call`;
  return new LatticeError("invalid_argument", message);
}

/**
 * Builds the failure that replaces an answer too large to send. If the answer was a result, the
 * failure says that the call took effect.
 */
function unsendable(
  message: ReplyMessage | FailureMessage,
  error: LatticeError,
  self: NodeId,
): FailureMessage {
  if (message.type === "failure") {
    return { ...message, message: `${message.message} (its data is too large)`, data: noBytes };
  }
  const why = `it took effect, but its result cannot be sent: ${error.message}`;
  return failureOf(message.id, new LatticeError(error.code, why, { indeterminate: true }), self);
}

/**
 * The first characters of caller names that only nodes may use: `@` for outboxes, `=` for
 * idempotency keys.
 */
const nodeMadeFirst = new Set(["@", "="]);
/**
 * Matches characters that clients may not use in a caller name. Nodes use them in the names that
 * deduplicate calls made by handlers (`state/envelope/dedupe.ts`).
 */
const nodeMadeInside = /[\t\n]/;

/**
 * Rejects a client's call that is too large or uses flags and names reserved for nodes. With those,
 * a client could pose as an entity's outbox or as another call. The key is checked later, when its
 * address is created.
 * @param trusted a caller name that has already passed this check
 * @throws LatticeError `invalid_argument`, `too_large`
 */
function checkClientCall(call: CallMessage, trusted: string): void {
  const oversized = oversizedInput(call);
  if (oversized !== undefined) throw oversized;
  const { outbox, user, chain, readTag } = call.metadata;
  if (outbox) throw reserved("the flag `outbox`");
  if (user !== "") throw reserved("the flag `user`");
  if (chain.length > 0 || readTag !== "") throw reserved("a chain of calls");
  if (call.piped && isInternalName(call.operation))
    throw reserved(`the operation ${call.operation.slice(0, 64)}`);
  // With the number 0, the caller is an idempotency key, which may be any string.
  if (call.metadata.number > 0) checkCaller(call.metadata.caller, trusted);
  if (call.order?.keyed !== undefined) checkCaller(call.order.keyed.caller, trusted);
}

function checkCaller(caller: string, trusted: string): void {
  if (caller !== trusted && isNodeMade(caller))
    throw reserved(`the caller ${JSON.stringify(caller.slice(0, 64))}`);
}

function isNodeMade(caller: string): boolean {
  return (
    nodeMadeFirst.has(caller.slice(0, 1)) ||
    nodeMadeInside.test(caller) ||
    caller.endsWith(unconnectedSuffix)
  );
}
