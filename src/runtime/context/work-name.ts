/** The name under which the calls and the journal of a handler are recorded (`work.ts`). */
import type { CallName } from "../../model/call-metadata.ts";

export type WorkName = Pick<CallName, "caller" | "number">;

export interface Work extends WorkName {
  /** Whether the work has an alias, so that its records must outlast its failure. */
  isKept: boolean;
  /** The mark that its caller id rests on, until that is known to be safe. */
  mark: (WorkName & { readonly until: number }) | undefined;
}
