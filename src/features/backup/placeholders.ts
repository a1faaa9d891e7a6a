/** Tracks the led keys that an import, restore or rewind has not finished, so that they are reported. */
import type { EntityName, PartitionId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";

declare module "../../runtime/hooks.ts" {
  interface FeatureReports {
    placeholders(): {
      readonly count: number;
      readonly examples: readonly EntityName[];
      /** Whether any placeholder on this node was written recently. */
      readonly isProgressing: boolean;
    };
  }
}

const examplesMax = 3;
/** Writing counts as interrupted after this long without progress. */
const stalledMs = 30_000;

export function placeholderHooks({ platform: { clock } }: Runtime) {
  const led = new Map<PartitionId, Set<EntityName>>();
  let writtenAt = -Infinity;
  const add = (partition: PartitionId, name: EntityName): void => {
    led.set(partition, (led.get(partition) ?? new Set<EntityName>()).add(name));
  };
  return {
    onCommit: (partition, { name, isReserved }, cause) => {
      if (cause === "fork") return;
      if (isReserved) add(partition, name);
      else if (led.get(partition)?.delete(name) !== true) return;
      if (cause === "commit") writtenAt = clock.now();
    },
    onDormant: (partition, name, { isReserved }) => {
      if (isReserved) add(partition, name);
    },
    onPartition: (partition) => void led.delete(partition),
    reports: {
      placeholders: () => {
        const examples: EntityName[] = [];
        let count = 0;
        for (const names of led.values())
          for (const name of names) if (count++ < examplesMax) examples.push(name);
        return { count, examples, isProgressing: clock.now() < writtenAt + stalledMs };
      },
    },
  } satisfies Hooks;
}
