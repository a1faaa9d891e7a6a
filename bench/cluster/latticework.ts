/**
 * The product as a subject: functions called through the client as it ships (retry protection on)
 * with a handle per call, as users write it.
 */
import { setTimeout as pause } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { connect, type Client } from "../../src/entry/client.ts";
import type { Authenticate, Node, NodeStatus } from "../../src/entry/node.ts";
import { defaultPartitionCount, partitionOf } from "../../src/ring/partition.ts";
import { placementOf } from "../../src/ring/placement.ts";
import { eachIndex } from "../lib/each-index.ts";
import { keyCount, keyOf } from "../lib/load.ts";
import { startNode } from "../lib/start-node.ts";
import type { Caller, Subject } from "../lib/subject.ts";
import { httpCounter } from "../peers/http-client.ts";
import { httpCaller } from "../reference/bare-http.ts";
import { ownFolder } from "../lib/own-folder.ts";
import { functionsWith, profile, type Functions } from "./functions.ts";
import { watchingCaller } from "./watching-caller.ts";

type Call = (client: Client<Functions>, key: string) => Promise<unknown>;

interface Cluster {
  readonly nodeCount: number;
  /** What has a change when it is answered: so many owners, or a majority of the disks. */
  readonly acks: number | "majority" | "durable";
  /** Copies of every key. */
  readonly replicas: number;
  readonly partitions?: number;
  readonly auth?: Authenticate;
  /** Each node writes down what it holds. */
  readonly hasDisks?: boolean;
  readonly coldKeys?: true;
  /** The only node saves to a folder. */
  readonly hasBucket?: true;
}

const oneNode: Cluster = { nodeCount: 1, acks: 1, replicas: 3 };
const threeNodes: Cluster = { nodeCount: 3, acks: 2, replicas: 3 };
const threeDisks: Cluster = { ...threeNodes, hasDisks: true, acks: "majority" };
const grants = [
  { may: "call", functions: "counter" },
  { may: "watch", functions: "counter" },
] as const;
/** Judges every call by the grants of its caller. */
const guarded: Cluster = { ...oneNode, auth: () => ({ id: "ann", grants }) };
const token = "a token";
/** The keys are shared out, without copies. */
const twoNodes: Cluster = { nodeCount: 2, acks: 1, replicas: 1 };

const settlePollMs = 20;
const settleTimeoutMs = 30_000;

const increment: Call = (client, key) => client.get("counter", key).increment();
const compose: Call = (client, key) => client.get("counter", key).compose();
const send: Call = (client, key) => client.get("counter", key).send();
/** Costs the node far more than the client. */
const price: Call = (client, key) => client.get("counter", key).price();

export const latticework = subject(oneNode, increment);
export const composing = subject(oneNode, compose);
export const sending = subject(oneNode, send);
export const pricing = subject(oneNode, price);
export const pricingOnTwo = subject(twoNodes, price);
export const replicated = subject(threeNodes, increment);
export const replicated128 = subject({ ...threeNodes, partitions: 128 }, increment);
export const logged = subject(threeDisks, increment);
export const durable = subject({ ...threeDisks, acks: "durable" }, increment);
export const oneLogged = subject({ ...oneNode, hasDisks: true }, increment);
export const oneWithColdKeys = subject({ ...oneNode, hasDisks: true, coldKeys: true }, increment);
export const oneWithBucket = subject({ ...oneNode, hasBucket: true }, increment);
export const oneDurable = subject({ ...oneNode, hasDisks: true, acks: "durable" }, increment);
export const replicatedComposing = subject(threeNodes, compose);

export const withAuth: Subject = {
  ...subject(guarded, increment),
  connect: async (nodes) => callerOf(await connect<Functions>({ nodes, auth: token }), increment),
};

/** A call is over when a watcher of its key has seen the change. */
export const watched: Subject = {
  ...latticework,
  connect: async (nodes) => watchingCaller(await connect<Functions>({ nodes })),
};

export const watchedWithAuth: Subject = {
  ...withAuth,
  connect: async (nodes) => watchingCaller(await connect<Functions>({ nodes, auth: token })),
};

export const byHttp: Subject = {
  ...latticework,
  connect([address = ""]) {
    const origin = address.replace("ws:", "http:");
    return Promise.resolve(httpCaller((key) => `${origin}/fn/counter/${key}/increment`));
  },
};

/** These two are called by the same HTTP client as the other systems. */
export const byUndici: Subject = { ...latticework, connect: connectByUndici };
export const oneDurableByUndici: Subject = { ...oneDurable, connect: connectByUndici };

async function connectByUndici([address = ""]: readonly string[]): Promise<Caller> {
  return httpCounter(address.replace("ws:", "http:"), (key) => `/fn/counter/${key}/increment`);
}

/** Before every measurement all its keys compose and send. */
export const afterComposing: Subject = {
  ...latticework,
  async connect(nodes) {
    const client = await connect<Functions>({ nodes });
    const prepare = async (): Promise<void> => {
      await eachKey((key) => compose(client, key));
      await eachKey((key) => send(client, key));
    };
    return { ...callerOf(client, increment), prepare };
  },
};

export const reading: Subject = {
  ...latticework,
  async connect(nodes) {
    const client = await connect<Functions>({ nodes });
    await eachKey((key) => client.get("profiles", key).save(profile));
    return { call: (key) => client.get("profiles", key).read() };
  },
};

export const inOneProcess: Subject = {
  serve: () => Promise.reject(new Error("its node runs in the process of its caller")),
  async connect(): Promise<Caller> {
    const node = await start(oneNode, []);
    return { call: (key) => node.get("counter", key).increment() };
  },
};

function subject(cluster: Cluster, call: Call): Subject {
  let node: Node<Functions> | undefined;
  return {
    async serve(earlier) {
      node = await start(cluster, earlier);
      const { nodeCount } = cluster;
      if (nodeCount > 1 && earlier.length === nodeCount - 1) await settled(node, nodeCount);
      return node.address;
    },
    connect: async (nodes) => callerOf(await connect<Functions>({ nodes }), call),
    async finish() {
      if (call === send) while (node!.status().outboxDepth > 0) await pause(settlePollMs);
    },
    leads(key) {
      const partition = partitionOf("counter", key, cluster.partitions ?? defaultPartitionCount);
      return node?.status().primaries.some((led) => led.partition === partition) ?? false;
    },
  };
}

function start(cluster: Cluster, join: readonly string[]): Promise<Node<Functions>> {
  const { acks, replicas, partitions, auth, coldKeys, hasDisks = false } = cluster;
  return startNode({
    functions: functionsWith(acks),
    replicas,
    listen: { port: 0 },
    join,
    logger: "silent",
    // Earlier versions do not know these.
    ...(auth && { auth }),
    ...(partitions && { partitions }),
    ...(hasDisks && { dataDir: ownFolder() }),
    ...(coldKeys && { coldKeys }),
    ...(cluster.hasBucket && { bucket: pathToFileURL(ownFolder()).href }),
  });
}

function callerOf(client: Client<Functions>, call: Call): Caller {
  return {
    call: (key) => call(client, key),
    count: (key) => client.get("counter", key).value(),
    close: () => client.close(),
  };
}

function eachKey(run: (key: string) => Promise<unknown>): Promise<void> {
  return eachIndex(0, keyCount, (index) => run(keyOf(index)));
}

/** Resolves when all nodes know each other and every partition has its owners. */
export async function settled(
  node: Pick<Node<Functions>, "status">,
  count: number,
  timeoutMs = settleTimeoutMs,
): Promise<void> {
  for (let waitedMs = 0; waitedMs < timeoutMs; waitedMs += settlePollMs) {
    const status = node.status();
    const { members, underReplicated } = status;
    if (members.length === count && hasItsRole(status) && underReplicated.length === 0) return;
    await pause(settlePollMs);
  }
  throw new Error(`${count} nodes did not settle within ${timeoutMs / 1_000} s`);
}

/** A node must lead something, unless the only partition belongs to another. Then it needs a copy. */
function hasItsRole({ node, members, primaries, copies, partitionCount }: NodeStatus): boolean {
  if (partitionCount !== 1) return primaries.length > 0;
  const placed = members.map(({ id }) => ({ id, weight: 1, zone: "" }));
  const [first] = placementOf(placed, { partitionCount }).ownersOf(0);
  return first === node ? primaries.length > 0 : copies > 0;
}
