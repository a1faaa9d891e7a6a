/** The page that searches a function's index and totals the matches. */
import { leftOutText, unindexedText } from "../../views/left-out-text.ts";
import { matchRow, totalRows } from "../../views/rows.ts";
import type { MatchesView, TotalView } from "../../views/views.ts";
import type { PageProps } from "../page.ts";
import { Card } from "../parts/card.tsx";
import { Choice, ChoiceForm } from "../parts/choice.tsx";
import { Elsewhere } from "../parts/elsewhere.tsx";
import { Notes } from "../parts/notes.tsx";
import { Shown } from "../parts/shown.tsx";
import { Table } from "../parts/table.tsx";
import { linkTo, type Choices } from "../place.ts";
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
  return (
    <>
      <div class="card">
        <ChoiceForm page="search" action="Search">
          <Choice label="Function" name="function" value={name ?? names[0] ?? ""} options={names} />
          {field("Conditions", "where")}
          {field("Keys that start with", "prefix")}
          {field("Order by", "order")}
          <Choice label="Direction" name="direction" value={direction} options={directions} />
          {field("Group by", "by")}
          {field("Sum of", "sum")}
        </ChoiceForm>
        <p class="quiet">
          Searches the function's index. Write conditions as JSON:{" "}
          <code>{'{"amount": {"gte": 100}}'}</code>
        </p>
      </div>
      {name !== undefined && <Matches name={name} choices={choices} />}
    </>
  );
}

function Matches({ name, choices }: SearchProps) {
  const { prefix, order, after, direction } = choices;
  const descending = direction === "descending" ? "true" : undefined;
  const { path, words } = searchOf("find", { name, choices }, { prefix, order, descending }, after);
  const link = (cursor: string): string => linkTo("search", { ...choices, after: cursor });
  return (
    <Shown asked={usePolled<MatchesView>(path, seldomMs)}>
      {({ matches, next, leftOut }) => (
        <>
          <Total name={name} choices={choices} />
          <Card title="Matches">
            {leftOut && <p class="notice warning">{leftOutText(leftOut)}</p>}
            <p class="links">
              {after !== undefined && <a href={link("")}>First matches</a>}
              {next !== undefined && <a href={link(next)}>Next matches</a>}
            </p>
            <Table
              label="Matches"
              rows={matches.map(matchRow)}
              empty="No key meets these conditions."
              cells={{
                key: (text, at) => (
                  <a href={linkTo("state", { function: name, key: matches[at]!.key })}>{text}</a>
                ),
              }}
            />
            <Notes
              notes={matches
                .filter(({ unindexed }) => unindexed)
                .slice(0, 1)
                .map(unindexedText)}
            />
          </Card>
          <Elsewhere words={words} path={path} />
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
              {total.leftOut && <p class="notice warning">{leftOutText(total.leftOut)}</p>}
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
  { name, choices: { where } }: SearchProps,
  options: Readonly<Record<string, string | undefined>>,
  after?: string,
) {
  const given = (all: typeof options) =>
    Object.entries(all).flatMap(([option, text]) => (text === undefined ? [] : [[option, text]]));
  const flags = given(options).flatMap(([option = "", text = ""]) =>
    option === "descending" ? [`--${option}`] : [`--${option}`, text],
  );
  const query = String(new URLSearchParams(given({ where, ...options, after })));
  return {
    path: `${pathOf("fn", name)}:${verb}${query === "" ? "" : `?${query}`}`,
    words: [verb, name, ...(where === undefined ? [] : [where]), ...flags],
  };
}
