import type { MemoryGauge } from "../platform.ts";

/** The memory gauge of a simulated node, whose reading is set by the test. */
export class VirtualMemory implements MemoryGauge {
  used = 0;

  share(): number {
    return this.used;
  }
}
