/** Shows a value as a tree and highlights its latest changes. Closed branches are not rendered. */
import { useState } from "preact/hooks";
import { isBranch } from "../../views/changes.ts";

interface TreeProps {
  readonly value: unknown;
  /** The paths to highlight as changed, relative to `value`. */
  readonly changed?: readonly (readonly string[])[];
}

const pageLength = 100;
/** Tree branches with more entries than this start collapsed. */
const openLengthMax = 12;

export function Tree({ value, changed = [] }: TreeProps) {
  const [shownCount, setShownCount] = useState(pageLength);
  if (!hasEntries(value))
    return <code class={`leaf ${typeof value}`}>{JSON.stringify(value)}</code>;
  const entries = Object.entries(value);
  return (
    <ul class="tree">
      {entries.slice(0, shownCount).map(([name, child]) => (
        <Entry
          key={name}
          name={name}
          value={child}
          changed={changed.filter(([first]) => first === name).map((path) => path.slice(1))}
        />
      ))}
      {entries.length > shownCount && (
        <li>
          <button onClick={() => setShownCount(shownCount + pageLength)}>Show more</button>
        </li>
      )}
    </ul>
  );
}

function Entry({ name, value, changed }: Required<TreeProps> & { readonly name: string }) {
  const count = isBranch(value) ? Object.keys(value).length : 0;
  const [isOpen, setOpen] = useState(count <= openLengthMax);
  const label = changed.length > 0 ? <mark>{name}</mark> : name;
  if (count === 0)
    return (
      <li>
        {label}: <Tree value={value} />
      </li>
    );
  return (
    <li>
      <details open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
        <summary>
          {label} <span class="quiet">{Array.isArray(value) ? `[${count}]` : `{${count}}`}</span>
        </summary>
        {isOpen && <Tree value={value} changed={changed} />}
      </details>
    </li>
  );
}

function hasEntries(value: unknown): value is Readonly<Record<string, unknown>> {
  return isBranch(value) && Object.keys(value).length > 0;
}
