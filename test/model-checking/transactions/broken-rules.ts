/** For each rule of transactions, a trace that breaks a promise without it. */
import type { Proof } from "../exploration/proof.ts";
import { scenarios } from "./locks/scenarios.ts";
import type { Scenario } from "./locks/world.ts";

interface BrokenRule extends Proof {
  readonly fault: string;
  /** How many of the model's transactions take part. @default 3 */
  readonly programCount?: number;
  /** Whether the transactions are those that call a key of their root's partition. */
  readonly hasHomeKeys?: boolean;
  /** Whether they are those whose locks end with their handlers. */
  readonly hasLines?: boolean;
  /** The handlers that take part, if the trace is one of the model of locks. */
  readonly scenario?: Scenario;
}

export const brokenRules: Readonly<Record<string, BrokenRule>> = {
  woundsNobody: {
    fault: "an older transaction waits for a younger one that waits for it",
    promise: "X3",
    scenario: scenarios.wounds,
    trace: "go 0; go 1; call 0 0; call 1 1",
  },
  forgetsWounds: {
    fault: "a wound counts only if its holder is waiting at that moment",
    promise: "X3",
    scenario: scenarios.wounds,
    trace:
      "go 0; go 1; call 0 0; call 1 1; answer 0 0; answer 1 1; go 1; go 0; call 0 1; wound 1 1",
  },
  sparesPromoted: {
    fault: "a call does not wound a holder that was a plain handler when it arrived",
    promise: "X3",
    scenario: scenarios.wounds,
    trace: "go 0; go 1; call 0 0; call 1 1; answer 0 0; answer 1 1; go 0; call 0 1; go 1",
  },
  sparesReaders: {
    fault:
      "a reader that queues behind a plain handler does not wound the readers that hold the key",
    promise: "X3",
    scenario: scenarios.queues,
    trace: "go 2; call 2 0; go 0; call 0 0; go 1; call 1 1",
  },
  restartsAtOnce: {
    fault: "a wound restarts a holder that is not waiting",
    promise: "X6",
    scenario: scenarios.wounds,
    trace:
      "go 0; go 1; call 0 0; call 1 1; answer 0 0; answer 1 1; go 1; go 0; call 0 1; wound 1 1",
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
  passesInLine: {
    fault: "a change is stored or decided before those that it has built on",
    promise: "X2",
    hasLines: true,
    programCount: 4,
    trace: "go 0; go 0; go 0; failover 0; go 2; go 2; go 2; go 2; go 2",
  },
  undoSparesPlaces: {
    fault: "a change is undone without those behind it in its line",
    promise: "X2",
    hasLines: true,
    programCount: 4,
    trace: "go 1; go 1; cut 0 1",
  },
  undoSparesLocks: {
    fault: "a handler goes on although a change that it has seen was undone",
    promise: "X2",
    hasLines: true,
    programCount: 4,
    trace: "cut 0; go 0; go 0 1",
  },
  validatesInLine: {
    fault: "a read counts while a change that it has seen still waits",
    promise: "X2",
    hasLines: true,
    programCount: 4,
    trace: "go 1; go 1; go 1; cut 2 1; go 1 1; go 3; go 1; go 3; go 3 1",
  },
  queriesPassLines: {
    fault: "a query reads a key for which a change waits",
    promise: "X2",
    hasLines: true,
    programCount: 4,
    trace: "go 2; drop 1; go 2; go 2; go 3; go 3; go 3; go 3; write 0; read 2",
  },
  searchesPassLines: {
    fault: "a search reads a key for which a change waits",
    promise: "X5",
    hasLines: true,
    programCount: 4,
    trace:
      "go 0; go 0; go 1; go 0; go 0; go 0 1; cut 1; go 0; go 1; go 1; go 1 1; go 1 1; go 1; go 1; go 1; search 0",
  },
  answersFromLine: {
    fault: "a retry is answered from a call record that still waits in a line",
    promise: "X1",
    hasLines: true,
    programCount: 4,
    trace: "cut 0; go 0; go 0 1",
  },
  decidesBeforeRootIsSafe: {
    fault: "a called key decides before the root's intent is safe",
    promise: "X1",
    hasLines: true,
    programCount: 4,
    trace: "go 0; cut 2; go 1 1",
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
  keepsAbandoned: {
    fault: "a branch keeps a call whose caller has given up",
    promise: "X7",
    scenario: scenarios.timeouts,
    trace: "go 0; call 0 0; answer 0 0; go 0; call 0 0; timeout 0",
  },
  undoesOnlyToPrepare: {
    fault: "a branch hears of abandoned calls only before it prepares",
    promise: "X7",
    scenario: scenarios.timeouts,
    trace: "go 0; call 0 0; answer 0 0; go 0; call 0 0; call 0 1; timeout 0",
  },
  servesAbandoned: {
    fault: "a branch runs an abandoned call that arrives late",
    promise: "X7",
    scenario: scenarios.timeouts,
    trace:
      "go 0; call 0 0; answer 0 0; go 0; timeout 0; go 0; timeout 0; go 0; timeout 0; go 0; call 0 0",
  },
  sleepsWithLocks: {
    fault: "a handler keeps its read locks while it sleeps",
    promise: "X3",
    scenario: scenarios.sleeps,
    trace: "go 1; call 1 0; answer 1 0; go 1; call 1 0; answer 1 0; go 1; call 1 1",
  },
  sleepReleasesChanges: {
    fault: "a sleep also releases the keys that the handler has changed",
    promise: "X2",
    scenario: scenarios.sleeps,
    trace: "go 1; call 1 0; answer 1 0; go 1; call 1 0; answer 1 0; go 1; call 1 1",
  },
  sleepReleasesGuards: {
    fault: "a sleep releases the guard of a function that the handler has changed",
    promise: "X8",
    scenario: scenarios.guardedSleeps,
    trace:
      "go 0; call 0 3; answer 0 3; go 0; go 0; call 0 0; answer 0 0; go 0; call 0 2; answer 0 2; go 1; call 1 3; answer 1 3; go 1; go 1; call 1 1; answer 1 1; go 1; call 1 2; answer 1 2",
  },
  onlyTheFirstWounds: {
    fault: "an attempt that has slept wounds nobody while another is ahead of it",
    promise: "X3",
    scenario: scenarios.lines,
    trace:
      "go 0; call 0 0; answer 0 0; go 0; call 0 1; answer 0 1; release 0 1; go 1; call 1 1; go 2; call 2 1",
  },
  passesSleepers: {
    fault: "an attempt that has given way gets ahead of the sleeper that has wounded it",
    promise: "X3",
    scenario: scenarios.victims,
    trace:
      "go 0; call 0 0; answer 0 0; go 0; call 0 1; answer 0 1; release 0 1; go 1; call 1 1; go 2; call 2 1",
  },
  raisesLocksLast: {
    fault: "an attempt that has slept raises its lock behind a call that waits for that lock",
    promise: "X3",
    scenario: scenarios.lines,
    trace:
      "go 0; call 0 0; answer 0 0; go 0; call 0 1; answer 0 1; release 0 1; go 2; call 2 1; answer 2 1; go 2; go 2; go 2; go 2; sweep 1; wake 0; go 0; call 0 1; answer 0 1; go 1; call 1 1",
  },
  searchesUnguarded: {
    fault: "a search does not lock its function's guard",
    promise: "X8",
    scenario: scenarios.guards,
    trace: "go 0; go 1",
  },
  guardStaysShared: {
    fault: "a transaction changes a function that it has searched under a shared guard",
    promise: "X8",
    scenario: scenarios.guards,
    trace: "go 0; go 1; call 0 3; call 1 3",
  },
};
