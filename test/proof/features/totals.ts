/**
 * `totals`: keys change their group, their amount, or go, while real nodes are killed and then on both
 * sides of a split. In the end a total, asked anew and watched throughout, equals what one query of each
 * key adds up to.
 */
import { isDeepStrictEqual } from "node:util";
import type { Group } from "latticework";
import { connect } from "latticework/client";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import { randomBelow } from "../../../src/model/random.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import type { Functions } from "../support/shipments/functions.ts";
import { atLeast, none } from "../proof.ts";
import {
  forEach,
  killAndRestart,
  shippingProof,
  type Shipping,
} from "../support/shipments/shipping.ts";
import { targets } from "../targets.ts";

const depots = 100;

async function run(shipping: Shipping) {
  const { client, cluster, smoke, say } = shipping;
  const count = smoke ? 3_000 : targets.totals.keys;
  const random = seededRandom(1, "totals");
  const change = (through: Shipping["client"]): Promise<void> =>
    forEach(count / 10, () => {
      const parcel = through.get("parcel", String(randomBelow(random, count)));
      if (random() < 0.05) return parcel.scrap();
      return parcel.pack([randomBelow(random, depots), 0.25 + randomBelow(random, 99)]);
    });
  const total = () => client.total("parcel", { by: "depot", sum: "weight" });
  await forEach(count, (n) => client.get("parcel", String(n)).pack([n % depots, 1]));
  let watched: readonly Group<number>[] = [];
  void (async () => {
    for await (const { groups } of total().watch()) watched = groups;
  })();
  const kills = smoke ? 1 : 3;
  for (let kill = 0; kill < kills; kill++) {
    await Promise.all([change(client), killAndRestart(shipping, kill)]);
  }
  await using few = await connect<Functions>({ nodes: [cluster.addresses[0]!], direct: false });
  await using many = await connect<Functions>({ nodes: [cluster.addresses[1]!], direct: false });
  cluster.network.split([[0], [1, 2]], "reset");
  await Promise.all([change(few), change(many)]);
  cluster.network.heal();
  await cluster.atRest(patienceMs);
  say("the split has healed");
  await total();
  await change(client);
  const plain = await countPlainly(shipping, count);
  const asked = await total();
  await until("the watcher has caught up", patienceMs, async () =>
    isDeepStrictEqual(watched, (await total()).groups),
  );
  const differing = (groups: readonly Group<number>[]): number =>
    plain.filter((group, at) => !isDeepStrictEqual(group, groups[at])).length;
  const merged = (await cluster.statuses()).map(({ counters }) => counters.forksMerged);
  return {
    counts: { "keys written": count, "keys left": asked.count, sum: asked.sum, kills },
    figures: [
      atLeast("commits of the smaller side that were merged", Math.max(...merged), 1),
      none("groups that differ from the plain count", differing(asked.groups)),
      none("the same as watched", differing(watched)),
    ],
  };
}

async function countPlainly({ client }: Shipping, count: number): Promise<Group<number>[]> {
  const groups = Array.from({ length: depots }, (_, value) => ({ value, count: 0, sum: 0 }));
  await forEach(count, async (n) => {
    const [depot, weight] = await client.get("parcel", String(n)).read();
    if (weight > 0) groups[depot]!.count += 1;
    groups[depot]!.sum += weight;
  });
  return groups;
}

export const proof = shippingProof({
  control: "the old amount of a key is not taken out of a sum",
  fault: ["src/features/search/query/view.ts", "? sign * amount", "? Math.max(0, sign) * amount"],
  proxied: true,
  run,
});
