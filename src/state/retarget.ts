/** Moves operations into another commit, on another state than the one that they were made on. */
import type { CommitLike } from "./commit-like.ts";
import { seenInCell } from "./crdt/cell-entry.ts";
import { openRun } from "./crdt/counter-run.ts";
import { asCell, asCounter } from "./crdt/dict-node.ts";
import { removalAt } from "./crdt/removal.ts";
import type { EntityParts } from "./entity-parts.ts";
import type { Operation, Path } from "./operation.ts";

/**
 * Makes operations refer to what `entity` holds, in place of what they had seen.
 * @param entity `undefined` if the commit starts a new generation, and so sees nothing
 */
export function retarget(
  operations: readonly Operation[],
  { writer, sequence }: Pick<CommitLike, "writer" | "sequence">,
  entity?: Pick<EntityParts, "contents" | "context">,
): Operation[] {
  const removed = new Set<string>();
  const isRemoved = (path: Path): boolean =>
    removed.size > 0 && path.some((_, at) => removed.has(JSON.stringify(path.slice(0, at + 1))));
  return operations.flatMap((operation): Operation | readonly Operation[] => {
    if (!("path" in operation)) return operation;
    const { path } = operation;
    const node = isRemoved(path) ? undefined : entity?.contents.at(path);
    if (operation.type === "write") return { ...operation, seen: seenInCell(asCell(node), writer) };
    if (operation.type === "add")
      return { ...operation, first: openRun(asCounter(node), writer) || sequence };
    removed.add(JSON.stringify(path));
    return (entity && removalAt({ entity, writer }, path, node)) ?? [];
  });
}
