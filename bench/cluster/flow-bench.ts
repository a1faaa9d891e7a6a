/** How fast sends, events and messages of a stream arrive on three nodes, beside plain calls. */
import { atPlaces, type ClusterBench, type Place, type Target } from "../lib/cluster-bench.ts";
import { closed } from "../lib/load.ts";
import type { FlowOperation } from "./flow.ts";

/** @param keys how many keys the client calls */
const loadOf = (operation: FlowOperation, keys: number) => closed(256, { operation, keys });
const call = loadOf("call", 1);
/** Callers pause when an outbox is full, so a measurement must span several pauses. */
const send = { ...loadOf("send", 1), timeFactor: 3 };

const oneKey: Place = ["flow", call];
const plain: Place = ["latticework-replicated", closed(256)];

export const flowTargets = [
  {
    name: "pair",
    says: "sends from one key to another, beside calls of one key",
    measured: "callsPerS",
    of: ["flow", send],
    to: oneKey,
    atLeast: 0.33,
  },
  {
    name: "follower",
    says: "events from one key to one follower, beside calls of one key",
    measured: "callsPerS",
    of: ["flow", loadOf("event", 1)],
    to: oneKey,
    atLeast: 0.25,
  },
  {
    name: "fan-in",
    says: "sends from 1,000 keys to one, beside calls of one key",
    measured: "callsPerS",
    of: ["flow", loadOf("send", 1_000)],
    to: oneKey,
    atLeast: 0.33,
  },
  {
    name: "pair-logged",
    says: "sends from one key to another, beside calls of one key, both with data folders",
    measured: "callsPerS",
    of: ["flow-logged", send],
    to: ["flow-logged", call],
    atLeast: 0.2,
  },
  {
    name: "source",
    says: "messages of a Redis stream, beside calls of random keys",
    measured: "callsPerS",
    of: ["latticework-replicated-stream", closed(256, { callCount: 51_200 })],
    to: plain,
    atLeast: 0.5,
  },
  {
    name: "send-cost",
    says: "processor time of a call that sends between random keys, beside a plain call",
    measured: "serverUsPerCall",
    of: ["flow", closed(256, { operation: "random send" })],
    to: plain,
    atMost: 3,
  },
] as const satisfies readonly Target[];

export const flowBench = {
  name: "flow",
  title: "What arrives from other keys and from a stream, 3 nodes",
  ...atPlaces(flowTargets.flatMap(({ of, to }) => [of, to])),
  references: [],
  warmUpLoads: [plain[1]],
  targets: flowTargets,
} satisfies ClusterBench;
