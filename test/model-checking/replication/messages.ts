/** How processes tell each other something, and whom they reach. */
import { nodeOf, processOn, type Content, type ProcessId, type World } from "./world.ts";

/** A replica: one partition on one node of a world. */
export interface Place {
  readonly world: World;
  readonly partition: number;
  readonly node: number;
}

/** Puts a message on the link to the node of `to`, if there is a link. */
export function tell({ world, partition, node }: Place, to: ProcessId, content: Content): void {
  const target = nodeOf(to);
  if (target === node || !world.links[node]![target]! || !world.nodes[target]!.isUp) return;
  const message = { ...content, from: processOn(world, node), to };
  world.partitions[partition]!.queues[node]![target]!.push(message);
}

export function isLinked(world: World, one: number, other: number): boolean {
  return world.links[one]![other]! && world.links[other]![one]! && world.nodes[other]!.isUp;
}

/** As `one` sees it. */
export function isReachable(world: World, one: number, other: number): boolean {
  return isLinked(world, one, other) && !world.suspects[one]![other]!;
}
