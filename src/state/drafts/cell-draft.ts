/**
 * The draft of a register, flag, max or min field. It reads as the last value that the turn wrote,
 * or else the committed value.
 */
import type { Extreme, Flag, Register } from "../../definition/kinds.ts";
import { losesArguments, tooManyArguments } from "../../definition/calling/one-input.ts";
import { typeOf } from "../../model/shown.ts";
import type { Value } from "../../model/value.ts";
import { seenInCell, type CellEntry } from "../crdt/cell-entry.ts";
import { copyOf } from "../../model/copy-value.ts";
import { asCell } from "../crdt/dict-node.ts";
import type { DraftNode, Place } from "./draft-node.ts";
import { guardHandles } from "./field-handle.ts";
import type { OperationList } from "../operation-list.ts";
import { plainOfCell, storedInRegister } from "../crdt/plain-node.ts";
import { nothingSeen, type Seen } from "../crdt/seen.ts";
import { showValue, storeValue, valueBytes } from "../crdt/stored-value.ts";

/** The estimated encoded size of a cell's entry, excluding its key and value. */
export const entryGrowth = 16;

export class CellDraft implements DraftNode {
  readonly place: Place;
  #written: Value | undefined;
  #writtenBytes = 0;
  #valueBytes = 0;
  #seen: Seen = nothingSeen;

  constructor(place: Place) {
    this.place = place;
  }

  get isPresent(): boolean {
    return this.#written !== undefined || this.#committed() !== undefined;
  }

  /** Writes the cell. The state takes ownership of `value`, so the caller must not modify it. */
  write(value: Value): void {
    const { scope, path } = this.place;
    const ofValue = valueBytes(value);
    const bytes = entryGrowth + path[path.length - 1]!.length + ofValue;
    scope.grow(bytes - this.#writtenBytes);
    this.#writtenBytes = bytes;
    this.#valueBytes = ofValue;
    this.#written = value;
    this.#seen = seenInCell(this.#committed(), scope.writer);
  }

  rewrite(): void {
    if (this.#written !== undefined) this.write(this.place.written(this.#written));
  }

  reset(): void {
    this.place.scope.grow(-this.#writtenBytes);
    this.#writtenBytes = 0;
    this.#written = undefined;
  }

  collect(operations: OperationList): void {
    const value = this.#written;
    if (value === undefined) return;
    operations.push({
      type: "write",
      path: this.place.path,
      seen: this.#seen,
      value,
      bytes: this.#valueBytes,
    });
  }

  plain(): Value | undefined {
    if (this.#written !== undefined) return showValue(this.place.readOwn(this.#written));
    return this.place.readAll(plainOfCell(this.place.kind, this.#committed()));
  }

  /** The register's value. Copy it before passing it to user code. */
  stored(): Value {
    if (this.#written !== undefined) return this.place.readOwn(this.#written);
    return this.place.readAgain(storedInRegister(this.place.kind, this.#committed()));
  }

  handle(isWritable: boolean): Register<Value> | Flag | Extreme {
    const { kind } = this.place.kind;
    if (kind === "flag") return new FlagHandle(this, isWritable);
    if (kind === "register") return new RegisterHandle(this, isWritable);
    return new ExtremeHandle(this, isWritable);
  }

  #committed(): CellEntry | undefined {
    return asCell(this.place.committed());
  }
}

export class RegisterHandle implements Register<Value> {
  readonly #draft: CellDraft;
  readonly #isWritable: boolean;

  constructor(draft: CellDraft, isWritable: boolean) {
    this.#draft = draft;
    this.#isWritable = isWritable;
  }

  get value(): Value {
    const { place } = this.#draft;
    place.scope.checkReadable();
    const stored = this.#draft.stored();
    if (typeof stored !== "object" || stored === null) return stored;
    if (!this.#isWritable) return copyOf(stored);
    return place.copies.ofStored(place, undefined, stored, () => this.#draft.stored());
  }

  set(value: Value, ...extra: unknown[]): void {
    const { scope, label, path } = this.#draft.place;
    scope.checkWritable(this.#isWritable);
    if (losesArguments(value, extra))
      throw tooManyArguments(label, "a register holds one value: for keys, use crdt.map()");
    const stored = storeValue(value, label);
    this.#draft.write(this.#draft.place.written(stored, undefined, value));
    scope.copies?.noteWrite(path, value, stored);
  }

  toJSON(): Value {
    this.#draft.place.scope.checkReadable();
    return this.#draft.plain()!;
  }
}
guardHandles(RegisterHandle, "use set(value) on a register");

export class FlagHandle implements Flag {
  readonly #draft: CellDraft;
  readonly #isWritable: boolean;

  constructor(draft: CellDraft, isWritable: boolean) {
    this.#draft = draft;
    this.#isWritable = isWritable;
  }

  get value(): boolean {
    this.#draft.place.scope.checkReadable();
    return this.#draft.plain() === true;
  }

  enable(): void {
    this.#draft.place.scope.checkWritable(this.#isWritable);
    this.#draft.write(true);
  }

  disable(): void {
    this.#draft.place.scope.checkWritable(this.#isWritable);
    this.#draft.write(false);
  }

  toJSON(): boolean {
    return this.value;
  }
}
guardHandles(FlagHandle, "use enable() or disable() on a flag");

export class ExtremeHandle implements Extreme {
  readonly #draft: CellDraft;
  readonly #isWritable: boolean;

  constructor(draft: CellDraft, isWritable: boolean) {
    this.#draft = draft;
    this.#isWritable = isWritable;
  }

  get value(): number | undefined {
    this.#draft.place.scope.checkReadable();
    return this.#draft.plain() as number | undefined;
  }

  /** Stores `value` if it is a new maximum or minimum, and otherwise changes nothing. */
  observe(value: number): void {
    this.#draft.place.scope.checkWritable(this.#isWritable);
    if (!Number.isFinite(value)) {
      const what = typeof value === "number" ? String(value) : typeOf(value);
      throw this.#draft.place.refusal(`cannot observe ${what}; observe finite numbers`);
    }
    const best = this.#draft.plain() as number | undefined;
    const isMax = this.#draft.place.kind.kind === "max";
    if (best === undefined || (isMax ? value > best : value < best)) this.#draft.write(value);
    // The better value may come from an unconfirmed commit, and must then outlast it.
    else if (this.#draft.place.scope.confirmed !== undefined) this.#draft.write(best);
  }

  toJSON(): number | undefined {
    return this.value;
  }
}
guardHandles(ExtremeHandle, "use observe(n) on a maximum or minimum");
