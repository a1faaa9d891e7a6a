/** What a function's fields hold, as far as their kinds and initial values tell. */
export interface FieldTypes {
  readonly fields: Readonly<Record<string, FieldType>>;
  readonly migrates: boolean;
}

/** A register that starts as `null` is `unknown`. */
export type FieldType = "text" | "number" | "boolean" | "json" | "table" | "unknown";
