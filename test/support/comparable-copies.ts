import type { CopyReport, CopyWanted } from "../../scripts/cluster/reports/copy-report.ts";
import type { NodeProcess } from "../../scripts/cluster/node-process.ts";

/** By node id. */
type Copies = ReadonlyMap<string, CopyReport | undefined>;

/** A watermark that still differs then has not moved in between: the copies are shown as they are. */
const questionsMax = 5;

/**
 * What the owners hold of each entity. Nodes answer one after the other, and a watermark that moves
 * meanwhile makes equal copies look different, so those entities are asked for again.
 */
export async function comparableCopies<T extends CopyWanted>(
  nodes: readonly Pick<NodeProcess, "id" | "copies">[],
  entities: readonly T[],
  ownersOf: (entity: T) => readonly string[],
): Promise<ReadonlyMap<T, Copies>> {
  const found = new Map<T, Copies>();
  let open = entities;
  for (let asked = 0; asked < questionsMax && open.length > 0; asked++) {
    const held = new Map<string, readonly (CopyReport | undefined)[]>();
    for (const node of nodes) held.set(node.id, await node.copies(open));
    open = open.filter((entity, index) => {
      const copies = new Map(ownersOf(entity).map((id) => [id, held.get(id)?.[index]] as const));
      found.set(entity, copies);
      return new Set([...copies.values()].map((copy) => copy?.watermark)).size > 1;
    });
  }
  return found;
}
