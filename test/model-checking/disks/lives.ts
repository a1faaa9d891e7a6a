/** Rules 24, 25, 29 and 30: which processes are dead, and whose disk speaks for them. */
import { nodeOf, type Node, type ProcessId, type World } from "./world.ts";

/** The newest process on a node, as far as this one has heard. */
export function newestOn(node: Node, other: number): ProcessId {
  return other === nodeOf(node.id) ? node.id : node.known[other]!;
}

/** Its node says so in `hello`. */
export function keepsLog(world: World, process: ProcessId): boolean {
  return !world.bounds.withoutLog.includes(nodeOf(process));
}

/** Rule 30: it keeps a log, and is not known to write it. */
export function diskFails(world: World, node: Node, process: ProcessId): boolean {
  if (process === node.id) return node.isFull;
  return keepsLog(world, process) && node.writers[process] !== true;
}

/** Rule 8: proven by a newer process on its node, or by an operator's word. */
export function isDead(node: Node, process: ProcessId): boolean {
  const other = nodeOf(process);
  return node.forgotten[other]! >= process || newestOn(node, other) > process;
}

/** An operator has said that it is gone with its disk; or it is dead and kept no log. */
export function isForgotten(world: World, node: Node, process: ProcessId): boolean {
  if (node.forgotten[nodeOf(process)]! >= process) return true;
  return !keepsLog(world, process) && isDead(node, process);
}

/** Whether a process is another, or has the disk that the other wrote. */
export function speaksFor(world: World, process: ProcessId, other: ProcessId): boolean {
  return process === other || world.earlier[process]!.includes(other);
}

/** Dead, and so is its disk: its node is back without it, or an operator has said so. */
export function isLost(world: World, node: Node, process: ProcessId): boolean {
  if (isForgotten(world, node, process)) return true;
  const successor = newestOn(node, nodeOf(process));
  return isDead(node, process) && !speaksFor(world, successor, process);
}
