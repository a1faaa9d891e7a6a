/** Translates the filter in the URL of the Tasks or Failures page into paths of the node's API and into commands. */
import { queryOf, type Choices } from "./place.ts";
import { pathOf } from "./requests.ts";

const periodsMs = { "5m": 300_000, "1h": 3_600_000, "24h": 86_400_000, "72h": 259_200_000 };

/** The query parameter and the command's option for each choice of age. */
export const ages = new Map(
  ["newer", "older"].flatMap((side) =>
    Object.entries(periodsMs).map(([period, ms]) => [
      `${side} than ${period}`,
      { query: { [`${side}ThanMs`]: `${ms}` }, option: { [`${side}-than`]: period } },
    ]),
  ),
);

/** The arguments of the `latticework` command that lists the same items. */
export function commandOf(verb: "tasks" | "failed", filter: Choices): string[] {
  const { kind = "", name = "", status = "", age = "" } = filter;
  const options = Object.entries({ kind, name, status, ...ages.get(age)?.option });
  return [
    verb,
    ...scopeOf(filter),
    ...options.flatMap(([option, text]) => (text === "" ? [] : [`--${option}`, text])),
  ];
}

/** The function or `function/key` that a filter names, as a list of at most one word. */
function scopeOf({ function: name = "", key = "" }: Choices): string[] {
  if (name === "") return [];
  return [key === "" ? name : `${name}/${key}`];
}

/** Lists and orders share this path, so that an order affects only the items that were listed. */
export function filteredPath(route: string, filter: Choices, more: Record<string, string>): string {
  const { kind = "", name = "", age = "" } = filter;
  return (
    pathOf("admin", route, ...scopeOf(filter)) +
    queryOf({ kind, name, ...ages.get(age)?.query, ...more })
  );
}
