/**
 * Measures what asynchronous callbacks allocate, by reading the heap size before and after each.
 */
import { createHook } from "node:async_hooks";
import { getHeapStatistics } from "node:v8";
import type { AllocationMeter } from "../allocation-meter.ts";

export const nodeAllocationMeter: AllocationMeter = {
  usedBytes,
  measure(currentOwner, charge) {
    let owner: ReturnType<typeof currentOwner>;
    let bytesBefore = 0;
    const after = (): void => {
      // The heap shrinks if garbage is collected during the callback.
      if (owner !== undefined) charge(owner, Math.max(0, usedBytes() - bytesBefore));
      owner = undefined;
    };
    const before = (): void => {
      // Callbacks can be nested.
      after();
      owner = currentOwner();
      if (owner !== undefined) bytesBefore = usedBytes();
    };
    const hook = createHook({ before, after }).enable();
    return () => void hook.disable();
  },
};

function usedBytes(): number {
  const heap = getHeapStatistics();
  return heap.used_heap_size + heap.external_memory;
}
