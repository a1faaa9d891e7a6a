/** The draft of a counter: the amount that the current turn has added to the committed value. */
import type { Counter } from "../../definition/kinds.ts";
import { typeOf } from "../../model/shown.ts";
import type { Value } from "../../model/value.ts";
import { counterValue, isCounterPresent, openRun, type CounterRun } from "../crdt/counter-run.ts";
import { asCounter } from "../crdt/dict-node.ts";
import type { DraftNode, Place } from "./draft-node.ts";
import { guardHandles } from "./field-handle.ts";
import type { OperationList } from "../operation-list.ts";

/** Estimated bytes of a counter without its key. */
const counterGrowth = 24;
/** Adding less than this to any finite number gives a finite number. */
const harmlessMax = 2 ** 970;

export class CounterDraft implements DraftNode {
  readonly place: Place;
  #added = 0;

  constructor(place: Place) {
    this.place = place;
  }

  get isPresent(): boolean {
    if (this.#added !== 0) return true;
    const counter = this.#committed();
    return counter !== undefined && isCounterPresent(counter);
  }

  get value(): number {
    return counterValue(this.#committed()) + this.#added;
  }

  /**
   * Adds to the counter.
   * @throws LatticeError `invalid_argument` unless `by` and the new value are finite
   */
  add(by: number): void {
    const added = this.#added + by;
    if (!Number.isFinite(by)) {
      throw this.place.refusal(`a counter cannot add ${by}; add finite numbers`);
    }
    const mayOverflow = Math.abs(added) >= harmlessMax;
    if (mayOverflow && !Number.isFinite(counterValue(this.#committed()) + added)) {
      throw this.place.refusal("the sum of a counter would not be finite");
    }
    this.#setAdded(added);
  }

  reset(): void {
    this.#setAdded(0);
  }

  collect(operations: OperationList, sequence: number): void {
    if (this.#added === 0) return;
    const open = openRun(this.#committed(), this.place.scope.writer);
    const first = open === 0 ? sequence : open;
    operations.push({ type: "add", path: this.place.path, first, by: this.#added });
  }

  plain(): Value {
    return this.value;
  }

  handle(isWritable: boolean): Counter {
    return new CounterHandle(this, isWritable);
  }

  #setAdded(added: number): void {
    if ((added === 0) !== (this.#added === 0)) {
      const { scope, path } = this.place;
      const bytes = counterGrowth + path[path.length - 1]!.length;
      scope.grow(added === 0 ? -bytes : bytes);
    }
    this.#added = added;
  }

  #committed(): CounterRun | undefined {
    return asCounter(this.place.committed());
  }
}

export class CounterHandle implements Counter {
  readonly #draft: CounterDraft;
  readonly #isWritable: boolean;

  constructor(draft: CounterDraft, isWritable: boolean) {
    this.#draft = draft;
    this.#isWritable = isWritable;
  }

  get value(): number {
    this.#draft.place.scope.checkReadable();
    return this.#draft.value;
  }

  add(by: number): void {
    this.#draft.place.scope.checkWritable(this.#isWritable);
    if (typeof by !== "number") {
      const problem = `a counter cannot add ${typeOf(by)}; add a finite number`;
      throw this.#draft.place.refusal(problem);
    }
    this.#draft.add(by);
  }

  toJSON(): number {
    return this.value;
  }
}
guardHandles(CounterHandle, "use add(n) on a counter");
