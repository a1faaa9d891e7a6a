/** The promise of a step, call or wait, which notices how the task's code uses it. */
// eslint-disable-next-line latticework/no-restricted-syntax -- only a subclass can notice `await` and `then`
export class StepPromise extends Promise<unknown> {
  /** Whether the code has awaited this promise, or attached a callback to it. */
  isUsed = false;
  /** Receives the callback with which `Promise.race`, `all` or the like waits for the result. */
  onCombined: ((callback: object) => void) | undefined;

  /** The last callback for errors that came with one for results. A `Promise.all` gives all its members the same. */
  onError: object | undefined;
  readonly resolve: (result: unknown) => void;
  readonly #reject: (error: unknown) => void;

  static {
    // Both `await` and `then` read `constructor`. The answer makes them treat this as a plain promise.
    Reflect.defineProperty(this.prototype, "constructor", {
      get(this: StepPromise) {
        this.isUsed = true;
        return Promise;
      },
    });
  }

  constructor() {
    let settlers!: [(result: unknown) => void, (error: unknown) => void];
    super((...given) => (settlers = given));
    [this.resolve, this.#reject] = settlers;
  }

  /** Rejects the promise without ending the process, since the task may await it later, or never. */
  reject(error: unknown): void {
    const { isUsed } = this;
    this.catch(() => undefined);
    this.isUsed = isUsed;
    this.#reject(error);
  }

  override then<A = unknown, B = never>(
    onResult?: ((value: unknown) => A | PromiseLike<A>) | null,
    onError?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    if (onResult && onError) {
      this.onCombined?.(onResult);
      this.onError = onError;
    }
    return super.then(onResult, onError);
  }
}
