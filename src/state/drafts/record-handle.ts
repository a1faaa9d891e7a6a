/**
 * A record as handlers and queries see it. It is stored as a map of plain values, which has an
 * entry for each field that has been written.
 */
import { didYouMean, quote } from "../../definition/checks/known-names.ts";
import type { RecordOf } from "../../definition/kinds.ts";
import { isPlainObject } from "../../model/any-realm.ts";
import { typeOf } from "../../model/shown.ts";
import type { Value } from "../../model/value.ts";
import { initialFields, type RecordFields } from "../crdt/plain-node.ts";
import { storeValue } from "../crdt/stored-value.ts";
import { copyOf } from "../../model/copy-value.ts";
import type { Place } from "./draft-node.ts";
import { guardHandles } from "./field-handle.ts";

/** The draft of the map that holds a record's fields. */
interface Entries {
  readonly place: Place;
  fields(): RecordFields;
  storedFields(): RecordFields;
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
    return place.copies.ofRecord(place, this.#fields(), () => this.#draft.fields()) as RecordFields;
  }

  get(name: string): Value {
    const { place } = this.#draft;
    const fields = this.#fields();
    this.#checkName(name, fields);
    const stored = fields[name] ?? null;
    if (!this.#isWritable || typeof stored !== "object" || stored === null) return copyOf(stored);
    return place.copies.ofComposed(place, [name], stored, () => this.#draft.fields()[name]);
  }

  update(changes: unknown): void {
    const { place } = this.#draft;
    place.scope.checkWritable(this.#isWritable);
    const checked = changes === undefined ? undefined : storeValue(changes, place.label);
    if (!isPlainObject(checked))
      throw place.refusal(`update takes an object of the fields to change, not ${typeOf(changes)}`);
    const fields = Object.entries(checked as RecordFields);
    for (const [name] of fields) this.#checkName(name, initialFields(place.kind));
    const outputs = this.#withSchema(checked);
    for (const [name, value] of fields) {
      this.#draft.write(name, outputs[name]!);
      place.scope.copies?.noteWrite([...place.path, name], (changes as RecordFields)[name], value);
    }
    place.scope.copies?.noteUpdate(place.path, changes, checked);
  }

  /** Plain JavaScript has no compiler to point out this mistake. */
  set(): never {
    throw this.#draft.place.refusal("a record has no set; use update({ field: value })");
  }

  toJSON(): RecordFields {
    return copyOf(this.#fields()) as RecordFields;
  }

  /** Checks the record as it would become, and returns what to store for the changed fields. */
  #withSchema(changes: RecordFields): RecordFields {
    const { place } = this.#draft;
    if (place.kind["~schema"] === undefined) return changes;
    const output = place.written({ ...this.#draft.storedFields(), ...changes });
    return { ...changes, ...(output as RecordFields) };
  }

  #fields(): RecordFields {
    this.#draft.place.scope.checkReadable();
    return this.#draft.fields();
  }

  #checkName(name: unknown, known: RecordFields): void {
    const { place } = this.#draft;
    if (typeof name !== "string")
      throw place.refusal(`get takes a field's name, not ${typeOf(name)}; .value has all fields`);
    if (Object.hasOwn(known, name)) return;
    const field = quote(name) + didYouMean(name, Object.keys(known));
    const way = place.kind["~schema"] ? "give it a default in the schema" : "add it to crdt.record";
    throw place.refusal(`the record has no field ${field}; leave it out, or ${way}`);
  }
}
guardHandles(RecordHandle, "use update({ field: value }) on a record");
