/** Tracks the led keys that an import, restore or rewind has not finished, so that they are reported. */
import type { EntityName } from "../../model/ids.ts";
import { LedKeys } from "../../model/led-keys.ts";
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
  const led = new LedKeys<EntityName>();
  let writtenAt = -Infinity;
  return {
    onCommit: (partition, { name, isReserved }, cause) => {
      if (cause === "fork") return;
      if (isReserved) led.set(partition, name, name);
      else if (!led.delete(partition, name)) return;
      if (cause === "commit") writtenAt = clock.now();
    },
    onDormant: (partition, name, { isReserved }) => {
      if (isReserved) led.set(partition, name, name);
    },
    onPartition: (partition) => void led.take(partition),
    reports: {
      placeholders: () => {
        const examples: EntityName[] = [];
        for (const name of led.values()) if (examples.push(name) === examplesMax) break;
        return { count: led.size, examples, isProgressing: clock.now() < writtenAt + stalledMs };
      },
    },
  } satisfies Hooks;
}
