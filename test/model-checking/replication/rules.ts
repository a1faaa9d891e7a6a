/**
 * The rules that can be broken, each by a switch of its own. Every one of them was once missing, or is
 * what one would write first.
 */
export const mutants = {
  // The protocol of the copies.
  answersEarly: "a retry is answered from a record that is not committed yet",
  promisesNothing: "who answers a candidate goes on following the old primary",
  forksWithoutConsent: "degraded service runs protected calls without asking",
  deposedSaysNotRun: "a deposed primary says of what it ran that it did not run",
  readsEarly: "readers are shown what is not committed yet",
  smallBarrier: "half of the owners are enough to take over",
  newestSetDecides: "a replaced owner set has no say while its replacement is not committed",
  asksNoWitnesses: "dead members fill a majority and nobody is asked who may know better",
  splitsTransactions: "the commits of a transaction take adjacent positions",
  forkIgnoresLog: "degraded service runs on the committed state, without the log",
  forgetsFirstRun: "a call is answered from the log, and its commit is left to the next primary",
  mergesWholeLog: "a fork is merged with the whole log that it was built on",
  servesBeforeMerge: "a primary runs calls before it has merged its own fork",
  // The watermark.
  forwarderRestartsEnd: "a forwarder gives a call a new end",
  answerFreesAsk: "the answer to the asker frees the record of its ask",
  ownClockAlone: "a new primary trusts its own clock in place of the watermark of its copy",
  sendsExpire: "records of sends expire with their delivery",
  forgetsEarly: "records go by a watermark that is not committed yet",
  renewsAnyway: "a client fixes a new end although an earlier attempt may have run",
  wordGoesToo: "the word that calls are settled goes with their records",
  turnSaysNotRun: "a turn that has asked and is cut off says that nothing has run",
  hopSaysNotRun: "a forwarder that tried two nodes believes the one that answers",
  checksOnArrival: "the end of a call is compared when it arrives, not when its turn begins",
  clockEnds: "deliveries end by the clock of whoever delivers, inherited ones some time later",
} as const;

export type Mutant = keyof typeof mutants;
/** The rules as they stand, but for these. */
export type Rules = Readonly<Partial<Record<Mutant, boolean>>>;
