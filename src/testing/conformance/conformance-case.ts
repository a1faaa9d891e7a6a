/** One requirement for every implementation of an interface. Runs in any test runner. */
export interface ConformanceCase {
  /** The requirement as a sentence, for use as the test's name. */
  readonly name: string;
  /** Rejects with an `AssertionError` if the implementation fails it. */
  readonly run: () => Promise<void>;
}
