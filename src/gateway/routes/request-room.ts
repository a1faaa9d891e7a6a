/**
 * Decides whether a node has room for one more request to its routes. Anybody can keep a request or a stream
 * open, and only the node's memory shows what the route's code holds for each.
 */
import { limits } from "../../model/limits.ts";
import { memoryShares } from "../../model/memory-shares.ts";
import type { MemoryPressureMonitor } from "../../runtime/partitions/memory-pressure-monitor.ts";

/** Routes get only a part of the calls that a node can hold. */
const waitingMax = limits.callsPerNodeMax / 2;
/** The heap that an open request takes with a watch and a plain route. */
const requestBytes = 32 * 1024;
/** The memory is measured again after this many questions. */
const questionsPerLook = 16;

export class RequestRoom {
  /** The number of requests whose routes have yet to answer. */
  waitingCount = 0;
  readonly #memory: MemoryPressureMonitor;
  /** This many requests may wait, and this many streams be open, however short of memory the node is. */
  readonly #sureCount: number;
  #streamCount = 0;
  #questionCount = 0;

  constructor(memory: MemoryPressureMonitor, heapBytesMax: number) {
    this.#memory = memory;
    this.#sureCount = (heapBytesMax * memoryShares.requests) / 2 / requestBytes;
  }

  get admitsRequest(): boolean {
    const count = this.waitingCount;
    return count < waitingMax && (count < this.#sureCount || !this.#measured().isScarce);
  }

  /**
   * Counts a socket or a streamed response, unless there is no room for it.
   * @param isLasting whether it may stay for hours. Such streams leave the last memory to keys and downloads
   */
  takeStream(isLasting: boolean): boolean {
    if (this.#streamCount >= this.#sureCount) {
      const memory = this.#measured();
      if (isLasting ? memory.isScarce : memory.level === "full") return false;
    }
    this.#streamCount += 1;
    return true;
  }

  releaseStream(): void {
    this.#streamCount -= 1;
  }

  /** Whether messages may pile up for a socket whose peer is behind. */
  mayBuffer(): boolean {
    return this.#measured().level !== "full";
  }

  #measured(): MemoryPressureMonitor {
    if (++this.#questionCount % questionsPerLook === 0) this.#memory.look();
    return this.#memory;
  }
}
