/** One election (rules 6–8, and 28 for a leap): whom the candidate asked, and what they promised. */
import type { ProcessId } from "../../model/ids.ts";
import { compareTerms, type Term } from "../../model/term.ts";
import type { Owners, PartitionMessage, StreamPosition } from "../../wire/replication-messages.ts";
import { mayLeap, mayTakeOver } from "../owner-sets.ts";
import type { Peers } from "../peers.ts";

type PromiseMessage = Extract<PartitionMessage, { type: "promise" }>;

/** A copy that a candidate may take: its own or a promised one. */
export interface Offer extends StreamPosition {
  readonly process: ProcessId;
  readonly owners: Owners;
}

export class Election {
  readonly term: Term;
  /** The primary asked for it, so a live primary does not refuse (rule 11). */
  readonly handover: boolean;
  /** Rule 28: the disks of dead owners speak, because the living cannot decide. */
  readonly leap: boolean;
  readonly startedAt: number;
  /** When it is given up. */
  endsAt: number;
  /** Somebody follows a live primary, so this candidate must not serve degraded (rule 15). */
  refused = false;
  /**
   * Rule 28: a leap is won when the candidate's own promise is on disk. Its mark until then, and 0
   * afterwards; `undefined` before it has promised.
   */
  ownMark: number | undefined;
  /** The best copy cannot be added to this process's own. */
  needsAll = false;
  /** Whose copy was asked for. */
  fetching: ProcessId | undefined;
  readonly #promises = new Map<ProcessId, PromiseMessage>();
  readonly #asked = new Set<ProcessId>();
  /** Asked, and known to have no better copy. */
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

  /** True the first time for each process, which must then be sent `prepare`. */
  ask(process: ProcessId): boolean {
    if (process === this.term.process || this.#asked.has(process)) return false;
    this.#asked.add(process);
    return true;
  }

  promised(from: ProcessId, message: PromiseMessage): void {
    this.#promises.set(from, message);
  }

  /** It has no copy, and no promise of its own that stands against this election. */
  knowsNothing(process: ProcessId): void {
    this.#ignorant.add(process);
  }

  hasAnswerOf(process: ProcessId): boolean {
    const isOwn = process === this.term.process;
    return isOwn || this.#promises.has(process) || this.#ignorant.has(process);
  }

  /** Where the copy of a process that promised stands. */
  standsAt(process: ProcessId): StreamPosition | undefined {
    const promise = this.#promises.get(process);
    if (promise?.synced === undefined) return undefined;
    return { synced: promise.synced, position: promise.position };
  }

  hasPromised(process: ProcessId): boolean {
    return process === this.term.process || this.#promises.has(process);
  }

  /** Rule 7: the highest `(synced, position)` among its own copy and the promised ones. */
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
   * Enough owners of the best copy promised.
   * @param peers without them nobody counts as dead
   */
  isComplete(owners: Owners, peers: Peers | undefined): boolean {
    const promised = (process: ProcessId): boolean => this.hasPromised(process);
    if (this.leap) return peers !== undefined && mayLeap(owners, promised, peers);
    return mayTakeOver(owners, promised, peers);
  }
}
