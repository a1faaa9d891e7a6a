/**
 * All benches of whole processes. Each compares in one interleaved run; the targets say what
 * Latticework should reach there.
 */
import type { ClusterBench } from "../lib/cluster-bench.ts";
import { closed, open } from "../lib/load.ts";
import { roundSize } from "../lib/transfers.ts";
import { bankBench } from "./bank/bench.ts";
import { bucketBench } from "./bucket/bench.ts";
import { cartsBench } from "./carts/bench.ts";
import { coldKeysBench } from "./cold-keys/bench.ts";
import { copiesBench } from "./copies-bench.ts";
import { everydayBench } from "./everyday/bench.ts";
import { flightsBench } from "./flights-bench.ts";
import { flowBench } from "./flow-bench.ts";
import { bulkBench } from "./bulk/bench.ts";
import { idleBench } from "./idle/bench.ts";
import { liveListsBench } from "./live-lists/bench.ts";
import { overloadBench } from "./overload-bench.ts";
import { durableSteps, inMemory, onDisk } from "./peer-benches.ts";
import { realworldBench } from "./realworld/bench.ts";
import { residentBench } from "./resident/bench.ts";
import { routesBench } from "./routes/bench.ts";
import { scaleOutBenches } from "./scale-out/bench.ts";
import { signInBench } from "./sign-in-bench.ts";
import { specimensBench } from "./specimens-bench.ts";
import { storedKeysBench } from "./stored-keys/bench.ts";
import { tablesBench } from "./tables-bench.ts";
import { wordsBench } from "./words-bench.ts";
import { taskListBench, taskStepsName } from "./task-benches.ts";
import { tpccBench } from "./tpcc/bench.ts";
import type { Work } from "../lib/parts.ts";

const one = closed(1);
const many = closed(64);
const saturating = closed(256);
const newKeys = closed(256, { keys: "new" });
const oneKey = closed(10, { keys: 1 });
const fewKeys = closed(64, { keys: 10 });
const millionKeys = closed(64, { keys: 1_000_000 });
/** Servers keep calls until their deadlines, and idle keys as they are for half a minute. */
const weighed = closed(256, { keys: "new", weighedAfterMs: 45_000 });
const counted = closed(256, { callCount: 51_200 });
const sleepers = [10_000, 100_000].map((callCount) => ({ ...weighed, callCount }));
const firstSecond = closed(256, { ageMs: 0 });
const laterSecond = closed(256, { ageMs: 20_000 });
const throughKill = closed(1, { keys: 1, kills: true });

/** A batched reference below so many echoes is no reference. */
const ceilingMin = 4;

/**
 * W1: increment one of 10,000 counters and get its new value; the client as it ships. Beside it the
 * floor (an echo of one message per call) and the ceiling (batches and nothing else). A ceiling that
 * is near the floor was not reached, and says nothing.
 */
export const w1: ClusterBench = {
  name: "w1",
  title: "W1: increment a counter by key, 1 node, acks: 1",
  subjects: ["latticework", "batched-counter", "raw-echo", "redis", "moleculer"],
  references: ["batched-counter", "raw-echo", "redis", "moleculer"],
  loads: [one, many, saturating, open(10_000)],
  smokeLoads: [one, saturating],
  targets: [
    {
      name: "one",
      says: "calls/s beside batches over ws that do nothing else",
      measured: "callsPerS",
      of: ["latticework", saturating],
      to: ["batched-counter", saturating],
      atLeast: 0.6,
    },
    {
      name: "one",
      says: "calls/s beside INCR of Redis, pipelined",
      measured: "callsPerS",
      of: ["latticework", saturating],
      to: ["redis", saturating],
      atLeast: 2.5,
    },
    {
      name: "single",
      says: "median latency beside an echo over ws",
      measured: "p50Us",
      of: ["latticework", one],
      to: ["raw-echo", one],
      atMost: 1.3,
    },
  ],
  check(ratioOf) {
    const ratio = ratioOf("batched-counter", "raw-echo", saturating);
    if (ratio === undefined || ratio >= ceilingMin) return undefined;
    return (
      `the batched reference is ${ratio.toFixed(2)} × the raw echo at c = 256, ` +
      `below ${ceilingMin}: something else used the processors`
    );
  },
};

/** The works whose time is looked into: those of the targets that are hardest to reach. */
export const profiledWorks: readonly Work[] = [
  { name: "one", subject: "latticework", load: saturating },
  { name: "single", subject: "latticework", load: one },
  { name: "send", subject: "latticework-sending", load: many },
  { name: "identity", subject: "latticework-with-auth", load: many },
  { name: "many-keys", subject: "latticework", load: millionKeys },
  { name: "majority", subject: "latticework-replicated", load: saturating },
  { name: "majority-single", subject: "latticework-replicated", load: one },
  { name: "births", subject: "latticework-replicated", load: newKeys },
  { name: "first-second", subject: "latticework-replicated", load: firstSecond },
];

export const clusterBenches: readonly ClusterBench[] = [
  w1,
  {
    name: "w1-replicated",
    title: "W1 on 3 nodes, acks: 2",
    subjects: [
      "latticework-replicated",
      "latticework-replicated-128",
      "relay",
      "redis-replicated",
      "latticework-replicated-composing",
    ],
    references: ["relay", "redis-replicated"],
    loads: [one, many, saturating],
    smokeLoads: [one],
    targets: [
      {
        name: "majority",
        says: "calls/s beside INCR and WAIT 1 of Redis with 2 replicas",
        measured: "callsPerS",
        of: ["latticework-replicated", saturating],
        to: ["redis-replicated", saturating],
        atLeast: 2,
      },
      {
        name: "majority",
        says: "the same with 128 partitions",
        measured: "callsPerS",
        of: ["latticework-replicated-128", saturating],
        to: ["redis-replicated", saturating],
        atLeast: 2,
      },
      {
        name: "majority-single",
        says: "median latency beside a bare relay of that shape",
        measured: "p50Us",
        of: ["latticework-replicated", one],
        to: ["relay", one],
        atMost: 1.5,
      },
      {
        name: "majority-compose",
        says: "calls/s of a handler that awaits another, beside the plain call",
        measured: "callsPerS",
        of: ["latticework-replicated-composing", saturating],
        to: ["latticework-replicated", saturating],
        atLeast: 0.3,
      },
    ],
  },
  inMemory,
  onDisk,
  durableSteps,
  flowBench,
  flightsBench(),
  overloadBench,
  specimensBench,
  copiesBench(),
  {
    name: "disks",
    title: "W1 on 3 nodes that write down what they hold",
    subjects: [
      "latticework-logged",
      "latticework-durable",
      "latticework-replicated",
      "redis-durable",
    ],
    references: ["latticework-replicated", "redis-durable"],
    loads: [one, many, saturating],
    smokeLoads: [one],
    targets: [
      {
        name: "log",
        says: "calls/s answered from memory, beside nodes without disks",
        measured: "callsPerS",
        of: ["latticework-logged", saturating],
        to: ["latticework-replicated", saturating],
        atLeast: 0.8,
      },
      {
        name: "durable",
        says: "calls/s answered when they are on a majority of the disks, beside those from memory",
        measured: "callsPerS",
        of: ["latticework-durable", saturating],
        to: ["latticework-logged", saturating],
        atLeast: 0.6,
      },
      {
        name: "durable",
        says: "the same beside INCR and WAIT 1 of Redis that syncs every change on all three servers",
        measured: "callsPerS",
        of: ["latticework-durable", saturating],
        to: ["redis-durable", saturating],
        atLeast: 1,
      },
    ],
  },
  {
    name: "local",
    title: "W1 inside the node's own process, beside an awaited plain function",
    subjects: ["latticework-in-process", "in-process"],
    references: ["in-process"],
    loads: [one, many],
    smokeLoads: [many],
  },
  {
    name: "handlers",
    title: "Handlers that call other functions, beside W1",
    subjects: [
      "latticework",
      "latticework-composing",
      "latticework-sending",
      "latticework-after-composing",
    ],
    references: ["latticework"],
    loads: [many],
    targets: [
      {
        name: "compose",
        says: "calls/s of a handler that awaits another, beside the plain call",
        measured: "callsPerS",
        of: ["latticework-composing", many],
        to: ["latticework", many],
        atLeast: 0.3,
      },
      {
        name: "send",
        says: "calls/s of a handler that sends one call, beside the plain call",
        measured: "callsPerS",
        of: ["latticework-sending", many],
        to: ["latticework", many],
        atLeast: 0.2,
      },
      {
        name: "after",
        says: "calls/s on keys that have called others before, beside keys that have not",
        measured: "callsPerS",
        of: ["latticework-after-composing", many],
        to: ["latticework", many],
        atLeast: 0.9,
      },
    ],
  },
  {
    name: "young",
    title: "W1 on 3 new nodes, and on new keys, called by a client that is warm",
    subjects: ["latticework-replicated"],
    references: [],
    loads: [firstSecond, laterSecond, newKeys, saturating],
    targets: [
      {
        name: "first-second",
        says: "calls/s of new nodes, beside the same nodes 20 s later",
        measured: "callsPerS",
        of: ["latticework-replicated", firstSecond],
        to: ["latticework-replicated", laterSecond],
        atLeast: 0.6,
      },
      {
        name: "births",
        says: "first calls of new keys per second, beside calls of known keys",
        measured: "callsPerS",
        of: ["latticework-replicated", newKeys],
        to: ["latticework-replicated", saturating],
        atLeast: 0.7,
      },
    ],
  },
  {
    name: "read",
    title: "A query that returns 1 KiB, 1 node",
    subjects: ["latticework-reading", "redis-read"],
    references: ["redis-read"],
    loads: [many],
    targets: [
      {
        name: "read",
        says: "calls/s beside GET and JSON.parse with Redis",
        measured: "callsPerS",
        of: ["latticework-reading", many],
        to: ["redis-read", many],
        atLeast: 1,
      },
    ],
  },
  {
    name: "http",
    title: "W1 by HTTP, beside an answer of node:http that does nothing",
    subjects: ["latticework-by-http", "bare-http"],
    references: ["bare-http"],
    loads: [many],
    targets: [
      {
        name: "http",
        says: "calls/s beside bare answers",
        measured: "callsPerS",
        of: ["latticework-by-http", many],
        to: ["bare-http", many],
        atLeast: 0.5,
      },
    ],
  },
  {
    name: "identity",
    title: "W1 and watches at a node that knows its clients and judges them by their grants",
    subjects: [
      "latticework-with-auth",
      "latticework",
      "latticework-watched-with-auth",
      "latticework-watched",
    ],
    references: ["latticework", "latticework-watched"],
    loads: [many],
    targets: [
      {
        name: "identity",
        says: "calls/s beside a node without authentication",
        measured: "callsPerS",
        of: ["latticework-with-auth", many],
        to: ["latticework", many],
        atLeast: 0.95,
      },
      {
        name: "identity",
        says: "changes that a watcher sees per second, beside a node without authentication",
        measured: "callsPerS",
        of: ["latticework-watched-with-auth", many],
        to: ["latticework-watched", many],
        atLeast: 0.95,
      },
    ],
  },
  {
    name: "hot",
    title: "10 callers of one key, 1 node",
    subjects: ["latticework", "redis-compare-and-set", "redis-get-set"],
    references: ["redis-compare-and-set", "redis-get-set"],
    loads: [oneKey],
    targets: [
      {
        name: "hot",
        says: "updates lost",
        measured: "lost",
        of: ["latticework", oneKey],
        atMost: 0,
      },
      {
        name: "hot",
        says: "calls/s beside WATCH, GET and SET of Redis, repeated until it succeeds",
        measured: "callsPerS",
        of: ["latticework", oneKey],
        to: ["redis-compare-and-set", oneKey],
        atLeast: 10,
      },
    ],
  },
  {
    name: "many-keys",
    title: "A million keys instead of ten, 1 node",
    subjects: ["latticework"],
    references: [],
    loads: [fewKeys, millionKeys],
    targets: [
      {
        name: "many-keys",
        says: "processor time of the node per call, beside that with ten keys",
        measured: "serverUsPerCall",
        of: ["latticework", millionKeys],
        to: ["latticework", fewKeys],
        atMost: 1.5,
      },
    ],
  },
  {
    name: "memory",
    title: "What a counter takes that nobody calls, 1 node",
    subjects: ["latticework-resting"],
    references: [],
    loads: [weighed],
    targets: [
      {
        name: "memory",
        says: "bytes of an idle counter beyond key and value",
        measured: "bytesPerKey",
        of: ["latticework-resting", weighed],
        atMost: 400,
      },
    ],
  },
  {
    name: taskStepsName,
    title: "Steps of tasks that have 20 each, beside W1, 3 nodes",
    subjects: ["latticework-stepping", "latticework-replicated"],
    references: ["latticework-replicated"],
    loads: [counted],
    targets: [
      {
        name: taskStepsName,
        says: "steps/s beside plain calls",
        measured: "callsPerS",
        of: ["latticework-stepping", counted],
        to: ["latticework-replicated", counted],
        atLeast: 0.33,
      },
    ],
  },
  {
    name: "stream",
    title: "Messages of a Redis stream that take effect, beside W1, on 1 and 3 nodes",
    subjects: [
      "latticework-stream",
      "latticework",
      "latticework-replicated-stream",
      "latticework-replicated",
    ],
    references: ["latticework", "latticework-replicated"],
    loads: [counted],
    targets: (["latticework", "latticework-replicated"] as const).map((plain) => ({
      name: "stream",
      says: `messages/s beside plain calls, on ${plain === "latticework" ? "1 node" : "3 nodes"}`,
      measured: "callsPerS",
      of: [`${plain}-stream`, counted],
      to: [plain, counted],
      atLeast: 0.5,
    })),
  },
  bankBench,
  tpccBench,
  {
    name: "transfers",
    title: "Transfers among 100,000 accounts, by one tag and by sends, 3 nodes",
    subjects: ["latticework-bank-by-transact", "latticework-bank-by-send", "redis-bank"],
    references: ["redis-bank"],
    loads: ["uniform", "zipf"].map((operation) => closed(256, { operation, callCount: roundSize })),
    targets: [],
  },
  {
    name: "task-memory",
    title: "What a key with one sleeping task takes, 1 node",
    subjects: ["latticework-sleeping"],
    references: [],
    loads: sleepers,
    targets: sleepers.map((load) => ({
      name: "task-memory",
      says: `bytes of a key with a sleeping task, among ${load.callCount.toLocaleString("en-US")}`,
      measured: "bytesPerKey",
      of: ["latticework-sleeping", load],
      atMost: 2_048,
    })),
  },
  taskListBench,
  tablesBench,
  wordsBench,
  signInBench,
  cartsBench,
  storedKeysBench,
  bulkBench,
  idleBench,
  residentBench,
  everydayBench,
  liveListsBench,
  coldKeysBench,
  bucketBench,
  realworldBench,
  routesBench,
  ...scaleOutBenches,
  {
    name: "processes",
    title: "Handlers that compute for 50 µs, on 2 nodes instead of 1",
    subjects: ["latticework-pricing-on-two", "latticework-pricing"],
    references: ["latticework-pricing"],
    loads: [many],
    targets: [
      {
        name: "processes",
        says: "calls/s of 2 nodes, beside 1",
        measured: "callsPerS",
        of: ["latticework-pricing-on-two", many],
        to: ["latticework-pricing", many],
        atLeast: 1.5,
        // Both nodes and the client.
        coresMin: 3,
      },
    ],
  },
  {
    name: "failover",
    title: "The node that leads a key is killed, 3 nodes",
    subjects: ["latticework-replicated"],
    references: [],
    loads: [throughKill],
    targets: [
      {
        name: "failover",
        says: "µs until a call succeeds again",
        measured: "maxUs",
        of: ["latticework-replicated", throughKill],
        atMost: 50_000,
      },
    ],
  },
];
