/** Every subject by its name; loaded only in the processes that run it. */
import type { Copies } from "../cluster/copies.ts";
import {
  layoutNames,
  layouts,
  sides,
  type LayoutName,
  type Side,
} from "../cluster/scale-out/layouts.ts";
import type { Subject } from "./subject.ts";
import type { Version } from "./versions.ts";

const product = () => import("../cluster/latticework.ts");
const weighed = () => import("../cluster/weighed.ts");
const tasks = () => import("../cluster/tasks.ts");
const copies = async (options: Copies) => (await import("../cluster/copies.ts")).copies(options);
const stream = () => import("../cluster/stream.ts");
const transfers = () => import("../cluster/transfers.ts");
const flights = async (nodeCount: number, partitions?: 1) =>
  (await import("../cluster/flights.ts")).flights(nodeCount, partitions);
const flow = () => import("../cluster/flow.ts");
const busy = async (work: "calls" | "pages") => (await import("../cluster/busy.ts")).busyWith(work);
const sites = () => import("../cluster/realworld/sites.ts");
const orders = () => import("../cluster/realworld/orders.ts");
const carts = () => import("../cluster/carts/on-latticework.ts");
const bank = (nodeCount: number, partitions?: 1) => async (_file: string, smoke: boolean) =>
  (await import("../cluster/bank/on-latticework.ts")).onLatticework(nodeCount, smoke, partitions);
const bankOnPostgres = (standbyCount: number) => async (_file: string, smoke: boolean) =>
  (await import("../cluster/bank/on-postgres.ts")).onPostgres(standbyCount, smoke);
const tpcc = (nodeCount: number, partitions?: 1) => async (_file: string, smoke: boolean) =>
  (await import("../cluster/tpcc/on-latticework.ts")).onLatticework(nodeCount, smoke, partitions);
const tpccOnPostgres = (standbyCount: number) => async (_file: string, smoke: boolean) =>
  (await import("../cluster/tpcc/on-postgres.ts")).onPostgres(standbyCount, smoke);
const users = (count: number) => async (_file: string, smoke: boolean) =>
  (await import("../cluster/sign-in.ts")).withUsers(smoke ? 100 : count);
const restate = () => import("../peers/restate.ts");
const redis = () => import("../peers/redis.ts");

type Row = readonly [
  serverCount: number,
  load: (file: string, smoke: boolean) => Promise<Subject>,
  version?: Version | undefined,
];

const scaleOut = Object.fromEntries(
  layoutNames.flatMap((name) =>
    sides.map((side): [string, Row] => {
      const layout = layouts[name];
      const load: Row[1] = async (_file, smoke) =>
        (await import("../cluster/scale-out/nodes.ts")).nodesOf(layout, side, smoke);
      const version = side === "tree" || side === "baseline" ? side : undefined;
      return [`${side}-${name}`, [layout.nodeCount, load, version]];
    }),
  ),
) as Record<`${Side}-${LayoutName}`, Row>;

const composing = async (nodeCount: 1 | 3) =>
  (await import("../cluster/composing.ts")).composing(nodeCount);

const everyday = async () => (await import("../cluster/everyday/shop.ts")).shop;

export const isScaleOut = (name: string): boolean => name in scaleOut;

/** How many server processes each has: none where all runs inside the load generator. */
const subjects = {
  latticework: [1, async () => (await product()).latticework],
  "latticework-composing": [1, async () => (await product()).composing],
  "latticework-sending": [1, async () => (await product()).sending],
  "sending-without-specimens": [1, async () => (await product()).sending, "without-specimens"],
  "latticework-after-composing": [1, async () => (await product()).afterComposing],
  "latticework-with-auth": [1, async () => (await product()).withAuth],
  "latticework-watched": [1, async () => (await product()).watched],
  "latticework-watched-with-auth": [1, async () => (await product()).watchedWithAuth],
  "latticework-by-http": [1, async () => (await product()).byHttp],
  "latticework-reading": [1, async () => (await product()).reading],
  "latticework-pricing": [1, async () => (await product()).pricing],
  "latticework-pricing-on-two": [2, async () => (await product()).pricingOnTwo],
  "latticework-replicated": [3, async () => (await product()).replicated],
  "latticework-logged": [3, async () => (await product()).logged],
  "latticework-durable": [3, async () => (await product()).durable],
  "latticework-replicated-composing": [3, async () => (await product()).replicatedComposing],
  "latticework-stepping": [3, async () => (await tasks()).stepping(3)],
  "latticework-listing": [1, async () => (await tasks()).listing],
  "latticework-sleeping": [1, async () => (await weighed()).sleepers],
  "latticework-resting": [1, async () => (await weighed()).counters],
  "latticework-stream": [1, async () => (await stream()).streaming(1)],
  "latticework-replicated-stream": [3, async () => (await stream()).streaming(3)],
  "latticework-bank-by-transact": [3, async () => (await transfers()).bank("transact")],
  "latticework-bank-by-send": [3, async () => (await transfers()).bank("send")],
  "bank-on-one": [1, bank(1)],
  "bank-on-three": [3, bank(3)],
  "bank-one-partition": [3, bank(3, 1)],
  "bank-postgres": [1, bankOnPostgres(0)],
  "bank-postgres-standbys": [1, bankOnPostgres(2)],
  "tpcc-on-one": [1, tpcc(1)],
  "tpcc-on-three": [3, tpcc(3)],
  "tpcc-one-partition": [3, tpcc(3, 1)],
  "tpcc-postgres": [1, tpccOnPostgres(0)],
  "tpcc-postgres-standbys": [1, tpccOnPostgres(2)],
  "flights-on-one": [1, () => flights(1)],
  "flights-on-three": [3, () => flights(3)],
  "flights-one-partition": [3, () => flights(3, 1)],
  // These nodes are replaced before each pass.
  "flights-on-three-new": [3, () => flights(3)],
  "latticework-in-process": [0, async () => (await product()).inOneProcess],
  "latticework-by-undici": [1, async () => (await product()).byUndici],
  "one-logged": [1, async () => (await product()).oneLogged],
  "one-with-bucket": [1, async () => (await product()).oneWithBucket],
  "one-with-cold-keys": [1, async () => (await product()).oneWithColdKeys],
  "one-durable": [1, async () => (await product()).oneDurable],
  "one-durable-by-undici": [1, async () => (await product()).oneDurableByUndici],
  "one-durable-stepping": [1, async () => (await tasks()).steppingOnDisk],
  flow: [3, async () => (await flow()).flowing({ hasDisks: false })],
  "flow-logged": [3, async () => (await flow()).flowing({ hasDisks: true })],
  "one-busy": [1, () => busy("calls")],
  "three-busy": [3, () => busy("calls")],
  "one-paging": [1, () => busy("pages")],
  tables: [3, async () => (await import("../cluster/tables.ts")).tables],
  bulk: [3, async () => (await import("../cluster/bulk/links.ts")).links],
  words: [1, async () => (await import("../cluster/words.ts")).searchedByWords],
  "users-1000": [3, users(1_000)],
  "users-100000": [3, users(100_000)],
  "tree-users": [3, users(1_000), "tree"],
  "baseline-users": [3, users(1_000), "baseline"],
  tracker: [3, async () => (await import("../cluster/live-lists/tracker.ts")).tracker],
  realworld: [1, async () => (await sites()).onLatticework],
  "realworld-postgres": [1, async () => (await sites()).onPostgres],
  ...scaleOut,
  orders: [1, async () => (await orders()).orders],
  "new-orders": [1, async () => (await orders()).newOrders],
  carts: [1, async () => (await carts()).byClient],
  "carts-by-http": [1, async () => (await carts()).byHttp],
  "carts-in-redis": [1, async () => (await import("../cluster/carts/on-redis.ts")).inRedis],
  "one-node": [1, () => copies({ nodeCount: 1 })],
  "three-nodes": [3, () => copies({ nodeCount: 3 })],
  "three-nodes-128": [3, () => copies({ nodeCount: 3, partitions: 128 })],
  "three-nodes-baseline": [3, () => copies({ nodeCount: 3 }), "baseline"],
  "one-node-baseline": [1, () => copies({ nodeCount: 1 }), "baseline"],
  "latticework-replicated-128": [3, async () => (await product()).replicated128],
  tree: [1, async () => (await product()).latticework, "tree"],
  baseline: [1, async () => (await product()).latticework, "baseline"],
  "tree-sending": [1, async () => (await product()).sending, "tree"],
  "baseline-sending": [1, async () => (await product()).sending, "baseline"],
  "tree-replicated": [3, async () => (await product()).replicated, "tree"],
  "baseline-replicated": [3, async () => (await product()).replicated, "baseline"],
  "tree-flights": [3, () => flights(3), "tree"],
  "baseline-flights": [3, () => flights(3), "baseline"],
  "tree-flights-on-one": [1, () => flights(1), "tree"],
  "baseline-flights-on-one": [1, () => flights(1), "baseline"],
  "tree-flights-new": [3, () => flights(3), "tree"],
  "baseline-flights-new": [3, () => flights(3), "baseline"],
  "tree-stepping": [1, async () => (await tasks()).stepping(1), "tree"],
  "baseline-stepping": [1, async () => (await tasks()).stepping(1), "baseline"],
  "tree-replicated-stepping": [3, async () => (await tasks()).stepping(3), "tree"],
  "baseline-replicated-stepping": [3, async () => (await tasks()).stepping(3), "baseline"],
  "tree-composing": [1, () => composing(1), "tree"],
  "baseline-composing": [1, () => composing(1), "baseline"],
  "tree-replicated-composing": [3, () => composing(3), "tree"],
  "baseline-replicated-composing": [3, () => composing(3), "baseline"],
  everyday: [3, everyday],
  "tree-everyday": [3, everyday, "tree"],
  "baseline-everyday": [3, everyday, "baseline"],
  "own-functions": [
    1,
    async (file: string) => (await import("../cluster/own-functions.ts")).ownFunctions(file),
  ],
  "raw-echo": [1, async () => (await import("../reference/raw-echo.ts")).rawEcho],
  "batched-counter": [
    1,
    async () => (await import("../reference/batched-counter.ts")).batchedCounter,
  ],
  "bare-http": [1, async () => (await import("../reference/bare-http.ts")).bareHttp],
  relay: [3, async () => (await import("../reference/relay.ts")).relay],
  "flights-floor": [3, async () => (await import("../reference/floor/subject.ts")).floor],
  "in-process": [0, async () => (await import("../reference/in-process.ts")).inProcess],
  redis: [1, async () => (await redis()).redis],
  "redis-replicated": [3, async () => (await redis()).redisReplicated],
  "redis-durable": [3, async () => (await redis()).redisDurable],
  "redis-bank": [3, async () => (await redis()).redisBank],
  "flights-on-redis": [3, async () => (await redis()).redisFlights],
  "redis-read": [1, async () => (await redis()).redisRead],
  "redis-get-set": [1, async () => (await redis()).redisGetSet],
  "redis-compare-and-set": [1, async () => (await redis()).redisCompareAndSet],
  "redis-function": [1, async () => (await redis()).redisFunction({ isDurable: false })],
  "redis-function-durable": [1, async () => (await redis()).redisFunction({ isDurable: true })],
  restate: [1, async () => (await restate()).restate],
  "restate-stepping": [1, async () => (await restate()).restateStepping],
  "durable-objects": [1, async () => (await import("../peers/durable-objects.ts")).durableObjects],
  moleculer: [1, async () => (await import("../peers/moleculer.ts")).moleculer],
} as const satisfies Readonly<Record<string, Row>>;

export type SubjectName = keyof typeof subjects;

export function serverCountOf(name: SubjectName): number {
  return subjects[name][0];
}

/** The version that a subject runs, if it is one side of a comparison with a commit. */
export function versionOf(name: SubjectName): Version | undefined {
  const row: Row = subjects[name];
  return row[2];
}

/** @param functionsFile of a user, for the subject that measures one */
export function loadSubject(
  name: SubjectName,
  functionsFile = "",
  smoke = false,
): Promise<Subject> {
  return subjects[name][1](functionsFile, smoke);
}
