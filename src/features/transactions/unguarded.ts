/** Tells a developer of a transaction that acts on a search while it holds no key. */
import type { Runtime } from "../../runtime/feature.ts";
import type { RegisteredOperation } from "../../runtime/registry/registry.ts";
import type { Turn } from "../../runtime/turns/turn.ts";

const warned = new WeakSet<RegisteredOperation>();

/** Warns once for each handler, on a node that shows its errors, as under `latticework dev`. */
export function warnOfUnguarded(
  { operation }: Turn,
  { settings, platform }: Runtime,
  searched: string,
): void {
  if (!settings.exposeErrors || warned.has(operation)) return;
  warned.add(operation);
  platform.logger.warn(
    `${operation.function.name}.${operation.name} searches ${searched} and then writes, but holds no key while ` +
      "it searches. A search locks nothing, so two such transactions can act on the same result. If the " +
      "write depends on it, guard the rule with a key: call that key before the search",
  );
}
