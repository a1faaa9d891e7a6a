/** A key that serves in a split may merge the commits of a fork while a transaction's change waits for it. */
import type { Turn } from "../../runtime/turns/turn.ts";

/** Keeps a turn's commit from replacing its key's document, which would drop the texts of such a merge. */
export function allowForMerges({ operation, draft }: Turn): void {
  if (operation.function.settings.whenSplit === "serve") draft!.keepsHistory = true;
}
