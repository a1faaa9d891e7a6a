/**
 * A record as handlers and queries see it. It is stored as a map of plain values, which has an
 * entry for each field that has been written.
 */
import { sameValue } from "../../codec/same-value.ts";
import { didYouMean, quote } from "../../definition/checks/known-names.ts";
import type { RecordOf } from "../../definition/kinds.ts";
import { isPlainObject } from "../../model/any-realm.ts";
import { typeOf } from "../../model/shown.ts";
import type { Value } from "../../model/value.ts";
import { initialFields, wholeRecord, type RecordFields } from "../crdt/plain-node.ts";
import { storeValue } from "../crdt/stored-value.ts";
import { copyOf } from "./copies.ts";
import type { Place } from "./draft-node.ts";
import { guardHandles } from "./field-handle.ts";

/** The draft of the map that holds a record's fields. */
interface Entries {
  readonly place: Place;
  stored(key: string): Value | undefined;
  write(key: string, value: Value): void;
}

export class RecordHandle implements RecordOf<RecordFields> {
  readonly #draft: Entries;
  readonly #isWritable: boolean;

  constructor(draft: Entries, isWritable: boolean) {
    this.#draft = draft;
    this.#isWritable = isWritable;
  }

  get value(): RecordFields {
    if (!this.#isWritable) return this.toJSON();
    const { place } = this.#draft;
    const original = this.#whole((stored) => stored);
    // A write to one field does not save what the handler has changed in another.
    const isLost = (name: string): boolean =>
      copy[name] !== undefined &&
      !sameValue(original[name]!, copy[name]) &&
      this.#field(name) === original[name];
    const copy = place.copies.ofComposed(place, "", original, () =>
      Object.keys(original).some(isLost) ? original : undefined,
    ) as RecordFields;
    return copy;
  }

  get(name: string): Value {
    const { place } = this.#draft;
    place.scope.checkReadable();
    this.#checkName(name);
    const stored = this.#field(name);
    if (!this.#isWritable || typeof stored !== "object" || stored === null) return copyOf(stored);
    return place.copies.ofComposed(place, name, stored, () => this.#field(name));
  }

  update(changes: unknown): void {
    const { place } = this.#draft;
    place.scope.checkWritable(this.#isWritable);
    if (!isPlainObject(changes))
      throw place.refusal(`update takes an object of the fields to change, not ${typeOf(changes)}`);
    const fields = Object.entries(storeValue(changes, place.label) as RecordFields);
    for (const [name] of fields) this.#checkName(name);
    for (const [name, value] of fields) this.#draft.write(name, value);
  }

  toJSON(): RecordFields {
    return this.#whole(copyOf);
  }

  #whole(convert: (stored: Value) => Value): RecordFields {
    const { scope, kind } = this.#draft.place;
    scope.checkReadable();
    return wholeRecord(kind, (name) => this.#draft.stored(name), convert);
  }

  /** A field's stored or initial value. Copy it before passing it to user code. */
  #field(name: string): Value {
    const stored = this.#draft.stored(name);
    return stored === undefined ? initialFields(this.#draft.place.kind)[name]! : stored;
  }

  #checkName(name: unknown): void {
    const { place } = this.#draft;
    if (typeof name !== "string")
      throw place.refusal(`get takes a field's name, not ${typeOf(name)}; .value has all fields`);
    const initial = initialFields(place.kind);
    if (Object.hasOwn(initial, name)) return;
    const field = quote(name) + didYouMean(name, Object.keys(initial));
    throw place.refusal(`the record has no field ${field}; leave it out, or add it to crdt.record`);
  }
}
guardHandles(RecordHandle, "use update({ field: value }) on a record");
