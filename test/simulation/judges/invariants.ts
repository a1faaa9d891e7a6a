/**
 * What must hold in every simulated run, by name. M: membership, P: the promises of replication and
 * placement, C: state and calls, U: unique values, V: versions of code, W: watched queries, I: indexes,
 * S: saving to a bucket, R: recovery of lost partitions, X: transactions between any keys, L: liveness, B: bounds. A failure names one of these;
 * anything else that goes wrong (an exception out of the node's code) is reported as what it is.
 */
export const invariants = {
  M1: "a node's own incarnation never falls",
  M2: "after the faults stop all views are equal within 60 s",
  M3: "no node is declared dead while neither it nor the network is at fault",
  M4: "a link that is merely slow causes no takeover",
  M5: "no node creates a second cluster, however long those that it should join are silent",
  P1: "an acknowledged call stays",
  P2: "a call takes effect at most once, unless its caller agreed to degraded service",
  P3: "after the faults stop the cluster comes to rest, and terms do not chase each other",
  P4: "no call takes more than 3 hops, and 1 when its caller's table is current",
  P5: "what a query, a watcher or a reply showed stays",
  P6: "what was answered as not run took no effect",
  P7: "what a process knew to be committed stays",
  P8: "a partition never has fewer owners while it only moves",
  P13: "an owner serves degraded only once it has judged a majority of the owners lost",
  Q1: "a query sees every call that was answered before it was sent, unless it may be stale by choice",
  C1: "at rest all owners hold equal state",
  C2: "a counter is the sum of the calls that took effect",
  C3: "a sent call takes effect exactly as often as its sender's turn",
  C4: "what a handler asked for took effect exactly as often as the handler did",
  C5: "a call sees every call that was acknowledged before it was sent",
  C6: "what was removed does not come back",
  C7: "every call settles",
  C8: "a watcher ends up with the final state",
  C9: "no clock and no stamp is far off the true time, however wall clocks are set",
  C10: "no write of a register loses to one that was answered before it was sent",
  C11: "what was deleted does not come back",
  C12: "what was written after the last delete stays",
  C13: "a timer takes effect once, and not at all once it was cancelled or replaced",
  C14: "a session reads its own writes, and is not served degraded",
  C15: "a session is never shown anything older than it was shown",
  C16: "a linearizable read sees every call that was answered before it was sent",
  C17: "a read of a majority of the owners sees every call that was answered before it was sent",
  C18: "what a function without state asks for takes effect once, if its call was answered",
  C19: "every stage of a chain takes effect once, and none before the one in front of it",
  C20: "a text holds what every call wrote into it",
  C21: "when an entity expires, all that it held is told of once",
  C22: "an event takes effect once on each key that it names, and those of one source in order",
  C23: "a reader gets every event of a key once, in the same order as every other reader",
  C24: "a key that follows gets every event from then on, once and in order, until it unfollows",
  C25: "a key that is there throughout is listed once, and totals end equal to a plain count",
  C26: "a client that has gone is missed once, and one that stays is not",
  C27: "editors end with the document that the cluster has",
  C28: "what editors and handlers wrote into a document is there once, unless it was refused",
  C29: "a cluster that is restored from a backup has all the money, no more and no less",
  C30: "a task ends once for its start and once for each retry, and each of its calls takes effect once",
  C31: "no recorded step of a task runs again, and all attempts of a step have one idempotency key",
  C32: "while nodes only join and leave, no step of a task is repeated unless it has failed",
  C33: "a transaction takes effect once on all its keys or on none, and no copy holds a part of one",
  C34: "between a busy pair of keys, no send or event overtakes another or takes effect twice",
  C35: "between a busy pair of keys, every send and event either takes effect or is kept as failed",
  C36: "every copy of a table holds, in order, what a map holds that got the same changes",
  C37: "a row stays if its call was acknowledged, and is absent if the call was refused",
  C38: "rows are refused only because of a fault",
  C39: "what a timer, an expiry, a task or a send asks for takes effect once, with the values that its run committed",
  C40: "a timer that was cancelled well before it was due calls nobody",
  C41: "each accepted send, event and task succeeds or is listed as failed, also if its key is gone",
  X1: "a transaction between any keys takes effect once on all of them or on none, also in a restored copy",
  X2: "it has taken effect if it was answered, and has not if it was refused or reported as not run",
  X3: "transactions, plain calls and linearizable reads are strictly serializable",
  X4: "at rest no key has an intent, a decision or a lock",
  U1: "two keys never hold one unique value at the same time",
  U2: "a claim is refused, and a lookup names a key, only if the value was held meanwhile",
  U3: "in the end, exactly the values that are held have claim keys",
  V1: "a key that passes for migrated holds nothing that `migrate` has not seen",
  V2: "once a job has migrated all keys, older code writes none",
  V3: "no handler begins with code that its node has replaced",
  W1: "once writes stop, a watched query shows what a fresh call returns",
  W2: "no principal is shown another's result",
  W3: "a watch whose sync gave true includes every call that was answered before",
  W4: "once all watches have ended, no node tracks their reads",
  W5: "a watched query outlasts the faults, and syncs within 30 s after they stop",
  I1: "a search whose keys and release stand still gives exactly what the index computes from their state",
  I2: "any other search shows only rows that its keys had meanwhile, and misses no key that matched throughout",
  I3: "once writes and deploys stop, a live search shows what the index computes from the keys' state",
  S1: "only the cluster that owns a prefix writes its head, and each instant follows the one before",
  S2: "a prefix is taken over only when its head is closed, or has been silent for long enough",
  S3: "a kept instant is whole, loads, and holds a state that the cluster had",
  S4: "a sweep leaves all that the instants of the kept range need",
  S5: "a successor holds a state that the old cluster had, with all that was reported as saved",
  S6: "an orderly stop or a handover saves all that was acknowledged",
  S7: "nodes that come back after a takeover stop, and never join their successors",
  S8: "no node is refused or stopped on account of a bucket that is rightly its own",
  S9: "after the faults stop the bucket catches up",
  S10: "a successor sweeps what its predecessor has left",
  R1: "without a bucket, a lost partition begins anew only if the operator asks for that",
  R2: "once its owners are forgotten it serves again, with the state of a returned owner or of the bucket, or empty",
  R3: "the keys of an owner that returns too late are set aside",
  L1: "after the faults stop every call succeeds within 30 s",
  L2: "after the faults stop calls that ask each other are answered within 10 s",
  L3: "after the faults stop no circle of calls lasts until a deadline",
  L4: "after the faults stop no handler runs again once it has all its locks",
  L5: "while one node, link or disk half works, every key is served again within 30 s",
  L6: "no task, send, timer or event fails for good while parts only half work",
  B1: "every queue stays within its bound",
  B2: "no node reports a defect of its own",
  B3: "nodes do not answer each other without end",
} as const;

/** Clocks of healthy nodes are not further apart: an answer after 2 s may be off by half of that. */
export const clockToleranceMs = 1_000;

export type InvariantName = keyof typeof invariants;

export interface Violation {
  readonly invariant: InvariantName;
  /** What was found: names, numbers, times. */
  readonly detail: string;
}

/** Collects violations; the first of a kind says enough, so the number kept is bounded. */
export class Violations {
  readonly found: Violation[] = [];
  /** How often each invariant was looked at, so that a run can say what it exercised. */
  readonly checked = new Map<InvariantName, number>();

  check(invariant: InvariantName, holds: boolean, detail: () => string): void {
    this.checked.set(invariant, (this.checked.get(invariant) ?? 0) + 1);
    if (holds) return;
    // The first one of each invariant is kept, even if it comes late, because it may be the cause.
    const isFirst = !this.found.some((violation) => violation.invariant === invariant);
    if (isFirst || this.found.length < violationsMax) {
      this.found.push({ invariant, detail: detail() });
    }
  }
}

const violationsMax = 20;
