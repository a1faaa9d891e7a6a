/** A simulated cluster with a log and a view of call records, for tests of handlers that call each other. */
import type { TestContext } from "node:test";
import type { Functions } from "../../../src/definition/function-definition.ts";
import { silentLogger } from "../../../src/platform/silent-logger.ts";
import {
  SimulatedCluster,
  type SimulatedClusterOptions,
} from "../../../src/testing/simulated-cluster.ts";
import { whyBusy } from "../../../src/testing/why-busy.ts";

type Options = Partial<SimulatedClusterOptions> & { readonly ids?: readonly string[] };

export async function openStage<F extends Functions>(
  t: TestContext,
  functions: F,
  options: Options = {},
) {
  const { ids = ["a", "b", "c"], ...rest } = options;
  const warnings: string[] = [];
  const logger = {
    ...silentLogger,
    warn: (line: string) => void warnings.push(line),
    child: () => logger,
  };
  const cluster = await SimulatedCluster.create({
    functions,
    seed: 1,
    partitionCount: 16,
    logger: () => logger,
    ...rest,
  });
  t.after(() => ids.forEach((id) => cluster.crash(id)));
  const { time } = cluster;
  for (const id of ids) cluster.start(id, { join: id === "a" ? [] : ["a"] });
  do await time.sleep(ids.length === 1 ? 100 : 2_000);
  while (whyBusy(cluster.running()) !== undefined);
  const client = await time.settled(cluster.connect<F>(ids));
  const leaderOf = (name: string) =>
    cluster
      .running()
      .find(({ parts: { partitions } }) => partitions.isPrimary(partitions.partitionOf(name)))!;
  return {
    cluster,
    time,
    client,
    warnings,
    leaderOf,
    done: <T>(promise: Promise<T>) => time.settled(promise),
    /** A key of a function that a node leads, and that is not among `taken`. */
    keyOn: (id: string, functionName: string, taken: readonly string[] = []): string => {
      for (let number = 0; number < 1_000; number++) {
        const key = `k${number}`;
        if (leaderOf(`${functionName}/${key}`).identity.id === id && !taken.includes(key))
          return key;
      }
      throw new Error(`${id} leads nothing`);
    },
    /** The records of a key that have not run out. */
    recordsOf: (name: string) => {
      const { partitions, clusterNow } = leaderOf(name).parts;
      return partitions
        .replica(partitions.partitionOf(name))!
        .glance(name)!
        .dedupe.records(clusterNow());
    },
    abortedCount: () =>
      cluster.running().reduce((sum, node) => sum + node.status().counters.aborted, 0),
  };
}
