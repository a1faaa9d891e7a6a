/** A turn ends after this long at the latest, because its holder may be waiting for the next in line. */
const turnMsMax = 2_000;

/** Queues transactions that have conflicted. If all ran again at once, only one would win each round. */
export class Turns {
  /** For each queue, the end of its last turn. */
  readonly #lastEnds = new Map<string, Promise<void>>();

  /** Waits for the earlier turns of a queue, and returns the function that ends this one. */
  async take(queue: string): Promise<() => void> {
    const previous = this.#lastEnds.get(queue);
    let resolve: () => void;
    const ended = new Promise<void>((own) => (resolve = own));
    this.#lastEnds.set(queue, ended);
    await previous;
    const end = (): void => {
      clearTimeout(timer);
      if (this.#lastEnds.get(queue) === ended) this.#lastEnds.delete(queue);
      resolve();
    };
    const timer = setTimeout(end, turnMsMax);
    return end;
  }
}
