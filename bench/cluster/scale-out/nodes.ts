/** Nodes that each serve the RealWorld example and counters, and a client that loads them evenly. */
import { setTimeout as pause } from "node:timers/promises";
import { connect, type Client } from "latticework/client";
import { until } from "../../../scripts/cluster/until.ts";
import { eachIndex } from "../../lib/each-index.ts";
import { keyCount, keyOf } from "../../lib/load.ts";
import { ownFolder } from "../../lib/own-folder.ts";
import { startNode } from "../../lib/start-node.ts";
import type { Caller, Subject } from "../../lib/subject.ts";
import { functionsWith, type Functions } from "../functions.ts";
import { drawing } from "../realworld/data.ts";
import { fillSite } from "../realworld/fill-site.ts";
import { originOf, siteFunctions } from "../realworld/serve-api.ts";
import { visitors } from "../realworld/visitors.ts";
import type { Layout, Side } from "./layouts.ts";

type SiteClient = Client<Functions & typeof siteFunctions>;

/** The share of RealWorld's data, and the counters, that are written before any load. */
const fullSize = { dataShare: 0.1, counterCount: keyCount };
const smokeSize = { dataShare: 0.01, counterCount: 0 };
type Size = typeof fullSize;

const timeoutMs = 120_000;
/** A node updates its indexes up to 50 ms after a write, which is part of that write's cost. */
const indexingMs = 60;
/** The last node has taken over when it leads this much of an even share of the partitions. */
const leadShareMin = 0.65;

export function nodesOf({ nodeCount, isDurable }: Layout, side: Side, smoke: boolean): Subject {
  const isLinked = side !== "unlinked" && nodeCount > 1;
  const size = smoke ? smokeSize : fullSize;
  return {
    async serve(earlier) {
      const majority = isLinked ? 2 : 1;
      const node = await startNode({
        // The ids decide which node leads what, so they are the same in every run.
        nodeId: `n${earlier.length}`,
        functions: { ...siteFunctions, ...functionsWith(isDurable ? "durable" : majority) },
        listen: { port: 0 },
        join: isLinked ? earlier.map((both) => addressesOf(both).node) : [],
        logger: "error",
        ...(isDurable && { dataDir: ownFolder(), acks: "durable" }),
      });
      if (isLinked && earlier.length === nodeCount - 1) {
        await until("the partitions are spread", timeoutMs, () => {
          const { members, primaries, partitionCount, underReplicated } = node.status();
          const leadsEnough = primaries.length >= (leadShareMin * partitionCount) / nodeCount;
          return members.length === nodeCount && underReplicated.length === 0 && leadsEnough;
        });
      }
      return `${node.address} ${originOf(node)}`;
    },
    async connect(servers) {
      const addresses = servers.map(addressesOf);
      const all = addresses.map(({ node }) => node);
      const clusters = isLinked ? [all] : all.map((node) => [node]);
      const counters = await Promise.all(clusters.map((nodes) => fill(nodes, size)));
      const draw = drawing("requests", size.dataShare);
      const sites = await Promise.all(addresses.map(({ site }) => visitors([site], draw)));
      const [mix, calls] = [inTurn(sites), inTurn(counters)];
      return { ...mix, of: (operation) => (operation === "mix" ? mix : calls) };
    },
    finish: () => pause(indexingMs),
  };
}

function addressesOf(both: string) {
  const [node = "", site = ""] = both.split(" ");
  return { node, site };
}

/** Writes the site and the counters to a cluster, and returns a caller of the counters. */
async function fill(nodes: readonly string[], { dataShare, counterCount }: Size): Promise<Caller> {
  const client: SiteClient = await connect({ nodes, timeoutMs });
  const call = (key: string) => client.get("counter", key).increment();
  await fillSite(
    { user: (id) => client.get("user", id), article: (key) => client.get("article", key) },
    dataShare,
  );
  await eachIndex(0, counterCount, (index) => call(keyOf(index)));
  return { call };
}

function inTurn(callers: readonly Caller[]): Caller {
  let count = 0;
  return { call: (key) => callers[count++ % callers.length]!.call(key) };
}
