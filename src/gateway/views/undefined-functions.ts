/** Functions whose state the cluster keeps though the nodes that lead it do not define them. */
import type { UndefinedFunctionView } from "../../views/views.ts";
import type { Survey } from "./survey.ts";

/**
 * Lists the functions that have state but no definition, summed over all nodes and sorted by name.
 */
export function undefinedFunctionsOf(health: Survey<"health">): readonly UndefinedFunctionView[] {
  const found = new Map<string, UndefinedFunctionView>();
  for (const [id, { status }] of health) {
    for (const { name, entities } of status.undefinedFunctions) {
      const { entities: before = 0, nodes: others = [] } = found.get(name) ?? {};
      found.set(name, { name, entities: before + entities, nodes: [...others, id] });
    }
  }
  return [...found.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}
