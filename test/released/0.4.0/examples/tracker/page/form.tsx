/** Forms that show each of the server's objections beside the field that it concerns. */
import { LatticeError } from "latticework/client";
import { useId, useState, type ComponentProps } from "react";
import { messageOf } from "./parts.tsx";

type FieldProps = ComponentProps<"input"> & { label: string };

interface FormProps<Name extends string> {
  /** The fields, named as in the handler's input. */
  fields: Record<Name, FieldProps>;
  button: string;
  onSubmit: (values: Record<NoInfer<Name>, string>) => Promise<unknown>;
  /** Empties the form at once for the next entry. If the call fails, the text comes back. */
  isOptimistic?: boolean;
  className?: string;
}

export function Form<Name extends string>(props: FormProps<Name>) {
  const { fields, button, onSubmit, isOptimistic, className = "inline" } = props;
  const [error, setError] = useState<Error>();
  const [isWaiting, setWaiting] = useState(false);
  const issues = error instanceof LatticeError ? error.issues : undefined;
  const problemOf = (name: string) => issues?.find(({ path }) => path[0] === name)?.message;

  async function submit(form: HTMLFormElement) {
    const values = Object.fromEntries(new FormData(form)) as Record<Name, string>;
    setError(undefined);
    if (isOptimistic) form.reset();
    else setWaiting(true);
    try {
      await onSubmit(values);
      if (!isOptimistic) form.reset();
    } catch (error) {
      setError(error as Error);
      if (isOptimistic) restore(form, values);
    }
    setWaiting(false);
  }

  return (
    <form
      className={className}
      onSubmit={(event) => {
        event.preventDefault();
        void submit(event.currentTarget);
      }}
    >
      {Object.entries<FieldProps>(fields).map(([name, field]) => (
        <Field key={name} name={name} problem={problemOf(name)} {...field} />
      ))}
      <button className="primary" disabled={isWaiting}>
        {button}
      </button>
      {error && !Object.keys(fields).some(problemOf) && <p role="alert">{messageOf(error)}</p>}
    </form>
  );
}

function Field({ label, problem, ...input }: FieldProps & { problem: string | undefined }) {
  const id = useId();
  return (
    <div className="field">
      <label>
        {label}
        <input autoComplete="off" aria-invalid={!!problem} aria-describedby={id} {...input} />
      </label>
      {problem && (
        <p id={id} role="alert">
          {problem}
        </p>
      )}
    </div>
  );
}

/** Puts text back, before whatever has been typed since. */
function restore(form: HTMLFormElement, values: Record<string, string>) {
  for (const input of form.querySelectorAll("input")) {
    input.value = [values[input.name], input.value].join(" ").trim();
  }
}
