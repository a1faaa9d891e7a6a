/**
 * Commits a root whose transaction needs intents, or has run on waiting changes. The root's locks end as
 * this begins, and its own commits wait in their lines, for its decision or for that of a more wanted key.
 */
import type { Confirmation, Waiter } from "../../commitment/types.ts";
import type { Plan, Round, RoundListener } from "../../commitment/round.ts";
import type { Share } from "../../commitment/line.ts";
import { stricterAcks, waitsForDisks, type OwnAcks } from "../../model/acks.ts";
import type { LatticeError } from "../../model/error.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { StateCommit } from "../../state/commit.ts";
import { endOfIntent } from "../../state/envelope/ledger.ts";
import { okOutcome } from "../../state/envelope/outcome.ts";
import { locksLost, unprepared } from "./failures.ts";
import type { LockedKey } from "./locked-key.ts";
import type { Ticket, WantedKey } from "./messages.ts";
import type { Services } from "./services.ts";
import type { TurnCalls } from "./turn-calls.ts";

/** The attempt whose root is being committed. */
export interface Committed {
  readonly ticket: Ticket;
  readonly calls: TurnCalls;
  /** Is called when the attempt has left its decision to its decider, or has failed before that. */
  close(outcome: "decided" | "aborted"): void;
}

export class RootCommit implements RoundListener, Waiter {
  readonly #services: Services;
  readonly #turn: Turn;
  readonly #attempt: Committed;
  /** The locked keys in the root's partition. They commit with the root, or are confirmed by its position. */
  readonly #keys: readonly LockedKey[];
  /** The called key that decides in place of the root, if one does (rule T14). */
  readonly #decider: WantedKey | undefined;
  /** The keys that were only read, and stay locked until the intents are safe. */
  readonly #read: LockedKey[] = [];
  #share!: Share;
  #round!: Round;
  #stage: "planned" | "preparing" | "prepared" | "decided" | "over" = "planned";
  /** Settles the promise of a root that prepares before it finishes its draft. */
  #settle: ((error?: LatticeError) => void) | undefined = undefined;

  constructor(
    services: Services,
    turn: Turn,
    attempt: Committed,
    { keys, decider }: { keys: readonly LockedKey[]; decider: WantedKey | undefined },
  ) {
    this.#services = services;
    this.#turn = turn;
    this.#attempt = attempt;
    this.#keys = keys;
    this.#decider = decider;
  }

  get isUnattended(): boolean {
    return this.#turn.isUnattended;
  }

  /** Whether the root has passed on its commits, and their outcome is open. */
  get isUnderWay(): boolean {
    return this.#stage === "preparing" && this.#settle === undefined;
  }

  /**
   * Prepares for a root without state. It does not lock its key, so its commit cannot wait in a line, and
   * is made only once nothing else has to be waited for.
   */
  prepareFirst(): Promise<void> {
    const prepared = new Promise<void>((resolve, reject) => {
      const { places, runtime } = this.#services;
      for (const key of this.#keys) key.check(places.open(key.address));
      this.#settle = (error) => (error === undefined ? resolve() : reject(error));
      // No other turn may run before all keys have their places.
      const resume = runtime.turns.pause();
      this.#begin([]);
      resume();
    });
    return prepared.catch((error: unknown) => {
      throw this.#turn.letPass(error);
    });
  }

  /** @throws LatticeError `unavailable` if a root that has prepared first can no longer commit */
  checkPrepared(): void {
    if (this.#stage === "prepared" && this.#share.stage === "waiting" && this.#share.isFirst)
      return;
    throw locksLost();
  }

  commit(own: readonly StateCommit[], acks: OwnAcks): void {
    if (this.#stage === "planned") return this.#begin(own, acks);
    if (own.length > 0) this.#placeOwn(own);
    this.#share.acks = acks;
    this.#decide();
  }

  #begin(own: readonly StateCommit[], acks: OwnAcks = "kept"): void {
    const { commitment, runtime } = this.#services;
    const { ticket } = this.#attempt;
    const turn = this.#turn;
    const { address } = turn.request;
    this.#stage = "preparing";
    const decider = own.length > 0 ? this.#decider : undefined;
    const share = (this.#share = commitment.shares.begin(
      ticket.id,
      address,
      turn.leadership!,
      runtime.self,
    ));
    share.waiter = this;
    share.acks = acks;
    if (!turn.isStateless) this.#placeOwn(decider === undefined ? own : own.map(asIntent));
    this.#placeKeys(own);
    const plan = this.#planWith(decider);
    const round = (this.#round = commitment.roundOf(plan, this));
    if (decider !== undefined) {
      round.expectRoot(runtime.self, address.name);
      commitment.shares.prepare(share, plan.decider, round);
    }
    for (const key of this.#keys) if (key.isWritten) key.release();
    round.begin();
  }

  #planWith(decider: WantedKey | undefined): Plan {
    const { ticket, calls } = this.#attempt;
    const { branches, changed } = calls.reach;
    const { name, acks, request } = this.#turn;
    return {
      attempt: ticket.id,
      branches,
      decider: decider?.[0] ?? name,
      deciderNode: decider?.[1] ?? "",
      isOneTrip: decider === undefined && (branches.length === 1 || changed.length === 0),
      validation: calls.isWrapped || waitsForDisks(acks) ? "on disk" : "in memory",
      inSession: request.metadata.inSession,
    };
  }

  /** @param own the commits of the root, which include those of `ctx.transact` */
  #placeKeys(own: readonly StateCommit[]): void {
    for (const key of this.#keys) {
      const joined = own.find(({ entity }) => entity === key.address.name);
      if (joined !== undefined) key.add(joined);
      if (key.isWritten) this.#services.places.addLocked(this.#share, key);
      else this.#read.push(key);
    }
  }

  #placeOwn(own: readonly StateCommit[]): void {
    const { request, draft, operation, name } = this.#turn;
    const commits = own[0]?.entity === name ? [own[0]] : [];
    const { entity } = draft!;
    const made = {
      commits,
      incarnation: entity.incarnation,
      sequence: entity.sequenceOf(commits[0]?.writer ?? 0),
    };
    const { places } = this.#services;
    const place = places.add(this.#share, request.address, made, operation.function);
    // Its call record is not complete yet.
    if (request.metadata.inSession) place.isFirm = false;
  }

  prepared({ seen }: Round): void {
    this.#turn.noteSeen(seen);
    if (this.#read.length === 0) this.#validated();
    else this.#services.places.whenDrained(this.#read, () => this.#validated());
  }

  #validated(): void {
    if (this.#stage !== "preparing") return;
    if (this.#read.some(({ isSpoiled }) => isSpoiled)) return this.unprepared("");
    const [own] = this.#share.places;
    if (this.#settle === undefined && this.#round.seen.length > 0)
      own!.commits = own!.commits.map((commit) => withSeen(commit, this.#turn));
    if (this.#round.plan.deciderNode === "") this.#awaitLines();
    else this.#decide();
  }

  /** Waits until nothing is ahead of the root's share. Until then, the root can still give up in time. */
  #awaitLines(): void {
    if (this.#stage !== "preparing") return;
    for (const place of this.#share.places)
      if (place.line.places[0] !== place) return place.line.before(place, () => this.#awaitLines());
    if (this.#settle === undefined) return this.#decide();
    this.#stage = "prepared";
    this.#settle();
  }

  #decide(): void {
    const { shares, queue } = this.#services.commitment;
    const { written, nodes, plan } = this.#round;
    const share = this.#share;
    this.#end("decided");
    if (plan.deciderNode !== "")
      return queue.send(plan.deciderNode, {
        type: "decide",
        attempt: plan.attempt,
        written,
        nodes,
      });
    if (written.length > 0) share.acks = stricterAcks(share.acks, "kept");
    shares.decideNow(share, written, nodes);
  }

  unprepared(problem: string): void {
    this.#fail(unprepared(problem));
  }

  /** Takes the outcome of the root's share. */
  confirmed(confirmation: Confirmation): void {
    if (this.#stage === "decided") this.#turn.confirmed(confirmation);
    else this.#fail(locksLost());
  }

  #fail(error: LatticeError): void {
    const isAwaited = this.#settle !== undefined && this.#stage === "preparing";
    const isUnderWay = this.isUnderWay;
    if (!this.giveUp()) return;
    if (isAwaited) this.#settle!(error);
    else if (isUnderWay) this.#turn.confirmed({ type: "undone", error });
  }

  /** Aborts the attempt, unless its decision is on its way. Returns whether it did. */
  giveUp(): boolean {
    if (this.#stage !== "preparing" && this.#stage !== "prepared") return false;
    this.#end("aborted");
    return true;
  }

  #end(outcome: "decided" | "aborted"): void {
    this.#stage = outcome === "decided" ? outcome : "over";
    this.#services.commitment.endRound(this.#round);
    this.#attempt.close(outcome);
  }
}

function asIntent(commit: StateCommit): StateCommit {
  return commit.withOperations([...commit.operations, endOfIntent]);
}

/** Adds what the intents have added to a session's positions to the record of its call, so that a retry learns it too. */
function withSeen(commit: StateCommit, { seen }: Turn): StateCommit {
  const at = commit.operations.findIndex(({ type }) => type === "record");
  const record = commit.operations[at];
  if (record?.type !== "record" || record.call.outcome.type !== "ok") return commit;
  const outcome = okOutcome(record.call.outcome.value, seen?.positions);
  return commit.withOperations(
    commit.operations.with(at, { ...record, call: { ...record.call, outcome } }),
  );
}
