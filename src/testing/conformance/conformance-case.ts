/** One requirement for every implementation of an interface. Runs in any test runner. */
export interface ConformanceCase {
  /** The requirement as a sentence, for use as the test's name. */
  readonly name: string;
  /**
   * Runs the test. Rejects with an `AssertionError` if the implementation does not meet the
   * requirement.
   */
  readonly run: () => Promise<void>;
}
