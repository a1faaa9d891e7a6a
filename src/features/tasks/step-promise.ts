/** The promise of a step, call or wait, which notices how the task's code uses it. */
// eslint-disable-next-line latticework/no-restricted-syntax -- only a subclass can notice `await` and `then`
export class StepPromise extends Promise<unknown> {
  /** Whether the code has awaited this promise, or attached a callback to it. */
  isUsed = false;
  /** Receives the callback with which `Promise.race`, `all` or the like waits for the result. */
  onCombined: ((callback: object) => void) | undefined;

  static {
    // Both `await` and `then` read `constructor`. The answer makes them treat this as a plain promise.
    Reflect.defineProperty(this.prototype, "constructor", {
      get(this: StepPromise) {
        this.isUsed = true;
        return Promise;
      },
    });
  }

  /** Keeps a rejection from ending the process, since the task may await it later, or never. */
  ignoreRejection(): void {
    const { isUsed } = this;
    this.catch(() => undefined);
    this.isUsed = isUsed;
  }

  override then<A = unknown, B = never>(
    onResult?: ((value: unknown) => A | PromiseLike<A>) | null,
    onError?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    if (onResult && onError) this.onCombined?.(onResult);
    return super.then(onResult, onError);
  }
}
