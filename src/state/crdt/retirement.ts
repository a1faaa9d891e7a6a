/**
 * Removes ("retires") old writer ids from an entity. Each primary's term commits under a new writer
 * id, so a long-lived entity would accumulate them. A later term retires the ids of ended terms in
 * one of its commits, so that all owners do so at the same position in the replication stream.
 */
import type { WriterId } from "../../model/ids.ts";
import { isTermWriter } from "../../model/writer.ts";
import type { CausalVector } from "./causal-vector.ts";
import { foldRuns, type Folding } from "./counter-run.ts";
import { DictNode, type StateNode } from "./dict-node.ts";
import { LayeredMap } from "./layered-map.ts";
import type { RetireOperation } from "../operation.ts";
import type { CopyOnWriteToken } from "./copy-on-write.ts";

/**
 * By default, the writer ids of past primary terms are removed (retired) from an entity's version
 * vector once it has this many of them.
 */
export const retireAtDefault = 32;

/**
 * Returns the operation that removes the writer ids of past primary terms from a version vector.
 * Returns `undefined` if there are fewer than `retireAt` of them, removal is disabled, or `writer`
 * is writing without a majority.
 */
export function retirementBy(
  writer: WriterId,
  context: CausalVector,
  retireAt: number,
): RetireOperation | undefined {
  if (!isTermWriter(writer) || context.past?.stays === true) return undefined;
  const writers: WriterId[] = [];
  const { pairs } = context;
  for (let index = 0; index < pairs.length; index += 2) {
    const other = pairs[index]!;
    if (other !== writer && isTermWriter(other)) writers.push(other);
  }
  return writers.length < Math.max(1, retireAt) ? undefined : { type: "retire", writers };
}

/**
 * Folds the counter totals of writers that are being removed from the version vector into the
 * current writer's total. Applies to all counters at and below `node`.
 * @param token the copy-on-write owner of any map nodes that are created
 * @returns the node itself if there is nothing to fold, `undefined` if nothing is left
 */
export function foldNode(
  node: StateNode,
  folding: Folding,
  token: CopyOnWriteToken,
): StateNode | undefined {
  if (node.type === "cell" || node.type === "table") return node;
  if (node.type === "counter") return foldRuns(node, folding);
  const children = new Map<string, StateNode>();
  let isSame = true;
  for (const [key, child] of node.children) {
    const kept = foldNode(child, folding, token);
    if (kept !== child) isSame = false;
    if (kept !== undefined) children.set(key, kept);
  }
  if (isSame) return node;
  return children.size === 0 ? undefined : new DictNode(token, new LayeredMap(children));
}
