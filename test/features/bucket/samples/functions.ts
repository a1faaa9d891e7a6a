/** What the sample buckets hold: every kind of state, a table, a pending send and tasks. */
import { functionsThat as kindsThat } from "../../../node/data-folders/functions.ts";
import { functionsThat as tablesThat } from "../../../node/data-folders/tables/functions.ts";
import { functionsThat as tasksThat } from "../../../node/data-folders/tasks/functions.ts";

export function functionsThat(options: { readonly isOpen: boolean }) {
  return { ...kindsThat(options), ...tablesThat(), ...tasksThat(options) };
}
