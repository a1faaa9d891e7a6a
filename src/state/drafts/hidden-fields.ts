/** Reads and writes the hidden fields, in which an entity keeps what the runtime needs beside the user's state. */
import type { Value } from "../../model/value.ts";
import { seenInCell } from "../crdt/cell-entry.ts";
import { asCell, type StateNode } from "../crdt/dict-node.ts";
import type { Operation } from "../operation.ts";
import { removalAt } from "../crdt/removal.ts";
import type { Scope } from "./scope.ts";

/** Reads a hidden field, even if the entity has expired, but not if this turn has deleted it. */
export function hiddenField(scope: Scope, field: string): StateNode | undefined {
  return scope.isDeleted ? undefined : scope.entity.contents.get(field);
}

export function hiddenWrite(scope: Scope, field: string, value: Value): Operation {
  const seen = seenInCell(asCell(hiddenField(scope, field)), scope.writer);
  return { type: "write", path: [field], seen, value };
}

/** The field must be present. */
export function hiddenRemoval(scope: Scope, field: string): Operation {
  return removalAt(scope, [field], hiddenField(scope, field))!;
}
