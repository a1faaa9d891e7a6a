/** An export has all of a transaction or nothing of it, wherever its commit stood at the instant. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { LazyEntry } from "../../../src/features/backup/state-entry.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";
import { collect } from "../../support/collect.ts";
import { stall } from "./stall.ts";
import { payment, wallet } from "./wallets.ts";

for (const [step, expected] of [
  ["prepared", [10, 10]],
  ["decided", [9, 11]],
] as const) {
  test(`an export shows the instant at which a transaction was ${step}`, async () => {
    const cluster = new VirtualCluster();
    cluster.settings = { functions: { wallet }, partitionCount: 8 };
    await cluster.form(["a", "b", "c"]);
    const nodes = ["a", "b", "c"].map((host) => cluster.node(host));
    const { parts, backups } = nodes[0]!;
    const get = (key: string) => nodes[0]!.get<typeof wallet>("wallet", key);
    const primaryOf = (key: string) =>
      parts.routes.primaryOf(parts.partitions.partitionOf(`wallet/${key}`));
    await cluster.sleep(5_000);
    const to = Array.from({ length: 99 }, (_, at) => `w${at}`).find(
      (key) => primaryOf(key) !== primaryOf("from"),
    )!;
    await cluster.settled(Promise.all([get("from").add(10), get(to).add(10)]));
    await cluster.settled(stall(nodes, step, () => get("from").atomically(payment("from", to))));
    const { id, holders } = await cluster.settled(backups.takeCut());
    await cluster.settled(get("later").add(1));

    const omitted: unknown[] = [];
    const omit = (name: string): void => void omitted.push(name);
    const options = { functions: undefined, after: "", form: "values", cut: id, omit } as const;
    const balances: Record<string, unknown> = {};
    // In one of the two orders, the root has been read before it is asked.
    for (const partition of [...holders.keys(), ...[...holders.keys()].reverse()]) {
      const holder = nodes.find((node) => node.status().node === holders[partition])!;
      const slices = await cluster.settled(collect(holder.readPartition(partition, options)));
      for (const { key, state } of slices.flat() as LazyEntry[]) balances[key] = state["balance"];
    }
    assert.deepEqual(balances, { from: expected[0], [to]: expected[1] });
    assert.deepEqual(omitted, []);
    await cluster.end();
  });
}
