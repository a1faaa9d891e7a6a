/** Rule 22: the log is written in the order in which the copy changes. */
import { keepsLog } from "./lives.ts";
import type { Node, World } from "./world.ts";

/** Notes what the replay of the log gives from now on. */
export function append(world: World, node: Node): void {
  const { id, copy, unsynced, loggedPromise } = node;
  if (copy.stream >= 0) compareHistory(world, node);
  if (!keepsLog(world, id) || node.isFull) return;
  unsynced.push({ ...copy, promised: Math.max(loggedPromise, copy.stream) });
}

/** No two copies may differ at one position of one stream. */
function compareHistory(world: World, { copy }: Node): void {
  const { stream, position, commits, owners } = copy;
  const place = `${stream}.${position}`;
  // With `keepSeat` a process rewrites the owner set that it finds.
  const processes = world.bounds.rules.keepSeat === true ? [] : owners.processes;
  const content = `${Object.keys(commits).sort().join()} of ${processes.join()}`;
  const known = world.history[place];
  if (known === undefined) world.history[place] = content;
  else if (known !== content) world.fault ??= `P4 two histories at ${place}`;
}

/** Up to where its disk holds the stream that it is in; -1 for nothing. */
export function syncedPosition({ copy, disk, isFull }: Node): number {
  return !isFull && disk.stream === copy.stream ? disk.position : -1;
}

/** One `fdatasync`, of all that was appended before it. */
export function write(node: Node): void {
  node.disk = node.unsynced.at(-1) ?? node.disk;
  node.unsynced = [];
}
