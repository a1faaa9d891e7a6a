/** Tells a developer of a watched query that reads more than it follows. */
import type { CallMetadata } from "../../model/call-metadata.ts";
import { splitEntityName } from "../../model/ids.ts";
import { entityOf } from "../../runtime/context/call-chain.ts";
import { advise } from "../../runtime/diagnostics/advice.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { unfollowed } from "./tracking/read-tags.ts";

/** Call this for each read of a key and each search. The call chain begins with the watched key. */
export function adviseOnUnfollowed(
  runtime: Runtime,
  { readTag, chain: [watched] }: Pick<CallMetadata, "readTag" | "chain">,
): void {
  if (readTag !== unfollowed || watched === undefined) return;
  const { functionName } = splitEntityName(entityOf(watched));
  if (!runtime.registry.has(functionName)) return;
  const registered = runtime.registry.find(functionName);
  if (registered.isStateless || registered.settings.watchReads !== undefined) return;
  advise(
    runtime,
    registered,
    () =>
      `A watched query of ${functionName} reads other keys or searches, but runs again only when its own key ` +
      `changes. To keep it current, give ${functionName} the option watchReads: true`,
  );
}
