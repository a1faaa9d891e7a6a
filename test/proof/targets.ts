/** What the product must show, by the name of its proof, with the targets. A proof reads them from here and never lowers them. */

export const promises = {
  flights:
    "`CI=true npm start` ends with 0 within 5 minutes, kills a node that leads partitions while " +
    "calls are in flight, and counts 20,000 flights with lost 0, double 0; ten runs in a row do",
  simulation:
    "`npm run simulate -- --seeds 2000` finds nothing and exercises every fault and invariant",
  mutants: "at least twelve mutants are caught by a named invariant",
  "join-and-failover":
    "two processes, each reached through the other in one hop; after SIGKILL of the primary a " +
    "call succeeds within 2 s and no acknowledged write is lost",
  surface:
    "the programs of README and docs run against the packed package; every misuse is refused",
  "split-merge":
    "after a split heals: both sides' edits of a text on every owner, equal digests, exact " +
    "counters, removals kept; one side at most undegraded; with `refuse` the minority refuses all",
  walls: "lint and layers refuse each planted violation",
  package: "the packed package installs, imports, bundles for browsers and runs in Chromium",
  "bench-w1": "W1 at 256 calls at once reaches 0.3 × the batched reference",
  membership:
    "(simulated) crash known by all p50 ≤ 1.2 s at 10 nodes, ≤ 1.5 s at 100, ≤ 2 s at 1,000; silent " +
    "loss ≤ 12 s / 15 s / 20 s; 0 healthy nodes declared dead in 100 seeds with 25 % of nodes " +
    "stalling ≤ 12 s; ≤ 5 control messages per node per second at rest",
  kills:
    "5 processes, 1,000 calls/s open loop: SIGKILL of one node at a time, ≥ 18 times, each " +
    "restarted empty, the next 1 s after no partition is under-replicated (≤ 10 s at 100,000 " +
    "entities): 0 acknowledged writes lost, first success median ≤ 50 ms, worst ≤ 2 s",
  "rolling-restart":
    "all five, one after another (SIGTERM, restarted), under the same load: 0 failed calls as the " +
    "application sees them, 0 lost writes, p99 ≤ 500 ms",
  deploy:
    "all five change to version 2 of a function, back to version 1 and to version 2 again, under the same " +
    "load: 0 failed calls, no field lost, and what version 1 wrote last is brought up",
  migrate:
    "`latticework migrate` brings 200,000 keys on three nodes to version 2, under 500 calls/s and " +
    "through SIGKILL of a node: 0 failed calls, and exact totals once the old field is removed",
  "live-pages":
    "three nodes with half a core each: after SIGKILL of one, the longest call beside 200 watches takes at " +
    "most twice as long as without any (medians of three interleaved runs), and every watch stays live",
  "searches-go-on":
    "30,000 indexed orders on three nodes, through two deploys, a rollback, a crash, and each node leaving " +
    "and joining: 0 failed or wrong searches, the longest within 1 s of twice the longest call",
  pause:
    "SIGSTOP of a primary for 1 s: not declared dead, no primary moved; for 30 s: others serve " +
    "within 5 s, it comes back with a higher incarnation, its unacknowledged calls are " +
    "`indeterminate`, nothing diverges or counts twice",
  partition:
    "split 3 | 2 for 30 s with writes on both sides: both serve, at most one without `degraded`, " +
    "with `refuse` the minority refuses and nothing counts twice; ≤ 10 s after the heal every " +
    "owner is equal, counters exact, sets and maps by their rule, deletes kept; also one-way, " +
    "bridge and flapping (2 s up, 2 s down, 20 times; ≤ 1 table change per 5 s)",
  movement:
    "keys moved on join and leave ≤ 1.25 × ideal at 3→4, 10→11, and with 1,024 partitions at 30→31; " +
    "never fewer live copies than before; a quick restart (5 s) moves nothing",
  repair: "5 % of replication batches silently dropped: digests equal within 60 s",
  "power-cut":
    "5 processes with disks under 1,000 durable calls/s, all killed at once ≥ 20 times, and their files " +
    "cut behind what `fdatasync` confirmed: 0 durable calls lost, none counts twice, what they sent or set " +
    "a timer for neither; with 1,000,000 entities all serve ≤ 20 s after the last node starts",
  "reconnect-storm":
    "1,000 clients reconnecting at once: all served within 10 s, event-loop delay p99 < 200 ms, " +
    "memory bounded",
  "clock-step":
    "one node's wall clock steps ± 1 h under load: no failed call, no write loses to a stamp from " +
    "the future, `clock.skew` is reported",
  timers:
    "10,000 timers due within one minute while primaries are killed: each takes effect once, ≤ 1 s " +
    "late outside takeovers",
  "effectively-once":
    "100,000 protected increments over 1,000 keys while a node is SIGKILLed whenever the cluster is " +
    "fully replicated (≥ 10 times): final = acknowledged exactly; without protection acknowledged ≤ " +
    "final ≤ acknowledged + indeterminate; refusals took no effect",
  "no-deadlock":
    "64 entities that ask each other at random, 256 calls in flight, 60 s: every call settles within " +
    "its deadline, throughput and `aborted` are told; the same by `send`: 0 aborted, every one arrived",
  "hostile-handlers":
    "a handler that throws after ten changes, passes its deadline, keeps its context and writes later, " +
    "changes its input, returns a cycle, a BigInt or 2 MiB, leaks a rejection, or asks itself: state " +
    "unchanged, the exact code, the key serves the next call, the node lives",
  sessions:
    "two clients hand a token on while owners lag and fail: 0 stale reads in 100,000; without the " +
    "token stale reads are seen (control)",
  linearizable:
    '5 real processes, `whenSplit: "refuse"`, linearizable reads, registers and counters under ' +
    "SIGKILL, SIGSTOP, splits and owner changes: ≥ 200 recorded histories pass a linearizability " +
    "checker (Wing–Gong–Lowe, per key, with its own known-bad controls); with plain reads a " +
    "violation is found",
  texts:
    "a text of 1 KB takes ≤ 64 KB on every owner after 1,000,000 edits of one character at random " +
    "places, and after as many rewrites; the fifth and the fiftieth replacement of a text of 900 KB " +
    "are accepted",
  "three-hosts":
    "three machines, joined over TLS by one name that stands for all: one is cut off and comes back, one " +
    "is killed, one is replaced at another address: 0 acknowledged writes lost, and no call of a client " +
    "fails",
  application:
    "a page of an Express application, opened from another machine, takes part through the application's " +
    "own port: people join, vote and watch; strangers and pages of other sites are refused",
  locked:
    "clients without a token, with an expired one, or without a grant for the function are refused with " +
    "the right code by call, watch, pipe, HTTP and command line, and so are a page of another origin and a " +
    "node with another secret; while 10,000 connections never say who they are, an honest client comes in " +
    "within 1 s, and the node's memory stays as it was after a quarter of them",
  crowds:
    "on one key of one node 9,000 browsers vote and stay, then 9,000 others; 1,000 calls at once, 100,000 " +
    "requests with an idempotency key each, 200 members who get 8 KiB each and answers of 1 MiB all succeed, " +
    "and take effect once",
  http:
    "200 calls by curl, each sent twice to different nodes, take effect once; a reader of server-sent events " +
    "resumes at another node and gets only what is new; a parser reads /metrics, a validator accepts " +
    "/openapi.json",
  "newcomer-cli":
    "in an empty folder with the packed package: `init`, `dev`, `call`, `watch`, a killed node, `call`, " +
    "`doctor`; the first call is answered within 30 s of the first command, and every printed next step " +
    "works as pasted",
  "export-import":
    "1,000,000 keys are exported and come into a fresh cluster, while both are called and an import is killed " +
    "and repeated: those that nobody called are equal, others as they once were, timers and expiry included, and no " +
    "later change is undone; the commands take ≤ 256 MiB, and the nodes ≤ 64 MiB more than before",
  "keys-and-find":
    "1,000,000 keys on 3 processes: all are listed at ≥ 200,000 a second, while no process grows by more than 16 MiB; " +
    "`find` of 20 among 1,000 matches takes ≤ 10 ms in the median; during a SIGKILL no key is missed or seen twice",
  follow:
    "100,000 events of 1,000 sources go through two stages of `on` while nodes are killed: each takes effect " +
    "once and in order, and a client that was away goes on without a gap",
  "write-together":
    "y-websocket, client.open in Chromium and a handler type in one text, through a kill and time offline",
  bucket:
    "a node with a heap of 256 MB saves ten times that to a bucket, and an empty node loads it: " +
    "every key is as written, loading stays within 512 MB, and saving within the manual's sizing rule",
  "cold-keys":
    "three nodes with heaps of 256 MB each hold ten times that, through a kill, a join and a restart: " +
    "totals are exact, no process exceeds 512 MB, and no running node is suspected",
  "large-partition":
    "a million keys in one partition take steady transfers through a kill, a replacement, a backup " +
    "and a restart of all: the cluster settles, and the total is exact",
  "long-chat":
    "400,000 messages in one key go through a kill, joins, a restart, a backup and an export: " +
    "every row stays as written, and no running node is suspected",
  "long-documents":
    "after 100,000 edits and a compaction, a document takes at most 3 times the memory and time to open of a new one",
  "slow-readers":
    "watchers and editors that stop reading for a minute cost the others no time, and the nodes little memory",
  console:
    "every page works by keyboard in Chromium, light, dark and 360 px wide, against processes under load of " +
    "which one is killed: ≤ 70 KB compressed, nothing from other hosts, no errors, no fault that axe finds; " +
    "who may not see a state sees nothing of it",
  tpcc:
    "a mix derived from TPC-C on three durable nodes, through kills and a pause: its twelve consistency conditions " +
    "hold, each answered remote payment is in the next read, and no two simultaneous ones print the same balance",
  totals:
    "sums over 100,000 keys, asked and watched, equal a plain count after kills and a healed split",
} as const satisfies Readonly<Record<string, string>>;

export type ProofName = keyof typeof promises;

export const targets = {
  flights: { flights: 20_000, minutesMax: 5, runsInARow: 10 },
  simulation: { seeds: 2_000 },
  mutants: { caughtMin: 12 },
  joinAndFailover: { hops: 1, forwards: 0, failoverMsMax: 2_000 },
  package: { gzipBytesMax: 44 * 1024 },
  membership: {
    crashMsMedianMax: { 10: 1_200, 100: 1_500, 1000: 2_000 },
    lossMsMax: { 10: 12_000, 100: 15_000, 1000: 20_000 },
    stallSeeds: 100,
    stallShare: 0.25,
    stallMsMax: 12_000,
    messagesPerSMax: 5,
  },
  /** What `kills`, `rolling-restart` and `pause` have in common. */
  underLoad: { nodes: 5, callsPerS: 1_000, entities: 100_000 },
  kills: {
    killsMin: 18,
    restMs: 1_000,
    replicatedMsMax: 10_000,
    firstSuccessMsMedianMax: 50,
    firstSuccessMsMax: 2_000,
  },
  livePages: { orders: 100_000, watches: 200, callsPerS: 250, runs: 3, ratioMax: 2 },
  searchesGoOn: { orders: 30_000, callsPerS: 20, slackMs: 1_000 },
  rollingRestart: { p99MsMax: 500 },
  pause: { shortMs: 1_000, longMs: 30_000, servedMsMax: 5_000 },
  movement: { timesIdealMax: 1.25, sizes: [3, 10, 30], restartMs: 5_000 },
  clockStep: { byMs: 3_600_000 },
  partition: {
    splitMs: 30_000,
    flaps: 20,
    flapMs: 2_000,
    equalMsMax: 10_000,
    tableChangesMax: 1,
    tableWindowMs: 5_000,
  },
  repair: { lostShare: 0.05, equalMsMax: 60_000 },
  powerCut: {
    nodes: 5,
    callsPerS: 1_000,
    entities: 1_000_000,
    cutsMin: 20,
    servedMsMax: 20_000,
  },
  /** Memory is bounded: 128 KiB a client while they come, and nothing for long. */
  reconnectStorm: {
    clients: 1_000,
    servedMsMax: 10_000,
    loopDelayP99MsMax: 200,
    residentGrowthMiBMax: 128,
    liveGrowthMiBMax: 8,
  },
  timers: { timers: 10_000, withinMs: 60_000, lateMsMax: 1_000, killsMin: 5 },
  effectivelyOnce: { nodes: 5, increments: 100_000, keys: 1_000, killsMin: 10 },
  noDeadlock: { nodes: 3, entities: 64, inFlight: 256, asksMax: 4, lengthMs: 60_000 },
  hostileHandlers: { rounds: 50 },
  linearizable: { nodes: 5, histories: 200, awayMsMin: 5_000 },
  sessions: { nodes: 5, reads: 100_000 },
  texts: { edits: 1_000_000, bytesMax: 64 * 1024, replacements: 50, replacedLength: 900_000 },
  threeHosts: { entities: 10_000, callsPerS: 500 },
  locked: { connections: 10_000, smokeConnections: 500, connectMsMax: 1_000, grownMiBMax: 16 },
  crowds: { browsers: 9_000, atOnce: 1_000, keyed: 100_000, members: 200 },
  http: { calls: 200 },
  exportImport: { keys: 1_000_000, commandMiBMax: 256, nodeGrownMiBMax: 64 },
  keysAndFind: {
    keys: 1_000_000,
    keysPerSMin: 200_000,
    grownMiBMax: 16,
    matches: 1_000,
    found: 20,
    findMsMax: 10,
  },
  follow: { events: 100_000, sources: 1_000, kills: 4 },
  coldKeys: { heapMb: 256, dataMb: 2_700, keyBytes: 20_000, partitions: 256, residentMbMax: 512 },
  longChat: { messages: 400_000 },
  longDocuments: { edits: 100_000, editors: 20, ratioMax: 3 },
  slowReaders: { readers: 100, stallMs: 60_000, runs: 5, p99RatioMax: 1.1, growthMibMax: 16 },
  console: { gzipBytesMax: 70_000, width: 360 },
  totals: { keys: 100_000 },
  newcomerCli: { firstCallMsMax: 30_000 },
  benchW1: { shareOfBatchedReferenceMin: 0.3, concurrency: 256 },
} as const;
