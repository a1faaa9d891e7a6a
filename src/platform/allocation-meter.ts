/** Attributes memory allocations to their owners. It cannot tell retained memory from garbage. */
export interface AllocationMeter {
  /** The size of the heap and of buffers, garbage included. */
  usedBytes(): number;
  /**
   * Charges what each asynchronous callback allocates to its owner, if it has one. This slows down
   * every promise of the process, until the returned function is called.
   */
  measure<T>(
    currentOwner: () => T | undefined,
    charge: (owner: T, bytes: number) => void,
  ): () => void;
}
