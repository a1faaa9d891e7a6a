/** The calls that made the data folders beside it. */
import { patienceMs } from "../../../../scripts/cluster/patience.ts";
import { until } from "../../../../scripts/cluster/until.ts";
import type { LatticeNode } from "../../../../src/node/lattice-node.ts";
import { documentField } from "../../../../src/state/crdt/field-tag.ts";
import { keys, type Known } from "./functions.ts";

/** Leaves texts, one of them in a fresh document, followers, and an event that is still under way. */
export async function fill(nodes: readonly LatticeNode[]): Promise<void> {
  const [imaged, logged] = keys;
  await fillKey(nodes[0]!, imaged);
  for (const { parts } of nodes) {
    for (const [partition] of parts.partitions.held()) parts.partitions.writeImage(partition);
  }
  await fillKey(nodes[0]!, logged);
}

async function fillKey(node: LatticeNode, key: string): Promise<void> {
  await node.get<Known["page"]>("page", `copy of ${key}`).append({ title: "kurz", body: "größer" });
  const page = node.get<Known["page"]>("page", key);
  await page.append({ title: "a", body: "before" });
  while (!hasFreshDocument(node, key)) await page.scribble();
  await page.append({ title: "b", body: " after" });
  const fan = node.get<Known["reader"]>("reader", `fan of ${key}`);
  await fan.join(key);
  await page.remark("early");
  await until("it is heard", patienceMs, async () => (await fan.heard()) !== "");
  await page.remark("late");
}

/** Whether the history of this page has ended once, by this node's own copy. */
export function hasFreshDocument({ parts: { partitions } }: LatticeNode, key: string): boolean {
  const name = `page/${key}`;
  const entity = partitions.replica(partitions.partitionOf(name))?.glance(name);
  return entity?.contents.get(documentField) !== undefined;
}
