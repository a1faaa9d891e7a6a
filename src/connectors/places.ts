/** A semaphore: a fixed number of runs proceed at once, and the others wait in order. */
export class Places {
  #freeCount: number;
  readonly #waiting = new Set<() => void>();

  constructor(count: number) {
    this.#freeCount = count;
  }

  async use<R>(run: () => Promise<R>): Promise<R> {
    if (this.#freeCount > 0) this.#freeCount -= 1;
    else await new Promise<void>((resolve) => this.#waiting.add(resolve));
    try {
      return await run();
    } finally {
      const [next] = this.#waiting;
      if (next === undefined) this.#freeCount += 1;
      else {
        this.#waiting.delete(next);
        next();
      }
    }
  }
}
