/** The command line of `npm run bench`. */
import { parseArgs } from "node:util";
import { comparisons, usualComparisons } from "../cluster/comparisons.ts";
import { scaleOutBenches, scaleOutName } from "../cluster/scale-out/bench.ts";
import { ownRuns } from "../publish/own-runs.ts";

export interface BenchArguments {
  /** Empty: all. */
  readonly names: readonly string[];
  readonly smoke: boolean;
  readonly help: boolean;
  readonly repetitions: number;
  /** Of each measurement. */
  readonly measureMs: number;
  readonly jsonFile: string | undefined;
  readonly htmlFile: string | undefined;
  readonly profileFolder: string | undefined;
  /** Prints Markdown, and nothing else on the standard output. */
  readonly markdown: boolean;
  /** Installs what the comparisons need, and measures nothing. */
  readonly install: boolean;
  /** Measures the published benches, and writes their figures into the docs. */
  readonly publish: boolean;
  /** A file of functions to be measured instead of the benches. */
  readonly functionsFile: string | undefined;
  /** A commit to compare this tree with. */
  readonly against: string | undefined;
}

const comparable = Object.keys(comparisons);
const repetitionsDefault = 5;
const repetitionsMax = 100;
const measureMsDefault = 500;
const publishedMeasureMs = 1_000;
const smokeRepetitions = 9;
const smokeMeasureMs = 250;

export const usage = `npm run bench -- [bench …] [options]

Measures the product beside reference programs in one interleaved run. Without a name all benches run.
The name ${scaleOutName} stands for all benches that begin with it.

  --smoke            the small size: W1 at c = 1 and 256, at most 30 s
  --repetitions N    interleaved repetitions of every measurement (${repetitionsDefault})
  --ms N             length of one measurement in milliseconds (${measureMsDefault})
  --json FILE        writes everything that was measured as JSON
  --html FILE        writes a page with charts
  --markdown         prints the figures as Markdown
  --install          installs the other systems that Latticework is compared with; what is missing is
                     left out
  --publish          measures for about half an hour, and rewrites the figures of README.md and
                     docs/performance.md; with --smoke, writes copies to .cache/smoke instead.
                     The figures of ${ownRuns.join(", ")} have runs of their own: NAME --publish
  --functions FILE   measures your own functions instead: every handler and query of the file that can
                     be called without an input, on 10,000 keys at random, with 1 and 64 calls at once
  --against COMMIT   compares this tree with that commit: ${usualComparisons.join(", ")}. Or name any of
                     ${comparable.join(", ")};
                     other benches that you name with them run as usual
  --profile FOLDER   every measured process writes a profile of its processor time there
  --help             prints this
`;

/** @throws Error that says what is wrong with the arguments */
export function parseBenchArguments(
  args: readonly string[],
  known: readonly string[],
): BenchArguments {
  const { values, positionals } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: {
      smoke: { type: "boolean", default: false },
      help: { type: "boolean", default: false },
      repetitions: { type: "string" },
      ms: { type: "string" },
      json: { type: "string" },
      html: { type: "string" },
      profile: { type: "string" },
      markdown: { type: "boolean", default: false },
      install: { type: "boolean", default: false },
      publish: { type: "boolean", default: false },
      functions: { type: "string" },
      against: { type: "string" },
    },
  });
  const words = positionals.flatMap((word) =>
    word === scaleOutName ? scaleOutBenches.map(({ name }) => name) : word,
  );
  const names = namesOf(words, known, values.against !== undefined);
  const { smoke, functions, publish } = values;
  const otherName = positionals.find((word, index) => index > 0 || !ownRuns.includes(word));
  if (publish && (otherName ?? functions ?? values.against) !== undefined) {
    throw new Error(
      `--publish takes no name but one of ${ownRuns.join(", ")}, so that figures come from one run`,
    );
  }
  const measureMs = publish ? publishedMeasureMs : measureMsDefault;
  if (functions !== undefined && names.length > 0) {
    throw new Error("--functions measures your own functions, without any bench beside them");
  }
  return {
    names,
    smoke,
    help: values.help,
    repetitions: count(
      "--repetitions",
      values.repetitions,
      smoke ? smokeRepetitions : repetitionsDefault,
      repetitionsMax,
    ),
    measureMs: count("--ms", values.ms, smoke ? smokeMeasureMs : measureMs, 60_000),
    jsonFile: values.json,
    htmlFile: values.html,
    profileFolder: values.profile,
    markdown: values.markdown,
    install: values.install,
    publish,
    functionsFile: functions,
    against: values.against,
  };
}

/** Returns the benches to run, given the words of the command line. */
function namesOf(words: string[], known: readonly string[], hasCommit: boolean): string[] {
  const unknown = words.filter((name) => !known.includes(name) && !comparable.includes(name));
  if (unknown.length > 0) {
    throw new Error(`no bench is called ${unknown.join(", ")}; there are ${known.join(", ")}`);
  }
  if (!hasCommit) {
    const comparison = words.find((name) => !known.includes(name));
    if (comparison !== undefined) throw new Error(`${comparison} needs --against COMMIT`);
    return words;
  }
  if (words.length === 0) return usualComparisons;
  if (words.some((name) => comparable.includes(name))) return words;
  throw new Error(`--against compares ${comparable.join(", ")}, and no other bench`);
}

function count(option: string, text: string | undefined, preset: number, most: number): number {
  if (text === undefined) return preset;
  const value = Number(text);
  if (Number.isInteger(value) && value >= 1 && value <= most) return value;
  throw new Error(`${option} takes a whole number, 1 … ${most}`);
}
