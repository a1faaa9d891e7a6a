/** What a function's fields hold, as far as their kinds, initial values and schemas tell. */
export interface FieldTypes {
  readonly fields: Readonly<Record<string, FieldType>>;
  /** The `json` fields that hold arrays. */
  readonly arrays?: readonly string[];
  /** The `json` fields that hold bytes. */
  readonly bytes?: readonly string[];
  /**
   * The entries of `fields` that lie within a record, such as `profile.name`, with both parts of
   * their names.
   */
  readonly paths?: Readonly<Record<string, readonly [record: string, field: string]>>;
  /** What the schemas say of the fields that start as `null` or as an array. */
  readonly bySchema?: Readonly<Record<string, SchemaType>>;
  readonly migrates: boolean;
}

type ItemType = "text" | "number" | "boolean" | "bytes" | "json";
export type SchemaType = ItemType | `${ItemType | "unknown"}[]`;

/** A register that starts as `null` is `unknown`. */
export type FieldType = "text" | "number" | "boolean" | "json" | "table" | "unknown";
