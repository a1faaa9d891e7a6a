/** Pages through the rows of a key's tables. */
import { useRef, useState } from "preact/hooks";
import { isBranch } from "../../views/changes.ts";
import type { RowsView } from "../../views/views.ts";
import { printable } from "../../views/wording.ts";
import { queryOf } from "../place.ts";
import { pathOf } from "../requests.ts";
import { cellText } from "../texts.ts";
import { seldomMs, usePolled } from "../use-polled.ts";
import { Card } from "./card.tsx";
import { Elsewhere } from "./elsewhere.tsx";
import { Failure } from "./shown.tsx";
import { Table } from "./table.tsx";

interface TableRowsProps {
  readonly target: { readonly function: string; readonly key: string };
  readonly table: string;
}

/** Where a page begins, or with `descending`, where it ends. */
interface Position {
  readonly gt?: unknown;
  readonly gte?: unknown;
  readonly lt?: unknown;
  readonly descending?: true;
}

const pageLength = 25;
/** A row key or value with more characters than this is folded. */
const foldedLength = 100;

/** The fields of a state that look like tables. The node tells whether they are. */
export function tablesIn(state: unknown): readonly string[] {
  return Object.entries(state as object)
    .filter(([, value]) => isBranch(value) && /^size(,checksum)?$/.test(Object.keys(value).join()))
    .map(([name]) => name);
}

export function TableRows({ target, table }: TableRowsProps) {
  const [position, move] = useState<Position>({});
  const { path, words } = requestOf({ target, table }, position);
  const { value, problem } = usePolled<RowsView>(path, seldomMs);
  // The previous page stays while the next one loads, so that the buttons keep their place.
  const latest = useRef<RowsView | undefined>(undefined);
  if (value) latest.current = position.descending ? reversed(value) : value;
  const page = latest.current;
  if (problem?.code === "not_found" || (page ?? problem) === undefined) return null;
  const title = `Rows of ${table}`;
  return (
    <>
      <Card title={title}>
        {problem && <Failure problem={problem} />}
        {page && <Pager page={page} move={move} />}
        {page && <Rows key={path} label={title} page={page} />}
      </Card>
      <Elsewhere words={words} path={path} />
    </>
  );
}

function Pager({ page, move }: { readonly page: RowsView; readonly move: (to: Position) => void }) {
  const { rows, offset, size } = page;
  const [first, last] = [rows[0]?.[0], rows.at(-1)?.[0]];
  const field = useRef<HTMLInputElement>(null);
  const button = (label: string, to: Position, isDisabled = false) => (
    <button type="button" disabled={isDisabled} onClick={() => move(to)}>
      {label}
    </button>
  );
  return (
    <form
      class="fields pager"
      onSubmit={(event) => {
        event.preventDefault();
        move({ gte: rowKeyOf(field.current!.value) });
      }}
    >
      {button("First", {})}
      {button("Previous", { lt: first, descending: true }, offset === 0)}
      {button("Next", { gt: last }, offset + rows.length >= size)}
      {button("Last", { descending: true })}
      <label class="field">
        Row key
        <input ref={field} placeholder={JSON.stringify(first)} autocapitalize="off" required />
      </label>
      <button class="primary">Jump</button>
    </form>
  );
}

function Rows({ label, page }: { readonly label: string; readonly page: RowsView }) {
  const { rows, offset, size } = page;
  const empty = size === 0 ? "The table is empty." : "No rows from here on.";
  return (
    <div class="rows">
      <p class="quiet" role="status">
        {rows.length === 0
          ? empty
          : `Rows ${cellText(offset + 1)} to ${cellText(offset + rows.length)} of ${cellText(size)}`}
      </p>
      <Table
        label={label}
        by="key"
        rows={rows.map(([key, value]) => ({
          key: JSON.stringify(key),
          value: JSON.stringify(value),
        }))}
        cells={{ key: (json) => <Folded json={json} />, value: (json) => <Folded json={json} /> }}
      />
    </div>
  );
}

function Folded({ json }: { readonly json: string }) {
  if (json.length <= foldedLength) return <code>{printable(json)}</code>;
  return (
    <details>
      <summary>
        <code>{printable(json.slice(0, foldedLength))}…</code>
      </summary>
      <pre>{JSON.stringify(JSON.parse(json), undefined, 2)}</pre>
    </details>
  );
}

/** Builds the HTTP path and the command-line arguments that read a page. */
function requestOf({ target, table }: TableRowsProps, { descending, ...bounds }: Position) {
  const parameters = Object.entries({ ...bounds, descending, limit: pageLength })
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => [name, JSON.stringify(value)] as const);
  const query = queryOf(Object.fromEntries(parameters));
  const words = ["state", "rows", `${target.function}/${target.key}`, table];
  if (JSON.stringify(bounds) !== "{}") words.push(JSON.stringify(bounds));
  if (descending) words.push("--descending");
  return {
    path: `${pathOf("fn", target.function, target.key, table)}:rows${query}`,
    words: [...words, "--limit", String(pageLength)],
  };
}

function reversed(page: RowsView): RowsView {
  return { ...page, rows: [...page.rows].reverse() };
}

/** Reads a row key as JSON, or else as a string, so that `ann` needs no quotes. */
function rowKeyOf(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}
