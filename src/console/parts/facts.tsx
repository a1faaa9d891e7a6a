import { printable } from "../../views/wording.ts";

/** Shows named values side by side, and omits the empty ones. */
export function Facts({ facts }: { readonly facts: Record<string, string | number | undefined> }) {
  return (
    <dl class="facts">
      {Object.entries(facts).map(
        ([name, fact = ""]) =>
          fact !== "" && (
            <div key={name}>
              <dt>{name}</dt>
              <dd>{printable(String(fact))}</dd>
            </div>
          ),
      )}
    </dl>
  );
}
