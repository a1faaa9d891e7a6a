/** The page that searches a function's index, and totals the matches or runs a query on them. */
import { omissionsText, unindexedText } from "../../views/left-out-text.ts";
import { resultRows } from "../../views/result-rows.ts";
import { matchRow, totalRows } from "../../views/rows.ts";
import type { MatchesView, OmissionsView, ResultsView, TotalView } from "../../views/views.ts";
import type { PageProps } from "../page.ts";
import { Card } from "../parts/card.tsx";
import { Choice, ChoiceForm } from "../parts/choice.tsx";
import { Elsewhere } from "../parts/elsewhere.tsx";
import { Notes } from "../parts/notes.tsx";
import { Shown } from "../parts/shown.tsx";
import { Table } from "../parts/table.tsx";
import { linkTo, queryOf, type Choices } from "../place.ts";
import { pathOf } from "../requests.ts";
import { seldomMs, usePolled } from "../use-polled.ts";

interface SearchProps {
  readonly name: string;
  readonly choices: Choices;
}

const groupsShown = 200;
const directions = ["ascending", "descending"];

export function SearchPage({ choices, functions }: PageProps) {
  const names = functions.filter(({ isStateless }) => !isStateless).map(({ name }) => name);
  const field = (label: string, name: keyof Choices) => (
    <Choice label={label} name={name} value={choices[name] ?? ""} />
  );
  const { function: name, direction = "ascending" } = choices;
  const Results = choices.keys === undefined ? Matches : KeyResults;
  return (
    <>
      <div class="card">
        <ChoiceForm page="search" action="Search">
          <Choice label="Function" name="function" value={name ?? names[0] ?? ""} options={names} />
          {field("Conditions", "where")}
          {field("Keys that start with", "prefix")}
          {field("Order by", "order")}
          <Choice label="Direction" name="direction" value={direction} options={directions} />
          {field("Skip", "offset")}
          {field("Query", "query")}
          {field("Input", "input")}
          {field("List of keys", "keys")}
          {field("Group by", "by")}
          {field("Sum of", "sum")}
          <Choice
            label="If incomplete"
            name="partial"
            value={choices.partial ?? ""}
            options={["", "show a part"]}
            blank="fail"
          />
        </ChoiceForm>
        <p class="quiet">
          Searches the function's index. Write conditions as JSON:{" "}
          <code>
            {
              '{"amount": {"gte": 100}, "customer": {"in": ["ann", "bob"]}, "status": {"ne": "paid"}}'
            }
          </code>
          . <code>{'{"notIn": ["a", "b"]}'}</code> excludes values, and{" "}
          <code>{'{"contains": "shop"}'}</code> finds a part of a text, in any case. An array also
          takes <code>{'{"all": ["a", "b"]}'}</code>, and indexed words take{" "}
          <code>{'{"words": "red sho"}'}</code>. Name a query to see its result for each match; its
          input is JSON too. A list of keys, such as <code>["a", "b"]</code>, takes the place of the
          search.
        </p>
      </div>
      {name !== undefined && <Results name={name} choices={choices} />}
    </>
  );
}

function Matches({ name, choices }: SearchProps) {
  const { prefix, order, offset, query, input, after, direction } = choices;
  const descending = direction === "descending" ? "true" : undefined;
  const options = {
    prefix,
    order,
    descending,
    offset,
    ...(query !== undefined && { query, input }),
  };
  const { path, words } = searchOf("find", { name, choices }, options, after);
  return (
    <Shown asked={usePolled<MatchesView | ResultsView>(path, seldomMs)}>
      {(view) => (
        <>
          <Total name={name} choices={choices} />
          <MatchesCard name={name} choices={choices} view={view} />
          <Elsewhere words={words} path={path} />
        </>
      )}
    </Shown>
  );
}

function MatchesCard({
  name,
  choices,
  view,
}: SearchProps & { readonly view: MatchesView | ResultsView }) {
  const link = (cursor: string): string => linkTo("search", { ...choices, after: cursor });
  const [items, rows, next] =
    "items" in view
      ? [view.items, resultRows(view.items), view.cursor]
      : [view.matches, view.matches.map(matchRow), view.next];
  const flawed = "items" in view ? undefined : view.matches.find(({ unindexed }) => unindexed);
  return (
    <Card title="Matches">
      <Omitted view={view} />
      <p class="links">
        {choices.after !== undefined && <a href={link("")}>First matches</a>}
        {next !== undefined && <a href={link(next)}>Next matches</a>}
      </p>
      <Table
        label="Matches"
        rows={rows}
        empty={`No ${choices.offset === undefined ? "" : "further "}key meets these conditions.`}
        cells={{
          key: (text, at) => (
            <a href={linkTo("state", { function: name, key: items[at]!.key })}>{text}</a>
          ),
        }}
      />
      <Notes notes={flawed ? [unindexedText(flawed)] : []} />
    </Card>
  );
}

function Omitted({ view }: { readonly view: OmissionsView }) {
  const text = omissionsText(view);
  return text === undefined ? null : <p class="notice warning">{text}</p>;
}

function KeyResults({ name, choices: { keys = "", query = "", input = "" } }: SearchProps) {
  const path = `${pathOf("fn", name)}:queryMany${queryOf({ keys, query, input })}`;
  const flags = input === "" ? [] : ["--input", input];
  return (
    <Shown asked={usePolled<ResultsView & { remaining?: string[] }>(path, seldomMs)}>
      {({ items, remaining = [] }) => (
        <>
          <Card title="Results">
            <Table label="Results" rows={resultRows(items)} empty="The list is empty." />
            <Notes
              notes={
                remaining.length > 0 ? ["Not all results fit; the command prints them all."] : []
              }
            />
          </Card>
          <Elsewhere
            words={["query", name, query, ...items.map(({ key }) => key), ...remaining, ...flags]}
            path={path}
          />
        </>
      )}
    </Shown>
  );
}

function Total({ name, choices }: SearchProps) {
  const { prefix, by, sum } = choices;
  const { path, words } = searchOf("total", { name, choices }, { prefix, by, sum });
  return (
    <>
      <Card title="Total">
        <Shown asked={usePolled<TotalView>(path, seldomMs)}>
          {(total) => (
            <>
              <Omitted view={total} />
              <Table
                label="Total"
                rows={totalRows(
                  { ...total, groups: total.groups.slice(0, groupsShown) },
                  sum !== undefined,
                )}
              />
              {total.groups.length > groupsShown && (
                <p class="quiet">Only the first {groupsShown} groups are shown.</p>
              )}
            </>
          )}
        </Shown>
      </Card>
      <Elsewhere words={words} path={path} />
    </>
  );
}

/** Builds the HTTP path and the command-line arguments of a search. */
function searchOf(
  verb: "find" | "total",
  { name, choices: { where, partial } }: SearchProps,
  own: Readonly<Record<string, string | undefined>>,
  after?: string,
) {
  const options: typeof own = { ...own, partial: partial && "true" };
  const given = (all: typeof options) =>
    Object.entries(all).flatMap(([option, text]) => (text === undefined ? [] : [[option, text]]));
  const flags = given(options).flatMap(([option = "", text = ""]) =>
    option === "descending" || option === "partial" ? [`--${option}`] : [`--${option}`, text],
  );
  const [route, start] = "query" in options ? ["page", "cursor"] : [verb, "after"];
  const query = String(new URLSearchParams(given({ where, ...options, [start]: after })));
  return {
    path: `${pathOf("fn", name)}:${route}${query === "" ? "" : `?${query}`}`,
    words: [verb, name, ...(where === undefined ? [] : [where]), ...flags],
  };
}
