/** Renders the state of a request: a loading notice, its result or its error. */
import type { ComponentChildren } from "preact";
import type { Problem } from "../requests.ts";
import type { Asked } from "../use-source.ts";

interface ShownProps<T> {
  readonly asked: Asked<T>;
  readonly children: (value: T) => ComponentChildren;
}

export function Shown<T>({ asked: { value, problem }, children }: ShownProps<T>) {
  if (value === undefined && problem === undefined)
    return (
      <p class="quiet" aria-busy="true">
        Loading …
      </p>
    );
  return (
    <>
      {problem && (
        <Failure
          problem={problem}
          note={value !== undefined && "The data shown may be out of date."}
        />
      )}
      {value !== undefined && children(value)}
    </>
  );
}

export function Failure({
  problem,
  note,
}: {
  readonly problem: Problem;
  readonly note?: string | false;
}) {
  return (
    <p class="notice bad" role="alert">
      <code>{problem.code}</code> {problem.detail} <strong>{note}</strong>
    </p>
  );
}
