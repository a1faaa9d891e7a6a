/** For each rule of transactions, a trace that breaks a promise without it. */
import type { Proof } from "../exploration/proof.ts";

interface BrokenRule extends Proof {
  readonly fault: string;
  /** How many of the model's transactions take part. @default 3 */
  readonly programCount?: number;
  /** Whether the transactions are those that call a key of their root's partition. */
  readonly hasHomeKeys?: boolean;
}

export const brokenRules: Readonly<Record<string, BrokenRule>> = {
  woundsNobody: {
    fault: "an older transaction waits for a younger one that is still calling",
    promise: "X3",
    trace: "go 0",
  },
  preparesWithoutLock: {
    fault: "a key stores an intent although its lock was lost",
    promise: "X2",
    trace: "go 1; go 1; drop 0",
  },
  intentsInMemory: {
    fault: "the root decides before the intents are on disk",
    promise: "X1",
    trace: "go 0; go 0; go 0; go 0; go 0; go 0; cut 1",
  },
  intentsLockNothing: {
    fault: "handlers run on a key that has an intent",
    promise: "X2",
    trace: "go 0",
  },
  queriesPassIntents: {
    fault: "a query reads a key that has an intent",
    promise: "X2",
    trace: "go 0; go 0; go 0; go 0; go 0; go 0; go 0; write 2; read 1",
  },
  rootAnswersQueries: {
    fault: "the root answers queries after its reads were validated",
    promise: "X2",
    trace: "go 0; go 0; go 0; go 0; go 0; go 0; go 0; write 2; read 0",
  },
  validatesFirst: {
    fault: "read locks are released before the intents are stored",
    promise: "X2",
    trace: "go 0; go 0; go 0; go 0; go 0; write 2; read 1",
  },
  trustsLostReadLocks: {
    fault: "a read counts although its lock was lost",
    promise: "X2",
    trace: "go 2; drop 2",
  },
  trustsDeposedReads: {
    fault: "a read counts although no majority has confirmed its primary",
    promise: "X2",
    trace: "go 2; cut 2",
  },
  readsInMemory: {
    fault: "the root decides before what it has read is on disk",
    promise: "X2",
    trace: "write 2; go 0; go 0; go 0; go 0; go 0; go 0; go 0; cut 2",
  },
  homeAnswersQueries: {
    fault: "a changed key of the root's partition answers queries while the root prepares",
    promise: "X2",
    hasHomeKeys: true,
    trace: "go 0; go 0; go 0; go 0; go 0; go 0; go 0; go 0; write 2; read 3",
  },
  trustsLostHomeLocks: {
    fault: "the root decides although a key of its partition has lost its lock",
    promise: "X2",
    hasHomeKeys: true,
    trace: "go 0; go 0; drop 3; write 3",
  },
  homeInAnyTerm: {
    fault: "the root decides for a key of its partition that was locked in another term",
    promise: "X2",
    hasHomeKeys: true,
    trace: "failover 0; write 3; go 0; go 0 1",
  },
  decidesInAnyTerm: {
    fault: "the root decides in another term than it began in",
    promise: "X1",
    trace: "go 1; cut 1",
  },
  decisionsInMemory: {
    fault: "a decision is applied before it is on disk",
    promise: "X1",
    trace: "go 0; go 0; go 0; go 0; go 0; go 0; go 0; go 0; deliver 1; cut 0",
  },
  appliesInMemory: {
    fault: "a key reports a decision as applied before that is on disk",
    promise: "X1",
    trace: "go 0; go 0; go 0; go 0; go 0; go 0; go 0; go 0; deliver 1; deliver 1; cut 1",
  },
  deposedConfirms: {
    fault: "a deposed primary reports a decision as applied",
    promise: "X1",
    trace: "cut 2; go 1; go 1; go 1; go 1; go 1; go 1; go 1; go 1; go 1; deliver 2 1",
  },
  forgetsEarly: {
    fault: "the root forgets a decision that a key has not applied",
    promise: "X1",
    trace: "go 0; go 0; go 0; go 0; go 0; go 0; go 0; go 0; forget 0",
  },
  answersBeforeApplying: {
    fault: "the caller is answered before all keys have applied the decision",
    promise: "X4",
    trace: "go 0; go 0; go 0; go 0; go 0; go 0; go 0; go 0",
  },
  answersInMemory: {
    fault: "a transaction that changes only its root is answered before that is on disk",
    promise: "X1",
    programCount: 4,
    trace: "go 3; go 3; go 3; go 3; go 3; go 3; cut 2",
  },
  searchesPassIntents: {
    fault: "a search reads a key that has an intent",
    promise: "X5",
    trace: "go 0; go 0; go 0; go 0; go 0; go 0; go 0; search 1",
  },
  searchesPassRoots: {
    fault: "a search reads a root that has released its read locks",
    promise: "X5",
    trace: "go 0; go 0; go 0; go 0; go 0; go 0; go 0; search 0",
  },
  searchesPassUnconfirmed: {
    fault: "a search reads a root whose commit is not confirmed",
    promise: "X5",
    trace: "go 0; go 0; go 0; go 0; go 0; go 0; go 0; go 0; search 0",
  },
  neverAsks: {
    fault: "a key with an intent waits to be told",
    promise: "X3",
    trace: "go 0; cut 0 1",
  },
  guessesFromTimeout: {
    fault: "a key drops its intent while the attempt still runs",
    promise: "X1",
    trace: "go 0",
  },
  deposedSaysNever: {
    fault: "a deposed root says that an attempt will never commit",
    promise: "X1",
    trace: "failover 1 1; go 1; go 1; go 1; go 1; go 1; ask 0 1",
  },
  neverInMemory: {
    fault: "a root says so before its term is on disk",
    promise: "X1",
    trace: "go 0; failover 0; go 0; go 0; go 0; go 0; ask 1; hear 1; go 0; go 0; go 0; cut 0 1",
  },
};
