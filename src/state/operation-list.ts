/**
 * A reusable buffer that collects a draft's operations for its commit. A new array per turn would
 * allocate 17 slots on its first `push`, while most turns have two operations.
 */
import type { Operation } from "./operation.ts";

export class OperationList {
  readonly #items: (Operation | undefined)[] = [];
  count = 0;

  /** Empties the list, which may still hold the operations of an abandoned draft. */
  begin(): void {
    this.count = 0;
  }

  at(index: number): Operation {
    return this.#items[index]!;
  }

  push(operation: Operation): void {
    this.#items[this.count] = operation;
    this.count += 1;
  }

  some(test: (operation: Operation) => boolean): boolean {
    return this.#items.slice(0, this.count).some((operation) => test(operation!));
  }

  /** Moves the operations into a new, exactly sized array, and leaves the list empty. */
  take(): Operation[] {
    // For a few items, a loop is faster than `slice` and `fill`.
    const taken = new Array<Operation>(this.count);
    for (let index = 0; index < taken.length; index++) {
      taken[index] = this.#items[index]!;
      this.#items[index] = undefined;
    }
    this.count = 0;
    return taken;
  }
}
