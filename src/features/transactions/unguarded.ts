/** Tells a developer of a transaction that acts on a search while it holds no key. */
import { advise } from "../../runtime/diagnostics/advice.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Turn } from "../../runtime/turns/turn.ts";

export function warnOfUnguarded({ operation }: Turn, runtime: Runtime, searched: string): void {
  advise(
    runtime,
    operation,
    () =>
      `${operation.function.name}.${operation.name} searches ${searched} and then writes, but holds no key while ` +
      "it searches. A search locks nothing, so two such transactions can act on the same result. If the " +
      "write depends on it, guard the rule with a key: call that key before the search",
  );
}
