/**
 * The usage that a node has counted for a function or a key. Counters start at 0 when the node
 * starts, and never decrease.
 */

export interface Usage {
  /**
   * The number of handler and query calls that ended on this node, including failed and repeated
   * ones.
   */
  readonly calls: number;
  /** The number of calls that ended with an error, including refusals by `ctx.fail`. */
  readonly failures: number;
  /**
   * The milliseconds that the event loop spent on calls: decoding the input, running the handler or
   * query up to its first `await`, encoding the result and making the change. Later parts of an
   * asynchronous handler cannot be distinguished from other work, and `ctx.compute` runs in another
   * thread. Tasks and their steps count like handlers. This is elapsed time, so on a busy machine
   * it includes time that other processes took.
   */
  readonly cpuMs: number;
  /** The total size of the calls' encoded inputs, in bytes. */
  readonly bytesIn: number;
  /** The total size of the calls' encoded results, in bytes. */
  readonly bytesOut: number;
  /**
   * The estimated current size, in bytes, of the state that this node serves, summed over
   * individually metered keys. Deleted keys and keys served by another node count as 0.
   */
  readonly stateBytes: number;
}

/** The usage of one function. The sums are exact, however many keys it has. */
export interface FunctionUsage extends Usage {
  readonly name: string;
  /**
   * The number of this function's keys that are metered individually. `otherKeys` sums up the rest.
   */
  readonly keys: number;
  /**
   * The keys with the most CPU time, highest first. Present only if requested with the `keys`
   * option.
   */
  readonly top?: readonly KeyStats[];
  /**
   * The total usage of keys that are no longer metered individually; present together with `top`. A
   * node meters up to 65,536 keys, and then merges the least used into this sum. It excludes the
   * size of their state.
   */
  readonly otherKeys?: Usage;
}

export interface KeyStats extends Usage {
  readonly key: string;
}
