/**
 * A candidate's record of one election: whom it asked, and what they promised (rules 6–8). If most
 * owners are dead, the processes that now have their disks vote for them (rule 28).
 */
import type { ProcessId } from "../../model/ids.ts";
import { compareTerms, type Term } from "../../model/term.ts";
import type { Owners, PartitionMessage, StreamPosition } from "../../wire/replication-messages.ts";
import { mayLeap, mayTakeOver } from "../owner-sets.ts";
import type { Peers } from "../peers.ts";

type PromiseMessage = Extract<PartitionMessage, { type: "promise" }>;

/**
 * Describes a copy from which a candidate may start its term: its own, or that of a process that
 * promised.
 */
export interface Offer extends StreamPosition {
  readonly process: ProcessId;
  readonly owners: Owners;
}

export class Election {
  readonly term: Term;
  /**
   * Whether the primary requested this election, in which case owners do not refuse it (rule 11).
   */
  readonly handover: boolean;
  /**
   * Whether this election is a leap: most owners are dead, so the processes that took over their
   * disks vote for them (rule 28).
   */
  readonly leap: boolean;
  readonly startedAt: number;
  /** When this election attempt is abandoned. */
  endsAt: number;
  /**
   * Whether a process refused because a primary is alive. The candidate must then not serve
   * degraded (rule 15).
   */
  refused = false;
  /**
   * The journal position of the candidate's promise to itself. To win an election after most owners
   * died, that promise must be on disk (rule 28). The value is `undefined` before the promise is
   * written, and 0 once it is on disk.
   */
  ownMark: number | undefined;
  /**
   * Whether the best copy must be fetched in full, because a partial image did not fit the
   * candidate's copy.
   */
  needsAll = false;
  /** When the last pledge ends that a promise has reported (rule 37). */
  pledgedUntil = -Infinity;
  /** When the candidate will lead, if it waits for nothing but pledges; otherwise `Infinity`. */
  leadsAt = Infinity;
  /** The process from which the candidate is fetching the best copy. */
  fetching: ProcessId | undefined;
  readonly #promises = new Map<ProcessId, PromiseMessage>();
  readonly #asked = new Set<ProcessId>();
  /** The processes that answered the candidate without a promise, because they have no copy. */
  readonly #ignorant = new Set<ProcessId>();

  constructor(
    term: Term,
    { handover, leap }: { readonly handover: boolean; readonly leap: boolean },
    startedAt: number,
    endsAt: number,
  ) {
    this.term = term;
    this.handover = handover;
    this.leap = leap;
    this.startedAt = startedAt;
    this.endsAt = endsAt;
  }

  /**
   * Records that a process is being asked for its promise. Returns true if it must be sent
   * `prepare`: it is not the candidate, and was not asked before.
   */
  ask(process: ProcessId): boolean {
    if (process === this.term.process || this.#asked.has(process)) return false;
    this.#asked.add(process);
    return true;
  }

  promised(from: ProcessId, message: PromiseMessage, now: number): void {
    this.#promises.set(from, message);
    this.pledgedUntil = Math.max(this.pledgedUntil, now + message.pledgedMs);
  }

  /** Records that the process has no copy, and has made no promise that blocks this election. */
  knowsNothing(process: ProcessId): void {
    this.#ignorant.add(process);
  }

  hasAnswerOf(process: ProcessId): boolean {
    const isOwn = process === this.term.process;
    return isOwn || this.#promises.has(process) || this.#ignorant.has(process);
  }

  /** The term and position of the process's copy, as reported in its promise. */
  standsAt(process: ProcessId): StreamPosition | undefined {
    const promise = this.#promises.get(process);
    if (promise?.synced === undefined) return undefined;
    return { synced: promise.synced, position: promise.position };
  }

  hasPromised(process: ProcessId): boolean {
    return process === this.term.process || this.#promises.has(process);
  }

  /**
   * The most advanced copy, by term and then position, among the candidate's and those reported in
   * promises (rule 7).
   */
  best(own: Offer): Offer {
    let best = own;
    for (const [process, { synced, position, owners }] of this.#promises) {
      const order = compareTerms(synced, best.synced);
      if (synced === undefined) continue;
      if (order > 0 || (order === 0 && position > best.position)) {
        best = { process, synced, position, owners };
      }
    }
    return best;
  }

  /**
   * Whether enough of `owners` have promised for the candidate to win.
   * @param peers if `undefined`, no owner counts as dead
   */
  isComplete(owners: Owners, peers: Peers | undefined): boolean {
    const promised = (process: ProcessId): boolean => this.hasPromised(process);
    if (this.leap) return peers !== undefined && mayLeap(owners, promised, peers);
    return mayTakeOver(owners, promised, peers);
  }
}
