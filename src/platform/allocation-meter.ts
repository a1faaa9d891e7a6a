/**
 * Measures the memory that asynchronous callbacks allocate, and attributes it to owners that the
 * caller defines. It cannot tell retained memory from garbage.
 */
export interface AllocationMeter {
  /** The size of the heap and of buffers, garbage included. */
  usedBytes(): number;
  /**
   * Calls `charge` with the bytes that each asynchronous callback allocates, if `currentOwner`
   * returns an owner for it. This slows down every promise in the process. Returns a function that
   * stops measuring.
   */
  measure<T>(
    currentOwner: () => T | undefined,
    charge: (owner: T, bytes: number) => void,
  ): () => void;
}
