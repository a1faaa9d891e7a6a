/** How long a lease lasts, from when the primary asked for it (rule 36). */
export const leaseMs = 1_000;
/** How long a pledge lasts (rule 37). It outlasts the lease, as clocks run at slightly different rates. */
export const pledgeMs = 1_100;

/** The timeouts and backoff factors of replication. No safety rule depends on any of them. */
export const timing = {
  /**
   * How long a candidate or primary that has judged its majority lost waits for it, before it starts
   * serving calls without one (rule 15).
   */
  takeoverWaitMs: 500,
  /**
   * How long an answer waits for replication that makes no progress, before it becomes
   * indeterminate.
   */
  standstillMs: 2000,
  /** A disk that has work and syncs nothing for this long counts as failing, until it syncs again. */
  diskHangsMs: 20_000,
  /** How long a candidate's first election attempt lasts. Jitter makes it up to twice as long. */
  attemptMs: 500,
  /**
   * The first retry delay of a refused candidate, before jitter; it grows by half with each
   * refusal. It is short because owners notice a crash only milliseconds apart.
   */
  refusedMs: 20,
  /**
   * After this many consecutive refusals, a candidate concludes that the primary is alive and only
   * it cannot reach it.
   */
  refusalsOfLiving: 4,
  /** Each election attempt lasts longer than the one before, up to this multiple of `attemptMs`. */
  attemptGrowthMax: 8,
  /** How long a process delays its election for each reachable owner before it in table order. */
  rankDelayMs: 1000,
  /**
   * How long the preferred primary waits to be given the primary role, counted from when it became
   * an owner or handed the role away.
   */
  homeAfterMs: 30_000,
  /**
   * How long a primary keeps an empty partition before handing it over. Without a delay, the role
   * would bounce while placement tables differ.
   */
  homeEmptyAfterMs: 250,
  /**
   * The timeout of each phase of a handover: draining calls, and waiting for the target to lead
   * (rule 11).
   */
  handoverWaitMs: 500,
  /** The delay before a failed handover is retried. A leaving node waits a tenth of it. */
  handoverRetryMs: 5000,
  /** How long a removed owner keeps its copy after the primary has dismissed it (rule 14). */
  retentionMs: 60_000,
  /**
   * How long a removed owner waits for permission to drop its copy before asking who the primary
   * is. The wait doubles each time.
   */
  dismissalMs: 1000,
  /**
   * After a majority crashed, how long a restarted owner waits for the other owners' disks. Writes
   * that were acknowledged before being synced may have reached only those disks.
   */
  missingDisksMs: 2000,
  /**
   * The factor by which election timeouts grow in a leap, the recovery election after a majority
   * crashed. It takes longer because many partitions wait for the same disks.
   */
  leapPatience: 4,
  /** The base timeout after which a follower that acknowledges nothing is sent a snapshot. */
  resyncMs: 1000,
  /**
   * The cap on the exponential backoff of repeated snapshots and dismissal requests, as a multiple
   * of their base delay.
   */
  resyncGrowthMax: 16,
  /**
   * The delay before commits that were made without a majority are sent to the primary again, if it
   * has not confirmed merging them.
   */
  forkRetryMs: 1000,
  /** How long a key may hold back the merge of a fork. A due timer is tried at least once in this time. */
  mergeHoldMs: 12_000,
  /**
   * How long the primary waits for a delta to carry the committed position, before announcing it
   * separately.
   */
  tellCommittedMs: 20,
  /** A follower keeps pace with a busy primary if it acknowledges each position within this time. */
  paceMs: 500,
} as const;

/**
 * Size limits for one partition's replication state. At a limit, the partition refuses work rather
 * than losing data.
 */
export const limits = {
  /**
   * The maximum unacknowledged bytes per follower. Beyond it, deltas stop, and the follower later
   * gets a snapshot. The size of the largest entity with tables is added, because that snapshot
   * could cost more than the deltas.
   */
  windowBytes: 4 * 1024 * 1024,
  /** The window grows by this for each entity, because deltas pile up behind a large snapshot. */
  windowBytesPerKey: 32,
  /** The primary ships images when the followers' tails have a size between these two (rule 38). */
  tailBytesMin: 32 * 1024,
  tailBytesMax: 256 * 1024,
  /** A follower compares one in this many shipments with its tail. */
  shipmentsPerCheck: 64,
  /** How many entities one step may visit. Longer passes over a partition go in slices. */
  sliceKeys: 4_096,
  /** The maximum number of commits in a partition's uncommitted log. */
  logEntries: 65_536,
  /**
   * The maximum number of commits in one `forked` message, which sends the primary commits that
   * were made without a majority.
   */
  forkChunkCommits: 256,
  forkChunkBytes: 1024 * 1024,
  /**
   * The maximum number of idle entities for which a primary keeps separate newest and committed
   * states.
   */
  idleTips: 1024,
  /** The maximum number of entities without a commit whose incarnation is reserved. */
  nascent: 1024,
  /**
   * The number of shares into which entities are hashed for anti-entropy. Each round compares the
   * contents of one, so all are compared in 16 minutes.
   */
  contentShares: 64,
  /**
   * How many deleted entities a partition removes per round, or a quarter of its entities if that
   * is more. It removes at most `sliceKeys` in one step, and then goes on after a pause.
   */
  reaped: 256,
  /**
   * How many idle entities a partition encodes as bytes per round, to save memory. This many take
   * a few milliseconds. The limit rises to an eighth of its entities, up to `passivatedMax`.
   */
  passivated: 128,
  passivatedMax: 512,
  /** A round also ends once it has freed this much memory, as large entities take long to encode. */
  passivatedBytes: 4 * 1024 * 1024,
  /**
   * The maximum number of replaced owner sets that still count in quorums. The wire format has the
   * same limit.
   */
  previousOwners: 8,
  /**
   * How many recent terms a copy remembers. A follower whose copy is from one of them can be sent
   * an incremental snapshot instead of a full one.
   */
  lineage: 4,
} as const;
