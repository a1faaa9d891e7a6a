/** The editor for a call's input: JSON text, and a field for each simple property of the schema. */
import { useLayoutEffect, useRef } from "preact/hooks";
import { isBranch } from "../../views/changes.ts";
import type { Schema } from "../schemas.ts";

interface InputFormProps {
  readonly schema: Schema;
  readonly text: string;
  readonly onChange: (text: string) => void;
}

export function InputForm({ schema, text, onChange }: InputFormProps) {
  const input = objectOf(text);
  return (
    <>
      <div class="fields">
        {Object.entries(schema.properties ?? {}).map(([name, property]) => (
          <Property
            key={name}
            name={name}
            schema={property}
            value={input[name]}
            onChange={(value) => onChange(JSON.stringify({ ...input, [name]: value }))}
          />
        ))}
      </div>
      <label>
        Input as JSON
        <textarea
          rows={3}
          spellcheck={false}
          value={text}
          onInput={(event) => onChange(event.currentTarget.value)}
        />
      </label>
    </>
  );
}

interface PropertyProps {
  readonly name: string;
  readonly schema: Schema;
  readonly value: unknown;
  /** Called with the property's new value, or with `undefined` to omit the property. */
  readonly onChange: (value: unknown) => void;
}

function Property(props: PropertyProps) {
  const { name, schema, value, onChange } = props;
  const known = schema.type === "boolean" ? [false, true] : schema.enum;
  if (known === undefined) {
    return ["string", "number", "integer"].includes(String(schema.type)) ? (
      <Typed {...props} />
    ) : null;
  }
  return (
    <label class="field">
      {name}
      <select
        value={known.indexOf(value)}
        onInput={(event) => onChange(known[Number(event.currentTarget.value)])}
      >
        <option value={-1}>–</option>
        {known.map((each, index) => (
          <option key={index} value={index}>
            {String(each)}
          </option>
        ))}
      </select>
    </label>
  );
}

function Typed({ name, schema, value, onChange }: PropertyProps) {
  const field = useRef<HTMLInputElement>(null);
  const isText = schema.type === "string";
  // Leave a focused field alone, or "1.0" would become "1" while the user is typing "1.05".
  useLayoutEffect(() => {
    if (document.activeElement === field.current) return;
    field.current!.value =
      typeof value === "string" || typeof value === "number" ? String(value) : "";
  }, [value]);
  const changed = (): void => {
    const text = field.current!.value;
    onChange(isText ? text : text === "" ? undefined : Number(text));
  };
  return (
    <label class="field">
      {name}
      {isText ? (
        <input ref={field} onInput={changed} />
      ) : (
        <input ref={field} type="number" step="any" onInput={changed} />
      )}
    </label>
  );
}

/** Parses a JSON object. Returns `{}` for invalid text, which is common during typing. */
function objectOf(text: string): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(text);
    return isBranch(value) ? value : {};
  } catch {
    return {};
  }
}
