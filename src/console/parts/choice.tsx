/** Form fields whose values are stored in the page's URL. */
import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef } from "preact/hooks";
import { linkTo, type Choices } from "../place.ts";

interface ChoiceProps {
  readonly label: string;
  readonly name: keyof Choices;
  readonly value: string;
  /** The entries of a drop-down list. Without entries, the field is a text input. */
  readonly options?: readonly string[];
  /** The text of the entry "" in a drop-down list. */
  readonly blank?: string;
  readonly onChange?: (value: string) => void;
}

export function Choice({ label, name, value, options = [], blank, onChange }: ChoiceProps) {
  const id = useId();
  const field = useRef<HTMLInputElement & HTMLSelectElement>(null);
  // Setting the value on every render would let each poll erase what the user is typing.
  useLayoutEffect(() => {
    field.current!.value = value;
  }, [value, options.join()]);
  const shared = { id, name, ref: field, onInput: () => onChange?.(field.current!.value) };
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {options.length === 0 ? (
        <input {...shared} autocomplete="off" autocapitalize="off" spellcheck={false} />
      ) : (
        <select {...shared}>
          {options.map((option) => (
            <option key={option} value={option}>
              {option === "" ? blank : option}
            </option>
          ))}
        </select>
      )}
    </div>
  );
}

interface ChoiceFormProps {
  readonly page: string;
  readonly action: string;
  readonly children: ComponentChildren;
}

export function ChoiceForm({ page, action, children }: ChoiceFormProps) {
  return (
    <form
      class="fields"
      onSubmit={(event) => {
        event.preventDefault();
        location.hash = linkTo(page, Object.fromEntries(new FormData(event.currentTarget)));
      }}
    >
      {children}
      <button class="primary">{action}</button>
    </form>
  );
}
