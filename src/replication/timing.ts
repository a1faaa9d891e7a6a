/** Times of the protocol, in milliseconds. No safety rule depends on any of them. */
export const timing = {
  /** Without a majority for so long, a process with a copy serves degraded (rule 15). */
  takeoverWaitMs: 500,
  /** An answer waits so long for its copies, and longer while others before it are sent. */
  standstillMs: 2000,
  /** A candidate gives up after this, up to twice as long by chance, and asks again. */
  attemptMs: 500,
  /**
   * A refused candidate asks again after this, up to twice as long by chance, and after each further
   * refusal half as long again: owners notice a crash some milliseconds apart.
   */
  refusedMs: 20,
  /**
   * After so many refusals in a row, which takes a fifth of a second at least, the primary is alive
   * and only this process cannot reach it.
   */
  refusalsOfLiving: 4,
  /** Each attempt lasts longer than the one before, up to so many times `attemptMs`. */
  attemptGrowthMax: 8,
  /**
   * Each reachable owner that comes first in table order gets so long before this process starts an
   * election.
   */
  rankDelayMs: 1000,
  /**
   * The table's first owner gets the role back no sooner than this after it joined, and a process
   * that handed over no sooner than this after it did.
   */
  homeAfterMs: 30_000,
  /**
   * An empty partition is handed over so long after its term began: while tables differ it would go
   * back and forth.
   */
  homeEmptyAfterMs: 250,
  /** A handover that has not happened by then is given up (rule 11); twice: draining and asking. */
  handoverWaitMs: 500,
  /** A failed handover is tried again after this; a leaving node after a tenth. */
  handoverRetryMs: 5000,
  /** A removed process keeps its data so long after all owners have the current position (rule 14). */
  retentionMs: 60_000,
  /** A removed process that nobody dismisses asks after this, twice as long each time, as below. */
  dismissalMs: 1000,
  /**
   * After a crash of a majority, whoever speaks for an owner waits so long for the disks of the
   * others: they may hold more of what was answered from memory.
   */
  missingDisksMs: 2000,
  /** Many partitions wait for the same disks then, so that elections take so many times longer. */
  leapPatience: 4,
  /** A peer that acknowledges nothing for so long gets a snapshot. */
  resyncMs: 1000,
  /** Each repetition waits twice as long, up to so many times `resyncMs`. */
  resyncGrowthMax: 16,
  /** An unmerged fork is sent again after this. */
  forkRetryMs: 1000,
  /**
   * Followers that cannot conclude by themselves that a position is committed are told after this.
   */
  tellCommittedMs: 20,
} as const;

/** Bounds of what one partition keeps; beyond them it refuses work rather than forgetting. */
export const limits = {
  /** Unacknowledged bytes towards one peer; beyond them it gets a snapshot when it has caught up. */
  windowBytes: 4 * 1024 * 1024,
  /** Commits that are not known to be committed. */
  logEntries: 65_536,
  forkCommits: 10_000,
  forkBytes: 16 * 1024 * 1024,
  /** Of one `forked` message. */
  forkChunkCommits: 256,
  forkChunkBytes: 1024 * 1024,
  /** Entities that keep a second form for uncommitted state while they are idle. */
  idleTips: 1024,
  /** Entities that were opened and have no commit yet. */
  nascent: 1024,
  /**
   * Entities are divided into so many shares by name; each round compares the contents of one, so
   * all are compared in 16 minutes.
   */
  contentShares: 64,
  /** Deleted entities that one partition forgets at once; a quarter of a larger one. */
  reaped: 256,
  /** Entities that one partition packs at once, in about a millisecond; an eighth of a larger one. */
  passivated: 128,
  /** Owner sets whose replacement is not committed yet; the wire carries as many. */
  previousOwners: 8,
  /** Streams that a partial image can build upon. */
  lineage: 4,
} as const;
