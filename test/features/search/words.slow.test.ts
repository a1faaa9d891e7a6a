/** Which texts a typed text finds in one node's index, and how much work that takes. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { parse } from "csv-parse/sync";
import * as fc from "fast-check";
import { fold } from "../../../src/features/search/query/folding.ts";
import { IndexTable } from "../../../src/features/search/query/index-table.ts";
import { SearchInterests } from "../../../src/features/search/query/interests.ts";
import type { Page } from "../../../src/features/search/query/page.ts";
import { matches, parseQuery, type FindQuery } from "../../../src/features/search/query/query.ts";
import type { Row } from "../../../src/features/search/query/row.ts";
import { SortedList } from "../../../src/features/search/query/sorted-list.ts";
import { searchTables } from "../../../src/features/search/query/table-search.ts";
import { termsOf, wordLimits, wordsOf } from "../../../src/features/search/query/words.ts";
import { randomBelow } from "../../../src/model/random.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import { slowTest } from "../../support/is-thorough.ts";
import { drawsOf } from "./reference.ts";

const seed = Number(process.env["TEST_SEED"] ?? 1);
const names = ["text", "at", "kind"];

const rowOf = (text: string, at = 0): Row => ({
  key: String(at).padStart(5, "0"),
  values: { text: { words: wordsOf(text)!, digest: undefined }, at, kind: at % 2 },
});

const queryOf = (words: string, options = {}, where = {}) =>
  parseQuery({ type: "find", where: { text: { words }, ...where }, options }, "f", names, [
    "text",
  ]) as FindQuery;

const finds = (typed: string, text: string): boolean => matches(queryOf(typed), rowOf(text));

function tableOf(texts: readonly string[]): IndexTable {
  const table = new IndexTable(names);
  for (const { key, values } of texts.map(rowOf)) table.set(0, key, values);
  return table;
}

function search(table: IndexTable, query: FindQuery, inPause?: () => void) {
  for (const steps = searchTables(query, () => [{ table }]); ; inPause?.()) {
    const { done, value } = steps.next();
    if (done !== true) continue;
    const found = (value!.part as Page<Row>).items.map(({ key }) => Number(key));
    return { found, count: value!.count };
  }
}

/** For Latin letters only: what stands between the spaces of a text, split at punctuation. */
function chunksOf(text: string): string[][] {
  const plain = text.normalize("NFKD").toLowerCase().replace(/\p{M}/gu, "");
  return plain
    .split(/\s/)
    .map((chunk) => chunk.split(/[\p{P}\p{S}]/u).filter(Boolean))
    .filter(({ length }) => length > 0);
}

/** Every sequence of neighbouring parts, as one word. */
const spansOf = (parts: readonly string[]) =>
  parts.flatMap((_, first) =>
    parts.slice(first).map((__, more) => ({
      first,
      last: first + more,
      word: parts.slice(first, first + more + 1).join(""),
    })),
  );

const lineOf = (text: string): string =>
  ` ${chunksOf(text)
    .flatMap((parts) => spansOf(parts).map(({ word }) => word))
    .join(" ")} `;

/**
 * A plain filter for the results of `lineOf`, which shares no code with the index. It holds for runs
 * of up to eight parts, without punctuated numbers or initials.
 */
function filterOf(typed: string): (line: string) => boolean {
  const choices = chunksOf(typed).flatMap((parts, chunk, { length }) => {
    const isEnd = (last: number): boolean => chunk === length - 1 && last === parts.length - 1;
    return parts.map((_, at) =>
      spansOf(parts)
        .filter(({ first, last }) => first <= at && at <= last)
        .map(({ word, last }) => (isEnd(last) ? ` ${word}` : ` ${word} `)),
    );
  });
  return (line) => choices.every((words) => words.some((word) => line.includes(word)));
}

/** A text, what finds it, and what does not. */
const examples = [
  ["The Dark Knight", "knight dark|DARK kni|the, k!|| ?! 😀", "dar knight|night|knights"],
  ["Ocean’s Eleven", "oceans 🎲 eleven|ocean's e|Ocean´s|ocean eleven|oceanʼs", "oceanseleven"],
  ["Oceans", "ocean's|ocean'", "ocean s"],
  ["L'Été", "ete|l'ete|lete|e\u0301te\u0301", "te"],
  ["Made in U.S.A.", "usa made|u.s.|U.S.A. in", "sa"],
  ["USA Today", "U.S.A. today|u.s", "u.s. today"],
  ["Spider Man", "spider-man|spider-m", "spider-woman"],
  ["Spider-Man™", "spiderman|man spider", "tm"],
  ["20,000 Leagues, v1.5, 8½", "20000 l|20.000|v1.5|8 1/2", "v15|81|200 l"],
  ["O'Brien's pub", "obrien pub|obriens pub|o-brien pub|brien pub", "obrie pub|obrienspub"],
  ["OBriens pub", "O'Brien's/pub", "O'Brien pub"],
  ["Men's/Women's shoes", "womens shoes|mens womens s", "omens|mens-boys"],
  ["Wait—don't go", "dont go|wait dont", "ont"],
  ["Wi-Fi-Router", "wifi router|wifi-router|wifirouter", "wif router"],
  ["WiFi/Bluetooth adapter", "wi-fi adapter|wi-fi/blue-tooth adapter", "wi fi"],
  ["AB-12-34 A1-2", "ab1234|ab 1234 a12|AB12-34|ab.12.34|ab/1234", "ab123 a12|ab34"],
  ["AB1234", "ab-12-34|AB-1234|ab-12-3|AB/12/34", "ab-12-35"],
  ["ISBN:978-3-16-148410-0,978-0-306-40615-7", "9783161484100 9780306406157 isbn|97831", "97832"],
  ["ISBN 9783161484100", "978-3-16-148410-0|isbn:978-3-16-148410-0|978-3", "978-3-16-148410-1"],
  ["+1 (555) 123-4567", "5551234567|15551234567|555.123.4567|1234567", "5554567"],
  ["0612345678", "06.12.34.56.78|06 12 34 56 78|06/12-34-56-78", "06 12"],
  ["030/12-34-56 00:1A:22:33:4B:5C", "030123456 001a22334b5c|123456", "0304"],
  ["2026-1-5 Lotus 1-2-3", "202615|lotus 123", "15|23"],
  ["1.5-liter 1/2-inch 3-4pm 7,5", "1.5 liter|1/2 inch|3-4", "15|12|34|75"],
  ["15 12 34 1999 1030 123", "15", "1.5|1,5|1/2|3-4|19.99|19٫99|10:30|1.2.3"],
  ["1.5-2.5, 1,234.56, v1.2.3, 15/16", "2.5|1234.56", "52|1525|123456|v12|1516"],
  ["$1,500,000/year in 2019 2020", "1500000 year", "500000|1500 year|20192020"],
  ["a-b-c-d-e-f-g-h-i-j-k", "bcdefghi a|abcdefghijk a|abcdefghij", "bcdefghij|ac"],
  ["Straße", "STRASSE|STRAẞE|stras", "strase"],
  ["İstanbul ILIK", "istanbul ılık|ISTANBUL", "stanbul"],
  ["Οδυσσεύς", "ΟΔΥΣ|οδυσσευσ", "δυσ"],
  ["Təsviri ґрунт ١٢٣ ۴۵", "tesviri гру|123 45", "124"],
  ["Søren Łódź Đặng Æon Œuvre", "soren lodz dang aeon oeuvre", "sren"],
  ["Ｔｏｋｙｏ　２０２０ ﬁlm 𝐁𝐨𝐥𝐝 co\u00adop", "tokyo 2020 film bold coop", "op"],
  ["Ёлка", "елка", "лка"],
  ["مُحَمَّد أحمد שָׁלוֹם", "محمد احمد שלום", "حمد"],
  ["कुल किताब।", "कुल|कि|किताब कु", "कल|काल|ताब"],
  [
    "我在北京大学读iPhone说明书",
    "北京|京|书|大学 北京|我在北京大学读|读iph",
    "京北|北大|我在北京大学写",
  ],
  ["ハリー・ポッターと𠮷野家", "ハリーポッター|ﾎﾟｯﾀｰ|ぽった|𠮷", "ホッター|バリー"],
  ["한국의 가수는 과일을", "ㅎ|하|한ㄱ|한구|갓|가수 한국|고|광|의가수", "한글|각|ㅏ|수가"],
  ["달걀", "닭|달ㄱ", "닮"],
  ["ฉันชอบกินข้าวผัด", "ข้าว|ชอบกินข้าวผ|ผัด ฉัน", "ขาว|ข่าว"],
  ["x".repeat(500), `${"x".repeat(500)} x`, "xx x"],
] as const;

test("case, accents, punctuation and an unfinished end do not matter, in many scripts", () => {
  for (const [text, hits, misses] of examples) {
    const all = `${hits}|${misses}`.split("|");
    assert.deepEqual(
      all.filter((typed) => finds(typed, text)),
      hits.split("|"),
    );
  }
});

test("every version of Node.js folds every character in the same way", () => {
  const hash = createHash("sha256");
  for (let from = 0; from < 0x110000; from += 0x1000) {
    const block = Array.from({ length: 0x1000 }, (_, at) => String.fromCodePoint(from + at));
    hash.update(fold(block.join(" ")));
  }
  assert.equal(hash.digest("hex").slice(0, 16), "9d7387a629c090fe");
  // Unicode 15 gave the first of these a decomposition, and Unicode 16 the second a lower case.
  assert.equal(fold("\u{1e030}\ua7cb"), "\u{1e030}\ua7cb");
});

test("any text is found at each step of typing it, and in either normal form", async () => {
  const known = fc.constantFrom(...new Set(examples.flatMap(([text]) => Array.from(text))));
  const any = fc.nat(0x1ffff).map((code) => String.fromCodePoint(code));
  const character = fc.oneof(known, any, fc.constantFrom(" ", "-", "a", "1"));
  await fc.assert(
    fc.property(fc.array(character, { maxLength: 24, size: "max" }), (characters) => {
      const text = characters.join("");
      return Array.from(text).every((_, at, all) => finds(all.slice(0, at + 1).join(""), text));
    }),
    { numRuns: 300 },
  );
  await fc.assert(
    fc.property(fc.string({ unit: known }), (text) => {
      assert.deepEqual(wordsOf(text.toUpperCase().normalize("NFD")), wordsOf(text));
    }),
  );
});

test("two texts that differ only in their punctuation find each other", async () => {
  const mark = fc.constantFrom("", "", "-", "'", "/", "—", "_", "’-", "&");
  const part = fc.stringMatching(/^(?:[a-c]{1,3}|\d{3}|[a-c]\d[a-c])$/);
  const parts = fc.array(fc.tuple(part, mark, mark), { minLength: 1, maxLength: 8 });
  await fc.assert(
    fc.property(parts, (all) => {
      const written = (side: 1 | 2): string => all.map((each) => each[0] + each[side]).join("");
      assert.ok(finds(`${written(1)} end`, `see/${written(2)}/the end`));
    }),
    { numRuns: 500 },
  );
});

test("a word such as ab-12 is found in any text, typed without its punctuation or with its parts reversed", async () => {
  const part = fc.stringMatching(/^[ab12]{1,4}$/);
  const gap = fc.constantFrom(" ", "-", "-", ".", ",", "/", ":", "'", "--", ") ");
  const texts = fc.array(fc.tuple(part, gap), { minLength: 1, maxLength: 40, size: "max" });
  await fc.assert(
    fc.property(texts, (pieces) => {
      const text = pieces.flat().join("");
      const row = rowOf(text);
      const runs = text.split(/ |(?<=\d)\W(?=\d(?!\d\d))/).filter((run) => /\w/.test(run));
      for (const run of runs) {
        const [joined, parts] = [run.replace(/\W/g, ""), run.match(/\w+/g)!.toReversed()];
        for (const typed of [joined, parts.join(" "), parts.join("--")])
          assert.ok(matches(queryOf(`${typed} ${joined}`), row), typed);
      }
      assert.ok(finds(text, runs.map((run) => run.replace(/\W/g, "")).join(" ")));
    }),
    { numRuns: 200 },
  );
});

test("joins keep the index linear in a long run, and count toward no limit", () => {
  const { indexWordsMax, searchTermsMax } = wordLimits;
  const run = (length: number): string => Array.from({ length }, (_, at) => `p${at}`).join("-");
  assert.ok(wordsOf(run(1_000))!.length <= 8 * 1_000);
  const longest = wordsOf(run(indexWordsMax))!;
  assert.ok(longest.length <= 3 * indexWordsMax + 1);
  assert.ok(longest.includes("p49998p49999"));
  assert.equal(wordsOf(run(indexWordsMax + 1)), undefined);
  const random = seededRandom(seed, "repeats");
  const repeats = Array.from({ length: 2_000 }, () => "abc"[randomBelow(random, 3)]).join("-");
  assert.ok(termsOf(repeats).length <= searchTermsMax);
});

test("pages, counts and watches agree with a plain filter while texts change", () => {
  const random = seededRandom(seed, "words");
  const { pick, some } = drawsOf(random);
  const draw = (most: number): string =>
    some(most, () => pick(["a", "A", "b", "é", "e", "c", " ", " ", "-", "'"])).join("");
  const texts = Array.from({ length: 1_500 }, () => draw(16));
  const [table, lines] = [tableOf(texts), texts.map(lineOf)];
  for (let round = 0; round < 200; round++) {
    const [typed, kind] = [draw(6), pick([undefined, 1])];
    const [descending, offset, limit] = [pick([true, false]), pick([0, 9]), pick([5, 2_000])];
    const options = { order: pick([undefined, "at"]), descending, offset, limit, count: true };
    const query = queryOf(typed, options, kind ? { kind } : {});
    const accepts = filterOf(typed);
    const isMatch = (at: number): boolean => accepts(lines[at]!) && (!kind || at % 2 === kind);
    const interests = new SearchInterests();
    interests.add({ query, until: undefined });
    const write = (): void => {
      const [at, text] = [randomBelow(random, lines.length), draw(16)];
      const row = rowOf(text, at);
      lines[at] = lineOf(text);
      table.set(0, row.key, row.values);
      assert.equal(interests.touchedBy(row).length, Number(isMatch(at)), `${typed} in ${text}`);
    };
    some(20, write);
    const result = search(table, query, write);
    const all = [...lines.keys()].filter(isMatch);
    const found = (descending ? all.toReversed() : all).slice(offset, offset + limit);
    assert.deepEqual(result, { found, count: all.length }, typed);
  }
});

slowTest("searches of real titles and names agree with a plain filter", () => {
  const read = (file: string): string =>
    readFileSync(new URL(`../data/${file}`, import.meta.resolve("vega-datasets")), "utf8");
  const column = (rows: unknown, name: string): string[] =>
    (rows as Record<string, string | number | null>[]).map((row) => String(row[name] ?? ""));
  const texts = [
    ...column(JSON.parse(read("movies.json")), "Title"),
    ...new Set(column(JSON.parse(read("movies.json")), "Director")),
    ...new Set(column(JSON.parse(read("football.json")), "home_team")),
    ...column(parse(read("airports.csv"), { columns: true }), "name"),
  ].filter((text) => !/\d\P{L}+\d|\b\w\.\w\.\w/u.test(text));
  const [table, lines] = [tableOf(texts), texts.map(lineOf)];
  const random = seededRandom(seed, "titles");
  for (const text of texts.filter((each) => /[^ -~]/.test(each) || random() < 0.02)) {
    const begun = text.slice(0, 1 + randomBelow(random, text.length));
    const reversed = text.toUpperCase().split(" ").reverse().slice(0, 2).join(" ");
    for (const typed of [begun, reversed, text.replace(/['.-]/g, "")]) {
      const accepts = filterOf(typed);
      const wanted = [...lines.keys()].filter((at) => accepts(lines[at]!));
      assert.deepEqual(search(table, queryOf(typed)).found, wanted, typed);
    }
  }
  const { found } = search(table, queryOf("oceans t"));
  assert.deepEqual(found.map((at) => texts[at]).sort(), ["Ocean's Thirteen", "Ocean's Twelve"]);
});

test("the work of a search follows its rarest word, and a common letter fills a page at once", (t) => {
  const table = tableOf(
    Array.from(
      { length: 10_000 },
      (_, at) => `everywhere t${at % 1_000}x ${at < 9_700 ? "" : "late"}`,
    ),
  );
  const { mock } = t.mock.method(SortedList.prototype, "itemAt");
  for (const order of [undefined, "at"]) {
    for (const [typed, most] of [
      ["everywhere t7x", 20],
      ["t7x everywhere e", 20],
      ["everywhere lat", 650],
      ["t", 20],
    ] as const) {
      mock.resetCalls();
      assert.equal(search(table, queryOf(typed, { order, limit: 10 })).found.length, 10);
      assert.ok(mock.callCount() <= most, `${typed} read ${mock.callCount()} rows`);
    }
  }
});
