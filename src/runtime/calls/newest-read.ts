/**
 * A query of several owners (`readFrom: n`): the owner that receives it asks `n` owners, itself
 * included, and returns the answer of the one furthest ahead in the partition's stream. Copies are
 * prefixes of one stream, so that answer includes everything that the others show. Owners that turn
 * out to be behind are notified, and catch up at once.
 *
 * Only answers from copies with the same owner set as the copy here count, and every owner shows
 * everything it held when it was asked. So some member of any majority shows whatever a majority
 * had acknowledged by then. This also holds while owners change, because a majority of the old
 * owners has to learn of the change.
 *
 * A query that refuses does not say how new its state was, and a copy with an intent does not know
 * whether that has committed. Then the primary is asked, under a confirmed term.
 */
import { sameBytes } from "../../codec/same-bytes.ts";
import { noBytes, noop } from "../../model/empty.ts";
import { majority, type OwnReadFrom } from "../../model/acks.ts";
import { LatticeError, refusalCodes } from "../../model/error.ts";
import { nodeOf, type NodeId, type PartitionId } from "../../model/ids.ts";
import { isNewerPosition, isSamePosition, type LogPosition } from "../../model/log-position.ts";
import type { EntityAddress } from "../turns/entity-address.ts";
import type { Clock, Timer, Timers } from "../../platform/platform.ts";
import type { ReplicationEffect } from "../../replication/effect.ts";
import type { Replica } from "../../replication/replica.ts";
import { maxHops } from "../../routing/forward-decision.ts";
import {
  replyFlags,
  type CallMessage,
  type FailureMessage,
  type ReplyMessage,
} from "../../wire/messages.ts";
import type { Attempt, Attempts } from "./attempts.ts";
import type { Entity } from "../../state/entity.ts";
import { failureOf, type CallUnderWay, type Origin } from "./served-call.ts";

/**
 * If the first owners have not answered a query within this time, the remaining owners are asked
 * too.
 */
const spareAfterMs = 100;
/**
 * A query fails after this fraction of its timeout, so that the reason still reaches the caller in
 * time.
 */
const patienceShare = 0.9;

/**
 * Gives access to this node's partition replicas, and carries out the actions that they request,
 * such as sending messages.
 */
export interface Copies {
  replica(
    partition: PartitionId,
  ): Pick<Replica<Entity>, "reads" | "owners" | "catchUp"> | undefined;
  perform(partition: PartitionId, effects: readonly ReplicationEffect[]): void;
}

export interface NewestReadsOptions {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly serving: Copies;
  readonly attempts: Attempts;
  /** The number of owners per partition, when the cluster has enough nodes. */
  readonly replicas: number;
  /** Serves a call on this node. */
  readonly askHere: (call: CallMessage, origin: Origin) => CallUnderWay | undefined;
}

export class NewestReads {
  readonly #options: NewestReadOptions;
  /** The number of queries with `readFrom: n` that this node has coordinated. */
  count = 0;
  /** The number of read repairs: notices sent to owners that were behind. */
  toldCount = 0;

  constructor(options: NewestReadsOptions) {
    this.#options = { ...options, told: () => (this.toldCount += 1) };
  }

  /**
   * Starts a query of several owners, and reports its outcome to `origin` once. Returns the call if
   * it is still pending.
   */
  begin(call: CallMessage, address: EntityAddress, origin: Origin): CallUnderWay | undefined {
    this.count += 1;
    const read = new NewestRead(call, address, origin, this.#options);
    read.start();
    return read.isOver ? read.atPrimary : read;
  }
}

interface OwnerAnswer {
  readonly node: NodeId;
  readonly reply: ReplyMessage;
  /** The log position up to which the answer includes every commit. */
  readonly shown: LogPosition;
  readonly isCounted: boolean;
}

interface NewestReadOptions extends NewestReadsOptions {
  readonly told: () => void;
}

class NewestRead implements CallUnderWay {
  readonly #call: CallMessage;
  readonly #address: EntityAddress;
  readonly #origin: Origin;
  readonly #options: NewestReadOptions;
  /** The owners in the order in which they are asked, starting with this node. */
  readonly #owners: readonly NodeId[];
  readonly #needed: number;
  readonly #ownersSetAt: LogPosition | undefined;
  readonly #arrivedAt: number;
  #askedCount = 0;
  readonly #underWay = new Map<NodeId, () => void>();
  readonly #answers: OwnerAnswer[] = [];
  #lastFailure = "";
  #timers: readonly Timer[] = [];
  isOver = false;
  /** The call to the primary, if the query has fallen back to a linearizable read. */
  atPrimary: CallUnderWay | undefined;

  constructor(
    call: CallMessage,
    address: EntityAddress,
    origin: Origin,
    options: NewestReadOptions,
  ) {
    const { self, serving, clock, replicas } = options;
    this.#call = call;
    this.#address = address;
    this.#origin = origin;
    this.#options = options;
    this.#arrivedAt = clock.now();
    const replica = serving.replica(address.partition);
    this.#ownersSetAt = replica?.reads.ownersSetAt;
    this.#owners = startingAt(self, replica?.owners?.processes.map(nodeOf) ?? []);
    const { readFrom, inSession } = call.metadata;
    const count = typeof readFrom === "number" ? readFrom : 1;
    // A caller that asks for a majority gets one, even if there are more owners while they change.
    // So does a session, which may have forgotten what it has seen here.
    const least = count > replicas / 2 || inSession ? majority(this.#owners.length) : 0;
    this.#needed = Math.min(Math.max(count, least), this.#owners.length);
  }

  start(): void {
    const { timers } = this.#options;
    this.#timers = [
      timers.after(spareAfterMs, () => {
        this.#ask(this.#owners.length);
      }),
      timers.after(this.#call.timeoutMs * patienceShare, () => {
        this.#fail();
      }),
    ];
    this.#ask(this.#needed);
  }

  cancel(): void {
    this.atPrimary?.cancel();
    if (this.isOver) return;
    this.#end();
    this.#origin.done(this.#call.id);
  }

  /** Sends the query to more owners, until `count` have been asked in total. */
  #ask(count: number): void {
    while (!this.isOver && this.#askedCount < count) {
      const node = this.#owners[this.#askedCount]!;
      this.#askedCount += 1;
      this.#askOne(node);
    }
    this.#failIfOut();
  }

  #askOne(node: NodeId): void {
    const { self, attempts, askHere } = this.#options;
    const call = this.#question();
    this.#underWay.set(node, () => undefined);
    const stop =
      node === self
        ? askHere(call, {
            node: self,
            answer: (message) => this.#answered(node, message),
            done: noop,
          })
        : stopOf(attempts, attempts.send(node, call, this.#attempt(node)));
    if (stop !== undefined && this.#underWay.has(node))
      this.#underWay.set(node, () => stop.cancel());
  }

  #attempt(node: NodeId): Attempt {
    return {
      answered: (message) => this.#answered(node, message),
      linkLost: () => this.#missed(node, `the link to ${node} broke`),
    };
  }

  /**
   * Builds the query for one owner. It cannot be forwarded, because it must read that owner's copy.
   */
  #question(): CallMessage {
    const { clock } = this.#options;
    const passedMs = clock.now() - this.#arrivedAt;
    return {
      ...withReadFrom(this.#call, 1),
      partition: this.#address.partition,
      hop: maxHops,
      timeoutMs: Math.max(1, Math.ceil(this.#call.timeoutMs - passedMs)),
      seen: undefined,
    };
  }

  #answered(node: NodeId, message: ReplyMessage | FailureMessage): void {
    if (this.isOver) return;
    if (message.type === "failure") {
      if (refusals.has(message.code)) this.#askPrimary();
      else this.#missed(node, message.message);
      return;
    }
    this.#underWay.delete(node);
    const [shown, ownersSetAt] = message.seen ?? [];
    if (shown === undefined || ownersSetAt === undefined) {
      this.#missed(node, `${node} did not say how new its answer is`);
      return;
    }
    const isCounted = isSamePosition(ownersSetAt.mark, this.#ownersSetAt);
    if (!isCounted) this.#lastFailure = `${node} names other owners`;
    this.#answers.push({ node, reply: message, shown: shown.mark, isCounted });
    if (this.#countedCount >= this.#needed) this.#finish();
    else if (!isCounted) this.#ask(this.#askedCount + 1);
    this.#failIfOut();
  }

  #askPrimary(): void {
    this.#end();
    const { hop, seen } = this.#call;
    const call = { ...withReadFrom(this.#question(), "linearizable"), hop, seen };
    this.atPrimary = this.#options.askHere(call, this.#origin);
  }

  #missed(node: NodeId, why: string): void {
    if (this.isOver) return;
    this.#underWay.delete(node);
    this.#lastFailure = why;
    this.#ask(Math.min(this.#owners.length, this.#askedCount + 1));
  }

  get #countedCount(): number {
    return this.#answers.filter(({ isCounted }) => isCounted).length;
  }

  /** Fails the query if every owner was asked and no answer is outstanding. */
  #failIfOut(): void {
    const isOut = this.#underWay.size === 0 && this.#askedCount >= this.#owners.length;
    if (isOut && !this.isOver) this.#fail();
  }

  #finish(): void {
    const newest = newestOf(this.#answers)!;
    const { seen, id } = this.#call;
    if (seen !== undefined && isNewerPosition(seen, newest.shown)) {
      this.#lastFailure = "its session has already seen something newer";
      this.#fail();
      return;
    }
    this.#tell(newest.shown, newest.reply);
    this.#end();
    this.#origin.done(id);
    this.#origin.answer(this.#passedOn(newest));
  }

  #fail(): void {
    const { self } = this.#options;
    const { functionName, key, operation, id, seen } = this.#call;
    const newest = newestOf(this.#answers);
    if (newest !== undefined) this.#tell(newest.shown, newest.reply);
    if (seen !== undefined) this.#tell(seen, undefined);
    const answered = `${this.#countedCount} of ${this.#needed} owners answered`;
    const last = this.#lastFailure === "" ? "" : `; last: ${this.#lastFailure}`;
    const error = new LatticeError(
      "unavailable",
      `${functionName}/${key} ${operation}: ${answered}${last}; try again later`,
      { node: self },
    );
    this.#end();
    this.#origin.done(id);
    this.#origin.answer(failureOf(id, error, self));
  }

  /**
   * Performs read repair: asks each owner whose answer was outdated to catch up to the log position
   * `mark`.
   */
  #tell(mark: LogPosition, shown: ReplyMessage | undefined): void {
    const { self, serving, clock, attempts, told } = this.#options;
    for (const { node, reply, shown: before, isCounted } of this.#answers) {
      const isAlike = isCounted && shown !== undefined && sameBytes(reply.value, shown.value);
      if (isAlike || !isNewerPosition(mark, before)) continue;
      told();
      if (node === self) catchUp(serving, this.#address.partition, mark, clock.now());
      else attempts.send(node, { ...this.#question(), input: noBytes, seen: mark }, unheard);
    }
  }

  /**
   * Converts an owner's reply into the reply for the original caller. The reported hop count is the
   * number of hops that the call took to reach this node.
   */
  #passedOn({ reply }: OwnerAnswer): ReplyMessage {
    const { id, hop, metadata } = this.#call;
    const { inSession } = metadata;
    const [shown, , ...others] = reply.seen ?? [];
    return {
      ...reply,
      id,
      hops: hop,
      flags: inSession ? reply.flags : reply.flags & ~replyFlags.seen,
      seen: inSession && shown !== undefined ? [shown, ...others] : undefined,
    };
  }

  #end(): void {
    this.isOver = true;
    for (const timer of this.#timers) timer.cancel();
    for (const stop of this.#underWay.values()) stop();
    this.#underWay.clear();
  }
}

/** Makes this node's replica request the commits up to `seen`, if it lacks any. */
export function catchUp(
  serving: Copies,
  partition: PartitionId,
  seen: LogPosition,
  now: number,
): void {
  const replica = serving.replica(partition);
  if (replica !== undefined) serving.perform(partition, replica.catchUp(seen, now));
}

export function withReadFrom(call: CallMessage, readFrom: OwnReadFrom): CallMessage {
  return { ...call, metadata: { ...call.metadata, readFrom } };
}

/** Builds a reply without a value, which acknowledges a read repair. */
export function emptyReply(id: number, node: NodeId): ReplyMessage {
  return { type: "reply", id, flags: 0, copies: 0, hops: 1, node, seen: undefined, value: noBytes };
}

/** The error codes that come from the query itself rather than from the node that ran it. */
const refusals: ReadonlySet<string> = new Set([
  ...refusalCodes,
  "handler_error",
  "too_large",
  "aborted",
]);

/** Ignores the answer to a read repair. */
const unheard: Attempt = { answered: noop, linkLost: noop };

function stopOf(attempts: Attempts, id: number | undefined): CallUnderWay | undefined {
  return id === undefined ? undefined : { cancel: () => attempts.cancel(id) };
}

/** Rotates the owners so that `self` comes first, which spreads reads evenly over them. */
function startingAt(self: NodeId, owners: readonly NodeId[]): readonly NodeId[] {
  const at = Math.max(0, owners.indexOf(self));
  return [...owners.slice(at), ...owners.slice(0, at)];
}

function newestOf(answers: readonly OwnerAnswer[]): OwnerAnswer | undefined {
  let newest: OwnerAnswer | undefined;
  for (const answer of answers) {
    if (newest === undefined || isNewerPosition(answer.shown, newest.shown)) newest = answer;
  }
  return newest;
}
