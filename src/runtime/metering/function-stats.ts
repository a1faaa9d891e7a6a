/**
 * What a node has counted for its functions: plain data, part of the public types. Counters start
 * with the node and never fall.
 */

export interface Usage {
  /** Calls of handlers and queries that ended here, including failed and repeated ones. */
  readonly calls: number;
  /** How many of them ended with an error, including refusals by `ctx.fail`. */
  readonly failures: number;
  /**
   * Milliseconds that the event loop was busy with them: decoding the input, the handler or query
   * up to its first `await`, encoding the result, making the change. Later parts of an asynchronous
   * handler cannot be told apart from other work, and `ctx.compute` runs in another thread.
   * Tasks and their steps count like handlers.
   * Measured by the clock, so on a busy machine it includes time that other processes took.
   */
  readonly cpuMs: number;
  /** Encoded bytes of their inputs. */
  readonly bytesIn: number;
  /** Encoded bytes of their results. */
  readonly bytesOut: number;
  /**
   * Not a counter: the estimated bytes of state that this node serves now, over the keys it tells
   * apart. 0 for deleted keys, and for those that another node serves.
   */
  readonly stateBytes: number;
}

/** The usage of one function. The sums are exact, however many keys it has. */
export interface FunctionUsage extends Usage {
  readonly name: string;
  /** Keys that are told apart; see `otherKeys`. */
  readonly keys: number;
  /** The keys with the most CPU time, highest first, if `keys` asked for them. */
  readonly top?: readonly KeyStats[];
  /**
   * With `top`: the sum over keys that are no longer told apart. A node tells 65,536 keys apart; if
   * there are more, it adds up the least used. Their state is not known.
   */
  readonly otherKeys?: Usage;
}

export interface KeyStats extends Usage {
  readonly key: string;
}
