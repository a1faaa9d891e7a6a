/** Draws random posts and searches, and answers the searches by filtering and sorting an array. */
import { randomBelow, type Random } from "../../../src/model/random.ts";

type Scalar = string | number | null;
type Condition = Scalar | Readonly<Record<string, Scalar | Scalar[]>>;

export interface Post {
  author: string | null;
  score: number;
  tags: string[];
}

export interface Row {
  key: string;
  values: Post;
}

export interface Search {
  where: Partial<Record<keyof Post, Condition>>;
  options: {
    prefix: string;
    order?: keyof Post;
    descending: boolean;
    offset: number;
    limit: number;
  };
  by: keyof Post;
}

/** UTF-16 would put the last two the other way round. */
const words = ["", "a", "ab", "aBÉ", "b", "\uff5e", "😀"];
const scores = [-2, 0, 0.5, 1, 2, 10];
const prefixes = ["", "p", "p1", "{t}", "{u}"];

export function drawsOf(random: Random) {
  const pick = <T>(all: readonly T[]): T => all[randomBelow(random, all.length)]!;
  const some = <T>(most: number, draw: () => T): T[] =>
    Array.from({ length: randomBelow(random, most + 1) }, draw);
  function condition(name: string): Condition {
    const all: Scalar[] = name === "score" ? scores : words;
    const value = () => pick([...all, null]);
    const bound = (...ends: string[]) => ({ [pick(ends)]: pick(all) });
    return pick<Condition>([
      value(),
      { in: some(5, value) },
      { ne: value() },
      { all: some(2, value), ...pick([{}, bound("ne", "gte")]) },
      bound("gt", "lte", name === "score" ? "gte" : "prefix"),
      { ...bound("gt", "gte"), ...bound("lt", "lte") },
      { ...bound("gte", "lt"), ne: value() },
      { in: some(5, value), ...bound("ne", "gte") },
      { notIn: some(4, value), ...pick([{}, bound("ne", "gte", "lt"), { in: some(5, value) }]) },
      name === "score"
        ? { notIn: some(2, value) }
        : {
            contains: pick([...words, "A", "B", "É", "bé"]),
            ...pick([{}, bound("ne", "gt", "prefix"), { in: some(5, value) }]),
          },
    ]);
  }
  const names = ["author", "score", "tags"] as const;
  return {
    pick,
    some,
    key: () => `${pick(prefixes)}${randomBelow(random, 25)}`,
    post: (): Post => ({
      author: pick([...words, null]),
      score: pick(scores),
      tags: some(3, () => pick(words)),
    }),
    search: (): Search => ({
      where: Object.fromEntries(
        names.filter(() => random() < 0.4).map((name) => [name, condition(name)]),
      ),
      options: {
        ...pick([{}, { order: "author" }, { order: "score" }, { order: "tags" }] as const),
        prefix: pick(["", pick(prefixes)]),
        descending: pick([true, false]),
        offset: pick([0, 0, 1, 7]),
        limit: pick([3, 10, 200]),
      },
      by: pick(names),
    }),
  };
}

/** All matches in their order, whatever the offset and the limit. */
export function matchesOf(rows: readonly Row[], { where, options }: Search): Row[] {
  const { prefix, order, descending } = options;
  const least = ({ values }: Row) => (order ? elementsOf(values[order]).sort(compare)[0]! : null);
  const matches = rows
    .filter(({ key }) => key.startsWith(prefix))
    .filter(({ values }) =>
      Object.entries(where).every(([name, condition]) =>
        holds(elementsOf(values[name as keyof Post]), condition),
      ),
    )
    .sort((a, b) => compare(least(a), least(b)) || compare(a.key, b.key));
  return descending ? matches.reverse() : matches;
}

export function totalOf(matches: readonly Row[], by: keyof Post) {
  const figures = (rows: readonly Row[]) => ({
    count: rows.length,
    sum: rows.reduce((sum, { values }) => sum + values.score, 0),
  });
  const groups = [...new Set(matches.flatMap(({ values }) => elementsOf(values[by])))]
    .sort(compare)
    .map((value) => ({
      value,
      ...figures(matches.filter(({ values }) => elementsOf(values[by]).includes(value))),
    }));
  return { ...figures(matches), groups };
}

function elementsOf(value: Scalar | Scalar[]): Scalar[] {
  const elements = [value].flat();
  return elements.length > 0 ? elements : [null];
}

function holds(elements: readonly Scalar[], condition: Condition): boolean {
  if (condition === null || typeof condition !== "object") return elements.includes(condition);
  const { all = [], ...others } = condition;
  const hasAll = [all].flat().every((value) => elements.includes(value));
  const excluded = [...("ne" in others ? [others["ne"]] : []), ...[others["notIn"] ?? []].flat()];
  if (elements.some((value) => excluded.includes(value))) return false;
  return hasAll && elements.some((value) => meets(value, others));
}

function meets(value: Scalar, condition: Exclude<Condition, Scalar>): boolean {
  return Object.entries(condition).every(([operator, operand]) => {
    if (Array.isArray(operand)) return operand.includes(value) === (operator === "in");
    if (operator === "ne") return value !== operand;
    if (value === null) return false;
    if (operator === "contains") return new RegExp(String(operand), "iu").test(String(value));
    const sign = compare(value, operand);
    const prefix = String(value).startsWith(String(operand));
    return { gt: sign > 0, gte: sign >= 0, lt: sign < 0, lte: sign <= 0, prefix }[operator]!;
  });
}

function compare(a: Scalar, b: Scalar): number {
  if (a === null || b === null) return Number(b === null) - Number(a === null);
  if (typeof a === "number") return a - Number(b);
  return Buffer.compare(Buffer.from(a), Buffer.from(String(b)));
}
