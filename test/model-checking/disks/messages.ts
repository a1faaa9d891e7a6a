/** How processes tell each other something. */
import { newestOn } from "./lives.ts";
import { nodeOf, type Content, type Node, type ProcessId, type World } from "./world.ts";

/** Puts a message on the link to the node of `to`, if there is a link. */
export function tell(world: World, from: Node, to: ProcessId, content: Content): void {
  const [source, target] = [nodeOf(from.id), nodeOf(to)];
  if (source === target || !world.links[source]![target]! || !world.nodes[target]!.isUp) return;
  world.queues[source]![target]!.push({ ...content, from: from.id, to });
}

export function greet(world: World, from: Node, to: number): void {
  const { promised: term, copy, isFull } = from;
  tell(world, from, world.nodes[to]!.id, { type: "hello", term, copy, isFull });
}

/** Whether the process that it knows on a node can be reached. */
export function isLinked(world: World, node: Node, other: number): boolean {
  const self = nodeOf(node.id);
  if (self === other) return true;
  const { id, isUp } = world.nodes[other]!;
  return world.links[self]![other]! && isUp && newestOn(node, other) === id;
}
