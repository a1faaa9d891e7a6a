/**
 * `follow`: numbered events of many sources go through two stages of `on`, while one real node after the
 * other is killed. Each stage counts them by source, and notes those that are not the next in line. One
 * client reads throughout; another reads a little, is away for the kills, and goes on behind its cursor.
 */
import { connect } from "latticework/client";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import { collect } from "../../support/collect.ts";
import type { Functions } from "../support/shipments/functions.ts";
import { atLeast, exactly, none, type Figure } from "../proof.ts";
import {
  forEach,
  killAndRestart,
  shippingProof,
  type Shipping,
} from "../support/shipments/shipping.ts";
import { targets } from "../targets.ts";

async function run(shipping: Shipping) {
  const { client, cluster, smoke } = shipping;
  const { events, sources, kills } = smoke
    ? { events: 1_200, sources: 40, kills: 1 }
    : targets.follow;
  const each = events / sources;
  const scanner = (n: number) => client.get("scanner", String(n % sources));
  const readAnew = async (after: string | undefined, count: number) => {
    await using reader = await connect<Functions>({ nodes: cluster.addresses });
    return await collect(reader.get("scanner", "1").events({ after }), count);
  };
  const staying = collect(scanner(0).events(), each);
  const startedAt = performance.now();
  const share = events / (kills + 1);
  await forEach(share, (n) => scanner(n).scan());
  const early = await readAnew(undefined, 3);
  for (let kill = 0; kill < kills; kill++) {
    await forEach(share, async (n) => {
      await Promise.all([scanner(n).scan(), n === share / 2 && killAndRestart(shipping, kill)]);
    });
  }
  const stages = () => Promise.all([stageOf(shipping, "sorter"), stageOf(shipping, "truck")]);
  await until("all events have arrived", patienceMs, async () => {
    if ((await cluster.statuses()).some(({ outboxDepth }) => outboxDepth > 0)) return false;
    return (await stages()).every(({ count }) => count >= events);
  });
  const seconds = Math.round((performance.now() - startedAt) / 1_000);
  const late = await readAnew(early.at(-1)!.cursor, each - early.length);
  const misread = (all: typeof late): number =>
    all.filter(({ type, data }, at) => type !== "scanned" || data[1] !== at + 1).length;
  const statuses = await cluster.statuses();
  const repeated = statuses.reduce((sum, { counters }) => sum + counters.outboxRedelivered, 0);
  return {
    counts: { events, sources, kills, seconds },
    figures: [
      ...(await stages()).flatMap(({ name, count, misplaced }): Figure[] => [
        exactly(`events that took effect in ${name}`, count, events),
        none("of them twice or out of order", misplaced),
      ]),
      none("gaps and repetitions for the client that stayed", misread(await staying)),
      none("the same for the one that was away", misread([...early, ...late])),
      // A smoke may be lucky.
      atLeast("deliveries that a kill made uncertain", repeated, smoke ? 0 : 1),
    ],
  };
}

async function stageOf({ client }: Shipping, name: "sorter" | "truck") {
  const keys = await collect(client.keys(name));
  const all = await Promise.all(keys.map((key) => client.get(name, key).read()));
  const count = all.flatMap(({ counts }) => counts).reduce((sum, own) => sum + own, 0);
  return { name, count, misplaced: all.reduce((sum, { misplaced }) => sum + misplaced, 0) };
}

export const proof = shippingProof({
  control: "a source passes its seventh event on twice",
  fault: [
    "src/features/events/delivery.ts",
    "feed.move(follower, { next, after: name });",
    "if (next === 7) this.#pass(recipients.get(name)!, event, next);",
  ],
  run,
});
