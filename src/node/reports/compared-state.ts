/** The form in which an operator compares the copies of a key. */
import type { Shape } from "../../definition/kinds.ts";
import type { Value } from "../../model/value.ts";
import { stateShape } from "../../state/drafts/state-shape.ts";
import type { Entity } from "../../state/entity.ts";
import { writtenOf } from "../../state/plain.ts";

/** An entity's written fields. A table has a checksum, since its size hides a changed row. */
export function comparedStateOf(entity: Entity, shape: Shape): Value {
  const state = { ...writtenOf(entity, shape) };
  for (const { name, path } of stateShape(shape).fields) {
    const node = entity.contents.get(path[0]!);
    if (node?.type === "table") state[name] = { size: node.size, checksum: node.hash };
  }
  return state;
}
