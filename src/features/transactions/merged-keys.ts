/** A key that serves in a split may merge the commits of a fork while a transaction's change waits for it. */
import { noop } from "../../model/empty.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Turn } from "../../runtime/turns/turn.ts";

/**
 * Keeps a turn's commit from replacing its key's document, which would drop the texts of such a merge.
 * A turn of the node's own replaces it later, because that commits without waiting.
 */
export function allowForMerges(runtime: Runtime, { operation, draft, request }: Turn): void {
  if (operation.function.settings.whenSplit !== "serve") return;
  const compact = (): void =>
    runtime.turns.runInternal(request.address, (later) => later.compact(), noop);
  draft!.postponeCompaction = () => runtime.scheduler.defer(compact);
}
