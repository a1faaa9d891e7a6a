/**
 * Builds the operation that removes the state at a path. It covers only the writes that the turn
 * has seen.
 */
import { dotsOf } from "./cell-entry.ts";
import { runsOf } from "./counter-run.ts";
import type { CausalVector } from "./causal-vector.ts";
import { isPresent, type StateNode } from "./dict-node.ts";
import type { Floor, Path, RemoveOperation } from "../operation.ts";
import type { WriterId } from "../../model/ids.ts";
import { seenByAll, type Seen } from "./seen.ts";

interface Remover {
  readonly entity: { readonly context: CausalVector };
  readonly writer: WriterId;
}

/**
 * The operation that removes `node` at `path`, or `undefined` if it is absent or only tombstones.
 */
export function removalAt(
  scope: Remover,
  path: Path,
  node: StateNode | undefined,
): RemoveOperation | undefined {
  if (node === undefined || !isPresent(node)) return undefined;
  const { context } = scope.entity;
  const known = seenByAll(context, scope.writer);
  const seen = context.hasRetired ? [...known, ...seenOfRetired(context, node)] : known;
  const floors: Floor[] = [];
  // This writer's own runs end with its delete; only those of others need floors.
  if (seen.length > 0) collectFloors(scope, path, node, floors);
  return { type: "remove", path, seen, floors };
}

/**
 * Finds the writers that still have entries under `node` but have been removed (retired) from the
 * version vector `context`. Returns the latest sequence number among each one's entries.
 */
function seenOfRetired(context: CausalVector, node: StateNode): Seen {
  const latest = new Map<WriterId, number>();
  collectRetired(context, node, latest);
  return [...latest].flat();
}

function collectRetired(
  context: CausalVector,
  node: StateNode,
  latest: Map<WriterId, number>,
): void {
  if (node.type === "counter") return;
  if (node.type === "dict") {
    for (const child of node.children.values()) collectRetired(context, child, latest);
    return;
  }
  const dots = node.type === "cell" ? dotsOf(node) : node.pages().flatMap((page) => page.writers);
  for (let index = 0; index < dots.length; index += 2) {
    const writer = dots[index]!;
    if (context.get(writer) > 0) continue;
    latest.set(writer, Math.max(dots[index + 1]!, latest.get(writer) ?? 0));
  }
}

function collectFloors(scope: Remover, path: Path, node: StateNode, floors: Floor[]): void {
  if (node.type === "cell" || node.type === "table") return;
  if (node.type === "dict") {
    for (const [key, child] of node.children) collectFloors(scope, [...path, key], child, floors);
    return;
  }
  for (const { writer, first, last, floor, total } of runsOf(node)) {
    if (writer !== scope.writer && last > floor) floors.push({ path, writer, first, total });
  }
}
