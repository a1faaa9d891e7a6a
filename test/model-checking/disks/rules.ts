/** The rules that can be broken, each by a switch of its own. Most are what one would write first. */
export const mutants = {
  halfBase: "a snapshot counts on disk before it is whole",
  ackBeforeSync: "a follower says that it has synced what its disk does not hold yet",
  durableByPrimary: "the primary's disk is enough for a durable answer",
  durableNewSet: "a durable answer asks only the disks of the newest owner set",
  hitEarly: "a repeated call is answered as durable from memory",
  keepSeat: "a restarted process is the owner that it was",
  blankSpeaks: "a lost disk speaks for those who wrote it",
  dropDead: "dead owners are dropped, and their seats with them",
  settleInMemory: "a replaced owner set has no say once its replacement is committed in memory",
  promiseInMemory: "the promise of a leap is not synced",
  noEra: "a leap takes the next number, not the next era",
  disksAlways: "disks speak although the living could decide",
  heirWaits: "an heir waits for living owners whom a later copy has removed",
  aloneInMemory: "a primary becomes the only owner before its disk knows that it is one",
  firstServes: "whichever disk is back first serves",
  skipsWitnesses: "nobody is asked who may know better than dead owners without a log",
  countsOnFull: "an owner set may come to depend on processes with full disks",
  foundsWithoutSilent:
    "a partition begins anew without the answer of a node that was not forgotten",
  foundsTwice: "two processes may found a partition at once",
  noEpoch: "a partition begins anew in the next era, not the next epoch",
  epochUntold: "the others do not note a new epoch before it begins",
  oldCopiesStay: "a copy of an earlier epoch takes part in elections",
  oldCopiesAreDropped: "a copy of an earlier epoch is dropped without being set aside",
  forgetEarly: "a sender forgets a send once the target has it in memory",
  sendEarly: "sends leave before their commit is durable",
} as const;

export type Mutant = keyof typeof mutants;

/** What could be left out as well, and breaks nothing that the model can see. */
export const variants = {
  leapForgets: "a leap forgets the owner sets before it",
  heirsInMemory: "after a leap, memory is enough for the first answers",
  plainNumbers: "sends are numbered without their era",
  durableFloor: "a durable answer also needs a majority of as many disks as the table has nodes",
  keepsOneSet: "of the owner sets that memory has done with, only the oldest unsettled one is kept",
  reportsWhenAsked: "a follower tells what it has synced only when the primary has asked for it",
} as const;

export type Variant = keyof typeof variants;
/** The rules as they stand, but for these. */
export type Rules = Readonly<Partial<Record<Mutant | Variant, boolean>>>;
