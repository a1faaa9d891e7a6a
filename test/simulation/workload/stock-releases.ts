/**
 * Lets simulated nodes accept deploys, whose bundles are the names of editions. It knows which edition
 * each node runs, and counts how often an index that was built ahead has been used.
 */
import type { Functions } from "../../../src/definition/function-definition.ts";
import type { Running } from "../../../src/features/deploy/running-code.ts";
import { searchFeature } from "../../../src/features/search/feature.ts";
import { noop } from "../../../src/model/empty.ts";
import type { LatticeNode } from "../../../src/node/lattice-node.ts";
import { sha256 } from "../../../src/platform/node/sha256.ts";
import type { FeatureOptions } from "../../../src/runtime/feature.ts";
import type { Life } from "../../../src/testing/simulated-cluster.ts";
import { stockFunctions, type Edition } from "./stock-functions.ts";

export class StockReleases {
  /** The editions to which any node has switched, in that order. */
  readonly switches: Edition[] = [];
  readonly counts = {
    "standby indexes used": 0,
    "prepared indexes adopted": 0,
    "index tables shared": 0,
    "spare index rows dropped": 0,
  };
  readonly #own: Functions;
  readonly #editions = new WeakMap<Life, Edition>();

  /** @param own the functions with which nodes start */
  constructor(own: Functions) {
    this.#own = own;
  }

  /** Returns `undefined` for a node that has yet to learn what is deployed. */
  editionOf(life: Life): Edition | undefined {
    return this.#editions.get(life);
  }

  readonly featureOptions = (life: Life): FeatureOptions => ({
    deploy: {
      own: this.#own,
      sha256,
      remembered: undefined,
      load: (_, source) =>
        Promise.resolve({ functions: { ...this.#own, ...stockFunctions(editionIn(source)) } }),
      // A node calls this right before it switches.
      remember: ({ source }: Running) => {
        this.#editions.set(life, editionIn(source));
        this.switches.push(editionIn(source));
        return Promise.resolve();
      },
      residentBytes: () => 0,
      probation: { begin: noop, faultOf: () => undefined },
      close: noop,
    },
  });

  /** Its hooks run after those of the features, when nothing can have been built yet. */
  readonly onStart = ({ parts }: LatticeNode): void => {
    const { indexes } = parts.feature(searchFeature)!;
    const led = new Set<number>();
    let index = indexes.of("stock")!;
    parts.hooks.onPartition.push((partition, leads) => {
      const hasRows = index.isBuilt(partition) && index.rows.table.standby.countOf(partition) > 0;
      if (leads && !led.has(partition) && hasRows) this.counts["standby indexes used"] += 1;
      if (leads) led.add(partition);
      else led.delete(partition);
    });
    parts.hooks.onNode.push(({ type }) => {
      if (type !== "reloaded") return;
      const former = index;
      index = indexes.of("stock")!;
      if (index.rows.table.size === 0) return;
      this.counts[index === former ? "index tables shared" : "prepared indexes adopted"] += 1;
    });
  };
}

/** Counts the rows that a node keeps for takeovers and for other releases. */
export function spareRowCount({ parts }: LatticeNode): number {
  const { all, running } = parts.feature(searchFeature)!.indexes;
  const sizes = all.map((index) => {
    const { table } = index.rows;
    return running.includes(index) ? table.standby.size : table.size;
  });
  return sizes.reduce((sum, size) => sum + size, 0);
}

function editionIn(source: Uint8Array): Edition {
  return (new TextDecoder().decode(source) || "plain") as Edition;
}
