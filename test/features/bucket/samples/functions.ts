/** What the sample buckets hold: every kind of state, a table, a pending send and tasks. */
import { functionsThat as kindsThat } from "../../../node/data-folders/functions.ts";
import { functionsThat as tablesThat } from "../../../node/data-folders/tables/functions.ts";
import { functionsThat as tasksThat } from "../../../node/data-folders/tasks/functions.ts";

/** The cluster's secret in the samples from 0.4.0 on, whose heads hold a fingerprint of it. */
export const secret = "the-secret-of-the-sample-buckets-and-of-nothing-else";

export function functionsThat(options: { readonly isOpen: boolean }) {
  return { ...kindsThat(options), ...tablesThat(), ...tasksThat(options) };
}
