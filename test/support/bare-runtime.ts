/** Turns with the hooks of all features, but without a cluster around them: no commit is announced. */
import { allFeatures } from "../../src/node/features.ts";
import { AddressCache } from "../../src/runtime/calls/address-cache.ts";
import { Defects } from "../../src/runtime/diagnostics/defects.ts";
import type { Feature, Runtime } from "../../src/runtime/feature.ts";
import { HookLists, type Hooks } from "../../src/runtime/hooks.ts";
import { Scheduler } from "../../src/runtime/scheduler/scheduler.ts";
import { clusterMs, type TurnServices } from "../../src/runtime/turns/turn-services.ts";
import { Turns } from "../../src/runtime/turns/turns.ts";

export function bareRuntime(
  services: TurnServices,
  more: Partial<Runtime> = {},
  list = allFeatures,
): Runtime {
  const { clock, timers, logger } = services.platform;
  const hooks = new HookLists();
  const features = new Map<Feature, Hooks>();
  const clusterNow = more.clusterNow ?? (() => clusterMs(services));
  const runtime = {
    ...services,
    clusterNow,
    isHeld: () => false,
    expiryNow: clusterNow,
    boot: 1,
    buggify: {},
    routes: { partitionCount: 0 },
    scheduler: new Scheduler(timers, clusterNow),
    turns: new Turns(services, hooks),
    operations: hooks.operations,
    addresses: new AddressCache(64),
    defects: new Defects(clock, logger),
    partitions: {
      held: () => [],
      replica: () => undefined,
      partitionOf: () => 0,
      isPrimary: () => false,
      budget: { total: () => 0, lendTo: () => undefined },
    },
    outbox: { heapBytes: 0 },
    memory: { fullOwner: () => undefined, isTight: () => false, level: "ample" },
    use: (feature: Feature) => features.get(feature),
    ...more,
  } as unknown as Runtime;
  for (const feature of list) {
    features.set(feature, feature(runtime, {}));
    hooks.add(features.get(feature)!);
  }
  return runtime;
}
