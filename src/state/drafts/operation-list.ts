/**
 * A reusable buffer for the operations of a draft before its commit is made. A new array for each
 * turn would reserve room for 17 with its first `push`, and most turns have two.
 */
import type { Operation } from "../operation.ts";

export class OperationList {
  readonly #items: (Operation | undefined)[] = [];
  #count = 0;

  /** Clears what an abandoned draft has left. */
  begin(): void {
    this.#count = 0;
  }

  get count(): number {
    return this.#count;
  }

  push(operation: Operation): void {
    this.#items[this.#count] = operation;
    this.#count += 1;
  }

  /** Returns the operations in a new array of exactly their number. */
  take(): Operation[] {
    // By hand: for so few, `slice` and `fill` cost more as calls into the engine.
    const taken = new Array<Operation>(this.#count);
    for (let index = 0; index < taken.length; index++) {
      taken[index] = this.#items[index]!;
      this.#items[index] = undefined;
    }
    this.#count = 0;
    return taken;
  }
}
