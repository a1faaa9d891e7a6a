/** What a reload does to stored state, which is found by the names of functions and fields. */
import type { Functions } from "latticework";

/** One sentence for each function that has lost a field; none if all state is still in use. */
export function stateChanges(before: Functions, after: Functions): readonly string[] {
  return Object.entries(before).flatMap(([name, { state }]) => {
    const next = Object.hasOwn(after, name) ? after[name] : undefined;
    const fields = Object.keys(state);
    const nextFields = Object.keys(next?.state ?? {});
    const gone = fields.filter((field) => !nextFields.includes(field));
    if (gone.length === 0) return [];
    if (next === undefined) return `${name} is gone: its keys are hidden until you define it again`;
    const named = (some: readonly string[]): string =>
      some.map((field) => `${name}.state.${field}`).join(", ");
    const added = nextFields.filter((field) => !fields.includes(field));
    const hidden = `the data in ${named(gone)} is hidden until you define it again`;
    if (added.length === 0) return hidden;
    return `${hidden}; ${named(added)} ${added.length === 1 ? "starts" : "start"} empty`;
  });
}
