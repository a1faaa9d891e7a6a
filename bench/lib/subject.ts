/**
 * Something that can be measured: how its server processes start and how a client calls it. All
 * subjects of one bench take the same calls from the same load generator, so that what differs
 * between two figures is the subject alone.
 */
export interface Subject {
  /**
   * Starts one server in this process; resolves with its address when it serves. Servers start one
   * after the other.
   *
   * @param earlier addresses of those that serve already
   */
  serve(earlier: readonly string[]): Promise<string>;
  /** Opens what a client needs. @param addresses of all servers, in the order of their start */
  connect(addresses: readonly string[]): Promise<Caller>;
  /** Whether the server in this process leads the key; of subjects whose servers get killed. */
  readonly leads?: (key: string) => boolean;
  /** Resolves when the server in this process has done what answered calls have left, such as sends. */
  finish?(): Promise<void>;
  /** Processor time of programs that the server in this process started, microseconds so far. */
  programTimeUs?(): Promise<number>;
}

export interface Caller {
  /** One call of the workload on one key; rejects when it fails. */
  call(key: string): Promise<unknown>;
  /** In a load with a `callCount`, a call counts as so many: the steps of a task. @default 1 */
  readonly weight?: number;
  /** Called before any load. All subjects of a bench that have it must return equal answers. */
  sample?(): Promise<unknown[]>;
  /** Called before every measurement, which does not count it. */
  prepare?(): Promise<void>;
  /** Called after a closed load, outside its time. Rejects if the calls have left a wrong state. */
  check?(): Promise<void>;
  /** Like `check`, but called only once, after the last measurement. */
  audit?(): Promise<void>;
  /** Counts the messages that have reached their receiver. If given, its growth is the rate. */
  readonly arrived?: () => Promise<number>;
  /** What the calls on a key have counted up to; where it exists, lost calls are counted. */
  count?(key: string): Promise<number>;
  /** A caller that makes calls of another kind; of subjects that offer several. */
  of?(operation: string): Caller;
  /** Of subjects whose servers are replaced while the client goes on. */
  close?(): Promise<void>;
}
