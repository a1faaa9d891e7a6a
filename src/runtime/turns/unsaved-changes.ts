/** Fails a call whose handler has mutated a value read from its state without writing it back. */
import type { Draft } from "../../state/draft.ts";

const problem = "a value read from the state was changed but not written back";
const advice =
  "write it back, or make a copy if the change is not meant for the state, as toSorted() and structuredClone() do";

/** @throws DataError `invalid_argument` that names the field */
export function checkUnsaved({ unsaved }: Pick<Draft, "unsaved">): void {
  if (unsaved !== undefined) throw unsaved.refusal(`${problem}; ${advice}`);
}
