/** What one run of a load on a subject has shown. */
import type { LoadResult } from "./load.ts";

export interface Measurement extends LoadResult {
  /** Processor time of the client per call, microseconds. */
  readonly clientUsPerCall: number;
  /** Of all servers together. */
  readonly serverUsPerCall: number;
  /** Of the server that used the most. */
  readonly busiestUsPerCall?: number;
  /** From the start of the first server's process until the last was ready. */
  readonly startMs?: number;
  /** Processor time of all servers until then. */
  readonly startCpuMs?: number;
  /** What all servers together keep for every new key, beyond key and value, if that was weighed. */
  readonly bytesPerKey?: number;
  /** The longest block of any server's event loop, to within a millisecond, if that was timed. */
  readonly longestBlockMs?: number;
}
