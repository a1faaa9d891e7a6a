/** One key that has been migrated, and one that has not. Never edit this, nor its folders. */
import { crdt, defineFunction } from "latticework";
import { patienceMs } from "../../../../scripts/cluster/patience.ts";
import type { LatticeNode } from "../../../../src/node/lattice-node.ts";

/** @param isOpen whether the folders are being read, which version 2 does */
export function functionsThat({ isOpen }: { readonly isOpen: boolean }) {
  const item = defineFunction({
    version: isOpen ? 2 : 1,
    state: { price: crdt.register(0) },
    migrate: isOpen ? ({ price }) => price.set(100 * price.value) : undefined,
    handlers: { raise: ({ state: { price } }, by: number) => price.set(price.value + by) },
    queries: { price: (ctx) => ctx.state.price.value },
  });
  return { item };
}

export function itemOf([node]: readonly LatticeNode[], key: string) {
  const item = node!.get<ReturnType<typeof functionsThat>["item"]>("item", key);
  return item.with({ timeoutMs: patienceMs });
}

export async function fill(nodes: readonly LatticeNode[]): Promise<void> {
  for (const key of ["migrated", "untouched"]) await itemOf(nodes, key).raise(3);
  for (const node of nodes) await node.reload(functionsThat({ isOpen: true }));
  await itemOf(nodes, "migrated").raise(1);
}
